package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/cmd/internal/deviceinfo"
	"github.com/minitrue/minitrue/cmd/internal/trial"
	"github.com/minitrue/minitrue/ingest"
	"github.com/minitrue/minitrue/ingest/device"
	"github.com/minitrue/minitrue/ingest/mqtt"
	"github.com/minitrue/minitrue/ingest/mqtt/client"
	"github.com/minitrue/minitrue/ingest/reading"
	"github.com/minitrue/minitrue/shard/relay"
)

// wireMQTT creates this node's broker, or the client for another broker.
func (g *graph) wireMQTT(f *flags, door *ingest.Door, log *slog.Logger, reg prometheus.Registerer) {
	g.mux.HandleFunc("POST /api/v1/ingest/replay", g.replay(door))
	g.mux.Handle("POST /api/v1/ingest/try", trial.NewHandler(g.decoder))
	g.describer = deviceinfo.New(g.decoder, door, log)
	g.reloader = newReloader(f, g.decoder, g.store, g.front, log, reg)
	g.reloader.alerts = g.alerts
	g.mux.Handle("POST /-/reload", g.reloader)
	m := f.config.MQTT
	switch {
	case f.Broker != "":
		id := m.Broker.ClientID
		if id == "" {
			id = "minitrue-" + f.NodeID
		}
		g.client = client.New(door, g.inbox, client.Options{
			URL: f.Broker, ID: id, Username: m.Broker.Username, Password: m.Broker.Password,
			Decoder: g.decoder, Group: m.Broker.Group, Logger: log, Registerer: reg,
		})
	case f.hasBroker():
		users := g.front.Users
		if f.anonymous("mqtt") {
			users = nil
		}
		memory := max(f.brokerMemory, 4*f.config.Limits.PacketBytes)
		g.broker = mqtt.NewBroker(door, g.inbox, mqtt.BrokerOptions{
			Listen: f.MQTTListen, ListenTLS: f.MQTTTLSListen, TLS: f.mqttTLS, CertifiedUsers: f.certifiesUsers,
			Path: filepath.Join(f.DataDir, "mqtt.db"), Users: users, Decoder: g.decoder, PacketMax: f.config.Limits.PacketBytes,
			MaxConnections: f.config.Limits.Connections, UserConnections: f.config.Limits.UserConns, AddressConnections: f.config.Limits.AddressConns,
			SessionBytes: f.config.Limits.SessionBytes, KeptBytes: cmp.Or(f.config.Limits.SessionsBytes, memory),
			ReadBytes: memory, OutBytes: memory, Quota: &g.front.Quota, Logger: log, Registerer: reg,
		})
		g.mux.Handle("GET /mqtt", g.broker) // MQTT over a WebSocket
		g.relay = relay.New(g.broker, g.node.Gossip, g.node.Client, relay.Options{Logger: log, Registerer: reg})
		g.relay.Register(g.node.Door)
		g.broker.Join(g.relay)
	}
}

// replay answers POST /api/v1/ingest/replay. It reads rejected messages again with the current
// rules. The samples keep their times of receipt.
func (g *graph) replay(door *ingest.Door) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		var (
			s       reading.Set
			b       series.Batch
			samples int
			failed  error
		)
		removed, left := g.inbox.Replay(func(topic string, payload []byte, at int64) bool {
			g.decoder.Decode(&s, device.Message{Topic: topic, Payload: payload, Received: at})
			if failed != nil || len(s.Flaws) > 0 || len(s.Items) == 0 {
				return false
			}
			b.Reset()
			s.Batch(&b)
			if failed = door.Append(req.Context(), &b); failed != nil || b.Rejected.Any() {
				return false
			}
			samples += len(s.Items)
			return true
		})
		if failed != nil {
			w.Header().Set("Retry-After", "5")
			http.Error(w, fmt.Sprintf("%d messages are stored, and then the store failed: %v", removed, failed), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"status": "success", "data": map[string]int{"messages": removed, "samples": samples, "left": left}})
	}
}
