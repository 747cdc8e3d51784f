package mqtt

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/ingest/device"
	"github.com/minitrue/minitrue/ingest/mqtt/collector"
	"github.com/minitrue/minitrue/remote/access"
)

// BrokerOptions of the broker inside the node. The zero value is usable.
type BrokerOptions struct {
	Listen             string          // address, or none; "" means 127.0.0.1:1883
	ListenTLS          string          // address of the port with TLS; "" means none
	TLS                *tls.Config     // of that port
	CertifiedUsers     func() bool     // whether the common name of a verified client certificate is the user; nil: it is not
	Path               string          // of the file with retained messages and sessions, which outlive a restart; "" means none
	Users              *access.Users   // nil, or without a user for MQTT, means that anybody may do anything
	Decoder            *device.Decoder // finds the readings in messages; nil means device.New(device.Options{})
	PacketMax          int             // bytes of a packet; 0 means 1 MiB
	ConnectMax         int             // bytes of a CONNECT, before authentication; 0 means 64 KiB, or PacketMax when that is less
	MaxConnections     int             // 0 means 10,000
	UserConnections    int             // of one user; 0 means half of MaxConnections. Each may have twice as many sessions
	AddressConnections int             // from one address; as UserConnections
	MaxSessions        int             // connected or kept for later; 0 means twice MaxConnections
	MaxFilters         int             // subscriptions a client; 0 means 1,000
	MaxSubscriptions   int             // of all clients; 0 means 100,000, or 10 a session when that is more. Then each may have 10
	ConnectTimeout     time.Duration   // from accept to CONNECT; 0 means 10s
	PacketTimeout      time.Duration   // for a large packet to come, beside what its length takes; 0 means 30s
	WriteTimeout       time.Duration   // for a reader that does not take what is sent; 0 means 10s
	SessionExpiry      time.Duration   // how long the session of a client that is away is kept; 0 means 7 days
	RetainedBytes      int             // of all retained messages; 0 means 64 MiB
	ReadBytes          int             // of all large packets that are on their way; 0 means 256 MiB
	OutBytes           int             // that wait for all readers; 0 means 256 MiB
	SessionBytes       int             // of messages that wait for one client, which is there or away; 0 means 32 MiB
	KeptBytes          int             // of messages that wait for any client; 0 means 256 MiB
	MaxReceipts        int             // messages of quality 2 of all clients that are stored and not released; 0 means 1,000,000
	Quota              *slot.Quota     // of the users, for work that can wait; nil means one for this broker
	Tuning             collector.Tuning
	Now                func() time.Time      // for the time of receipt; nil means time.Now
	Logger             *slog.Logger          // nil discards
	Registerer         prometheus.Registerer // nil: the metrics count unseen
}

const (
	receiveMaximum = 4096 // messages that a client of MQTT 5 may have unacknowledged
	maxRetained    = 100_000
	maxClientID    = 1024 // bytes
	filterShare    = 10   // subscriptions that a client may have in any case
)

func (o BrokerOptions) withDefaults() BrokerOptions {
	o.Listen = cmp.Or(o.Listen, "127.0.0.1:1883")
	o.ListenTLS = cmp.Or(o.ListenTLS, "none")
	if o.Users == nil {
		o.Users = access.New(nil, access.Options{})
	}
	if o.Decoder == nil {
		o.Decoder = device.New(device.Options{})
	}
	o.Quota = cmp.Or(o.Quota, new(slot.Quota))
	o.PacketMax = cmp.Or(o.PacketMax, 1<<20)
	o.ConnectMax = min(cmp.Or(o.ConnectMax, 64<<10), o.PacketMax)
	o.MaxConnections = cmp.Or(o.MaxConnections, 10_000)
	o.UserConnections = cmp.Or(o.UserConnections, (o.MaxConnections+1)/2)
	o.AddressConnections = cmp.Or(o.AddressConnections, (o.MaxConnections+1)/2)
	o.MaxSessions = cmp.Or(o.MaxSessions, 2*o.MaxConnections)
	o.MaxFilters = cmp.Or(o.MaxFilters, 1000)
	o.MaxSubscriptions = cmp.Or(o.MaxSubscriptions, max(100_000, filterShare*o.MaxSessions))
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, 10*time.Second)
	o.WriteTimeout = cmp.Or(o.WriteTimeout, 10*time.Second)
	o.SessionExpiry = cmp.Or(o.SessionExpiry, 7*24*time.Hour)
	o.RetainedBytes = cmp.Or(o.RetainedBytes, 64<<20)
	o.ReadBytes = cmp.Or(o.ReadBytes, 256<<20)
	o.PacketTimeout = cmp.Or(o.PacketTimeout, 30*time.Second)
	o.OutBytes = cmp.Or(o.OutBytes, 256<<20)
	o.SessionBytes = cmp.Or(o.SessionBytes, 32<<20)
	o.KeptBytes = cmp.Or(o.KeptBytes, 256<<20)
	o.MaxReceipts = cmp.Or(o.MaxReceipts, 1_000_000)
	o.Tuning = o.Tuning.WithDefaults()
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}
