package main

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/exporter-toolkit/web"
	"github.com/spf13/pflag"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/store/retention"
	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/cmd/internal/login"
	"github.com/minitrue/minitrue/promql/rules"
)

// flags is the command line. settle adds the settings that follow from it.
type flags struct {
	Mode, NodeID, Listen, Broker, DataDir           string
	MQTTListen, MQTTTLSListen                       string
	Port, TCPPort                                   int
	WALSync, Retention, RetentionSize, MemtableSize string
	Retention5m, Retention1h                        string
	Config, WebConfig, LogLevel, LogFormat          string
	MaxFuture, QueryTimeout, Lookback               time.Duration
	QueryConcurrency, QueryMaxSamples               int
	MaxSeries                                       int
	DeviceLabel                                     string
	Demo, CheckConfig                               bool
	clusterFlags
	replicateFlags
	webFlags
	guardFlags
	memoryFlags
	archiveFlags

	level         slog.Level
	walInterval   time.Duration
	retention     time.Duration
	downsample    []retention.Resolution
	retentionSize int64
	memtableSize  int64
	memtableMost  int64       // with many series
	shift         int         // offset of the default ports, from the number in the node's name
	mqttTLS       *tls.Config // nil: the broker has no certificate
	// The files of the certificate for MQTT, since the last reload. Empty: those of HTTP.
	mqttFiles   atomic.Pointer[config.TLS]
	mqttDefault bool // --mqtt-listen was not given
	// The default MQTT address, if another program uses it; see avoidTakenPort.
	mqttTaken  string
	config     config.File
	keep       []retention.Rule  // retention for single series
	ruleGroups []rules.Group     // of rule_files
	given      map[string]string // flag → current value, for status/flags
}

func defaults() *flags { return &flags{} }

func (f *flags) register(s *pflag.FlagSet) {
	s.StringVar(&f.Mode, "mode", "all", "what this node does: ingestion, query or all")
	s.StringVar(&f.NodeID, "node-id", "", "name of this node; one that ends in a number N moves the default ports by N-1 (default: the host's name)")
	s.StringVar(&f.Listen, "listen", "127.0.0.1", "address on which every port listens")
	s.IntVar(&f.Port, "port", 8080, "port of HTTP")
	s.IntVar(&f.TCPPort, "tcp-port", 9000, "port of gossip between nodes; a node that has neither name nor seeds leaves it closed")
	s.StringVar(&f.MQTTListen, "mqtt-listen", "", "address of the MQTT broker in this node, host:port, or none (default: port 1883 on the address of --listen)")
	s.StringVar(&f.MQTTTLSListen, "mqtt-tls-listen", "", "address of the MQTT broker with TLS, host:port, or none (default: port 8883 beside --mqtt-listen, when --web.config.file or --config names a certificate)")
	s.StringVar(&f.Broker, "broker", "", "read sensors from this MQTT broker, tcp://host:1883, instead of running one")
	s.StringVar(&f.DataDir, "data-dir", "./data", "folder of all data")
	s.StringVar(&f.WALSync, "wal-sync", "commit", "when the log is synced: commit (before anything is acknowledged) or interval (every 200 ms; a power cut may lose that much)")
	s.StringVar(&f.Retention, "retention", "0", "how long samples are kept, such as 90d or 2y; 0 means for ever; --config has rules for some sensors")
	s.StringVar(&f.Retention5m, "retention-5m", "", "how long statistics of 5 minutes are kept, such as 1y; 0 means for ever, empty that none are made")
	s.StringVar(&f.Retention1h, "retention-1h", "", "how long statistics of an hour are kept, such as 10y; 0 means for ever, empty that none are made")
	s.StringVar(&f.RetentionSize, "retention-size", "0", "how much room blocks may take, such as 50GB; 0 means all there is")
	s.StringVar(&f.MemtableSize, "memtable-size", "", "how much memory recent samples take before they are written to a block (default: 80MB, or an eighth of --memory where that is less; more with over 650,000 series)")
	s.IntVar(&f.MaxSeries, "max-series", 0, "how many series may be active before new ones are refused; 0 means any number")
	s.StringVar(&f.Config, "config", "", "YAML file with any of these flags, and with users, limits, rules, alerts and backups")
	s.BoolVar(&f.CheckConfig, "check-config", false, "check the flags and their files, say what a start would convert in the data folder, and end")
	s.StringVar(&f.WebConfig, "web.config.file", "", "TLS and users of HTTP, in the format of Prometheus's exporters")
	s.DurationVar(&f.MaxFuture, "max-future", time.Hour, "how far ahead of the clock a sample may be")
	s.DurationVar(&f.QueryTimeout, "query-timeout", 2*time.Minute, "how long a query may take")
	s.IntVar(&f.QueryConcurrency, "query-concurrency", max(4, 2*runtime.GOMAXPROCS(0)), "how many queries run at a time; users take turns")
	s.Lookup("query-concurrency").DefValue = "twice the cores, at least 4"
	s.IntVar(&f.QueryMaxSamples, "query-max-samples", 50_000_000, "how many samples a query may hold in memory")
	s.DurationVar(&f.Lookback, "query-lookback", 0, "how long a sample is current in PromQL (default: 2.5 times the usual pause of its series, from 5m to 25h)")
	s.StringVar(&f.DeviceLabel, "device-label", "device_id", "label that names the device of a series")
	s.BoolVar(&f.Demo, "demo", false, "also simulate a small house that publishes through the broker; it takes another port when 1883 is taken")
	f.archiveFlags.register(s)
	f.clusterFlags.register(s)
	f.replicateFlags.register(s)
	f.webFlags.register(s)
	f.guardFlags.register(s)
	f.memoryFlags.register(s)
	s.StringVar(&f.LogLevel, "log-level", "info", "debug, info, warn or error")
	s.StringVar(&f.LogFormat, "log-format", "text", "text or json")
}

var trailingNumber = regexp.MustCompile(`[0-9]+$`)

// settle checks the flags and derives further settings. Errors name the flag.
func (f *flags) settle(s *pflag.FlagSet) (err error) {
	if err := f.readConfig(s); err != nil {
		return err
	}
	f.settlePorts(s)
	steps := []struct {
		flag  string
		check func() error
	}{
		{"mode", func() error { return oneOf(f.Mode, "ingestion", "query", "all") }},
		{"log-format", func() error { return oneOf(f.LogFormat, "text", "json") }},
		{"log-level", func() error { return f.level.UnmarshalText([]byte(f.LogLevel)) }},
		{"wal-sync", f.settleSync},
		{"retention", func() error { f.retention, err = age(f.Retention); return err }},
		{"retention-5m", func() error { return f.addResolution(5*time.Minute, f.Retention5m) }},
		{"retention-1h", func() error { return f.addResolution(time.Hour, f.Retention1h) }},
		{"retention-size", func() error { f.retentionSize, err = size(f.RetentionSize); return err }},
		{"bucket-after", f.settleBucketAfter},
		{"bucket-cache", f.settleBucketCache},
		{"memory", f.settleMemory},
		{"memtable-size", f.settleMemtable},
		{"max-series", func() error { return check(f.MaxSeries >= 0, "%d is less than 0", f.MaxSeries) }},
		{"port", func() error { return port(f.Port) }},
		{"tcp-port", func() error { return port(f.TCPPort) }},
		{"broker", f.checkBroker},
		{"mqtt-listen", func() error { return checkListen(f.MQTTListen) }},
		{"device-label", func() error {
			return check(f.DeviceLabel != "" && f.DeviceLabel != model.MetricNameLabel, "%q cannot name a device", f.DeviceLabel)
		}},
		{"max-future", func() error { return check(f.MaxFuture >= 0, "%v is negative", f.MaxFuture) }},
		{"query-timeout", func() error { return check(f.QueryTimeout > 0, "%v is not a time to wait", f.QueryTimeout) }},
		{"query-lookback", func() error {
			return check(f.Lookback > 0 || !s.Changed("query-lookback"), "%v is not a time to look back", f.Lookback)
		}},
		{"query-concurrency", func() error { return check(f.QueryConcurrency > 0, "%d is not more than 0", f.QueryConcurrency) }},
		{"query-max-samples", func() error { return check(f.QueryMaxSamples > 0, "%d is not more than 0", f.QueryMaxSamples) }},
		{"web.config.file", func() error { return web.Validate(f.WebConfig) }},
		{"web.cors.origin", f.settleOrigin},
		{"enable-feature", f.checkFeatures},
		{"demo", f.checkDemo},
		{"config", f.settleConfig},
		{"mqtt-tls-listen", f.settleMQTTTLS},
	}
	for _, step := range steps {
		if err := step.check(); err != nil {
			return fmt.Errorf("--%s: %w", step.flag, err)
		}
	}
	if err := f.settleCluster(s); err != nil {
		return err
	}
	if err := f.settleReplicate(); err != nil {
		return err
	}
	if err := f.settleUsers(); err != nil {
		return err
	}
	f.given = map[string]string{}
	s.VisitAll(func(x *pflag.Flag) { f.given[x.Name] = login.Hide(x.Value.String()) })
	return nil
}

func check(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func oneOf(s string, allowed ...string) error {
	return check(slices.Contains(allowed, s), "%q is not one of %s", s, strings.Join(allowed, ", "))
}

func port(n int) error {
	return check(0 <= n && n <= 65535, "%d is not a port, which is 0 to 65535", n)
}

func (f *flags) settleSync() error {
	if f.WALSync == "interval" {
		f.walInterval = 200 * time.Millisecond
	}
	return oneOf(f.WALSync, "commit", "interval")
}

// labelLimits returns the limits for the labels of a series.
func (f *flags) labelLimits() series.Limits {
	l := f.config.Limits
	return series.Limits{Labels: l.Labels, Name: l.LabelNameBytes, Value: l.LabelValueBytes}
}

// age parses a retention time; 0 means for ever.
func age(s string) (time.Duration, error) {
	if s == "0" {
		return 0, nil
	}
	d, err := model.ParseDuration(s)
	return time.Duration(d), err
}

// addResolution adds a resolution for downsampling. It is only useful if its retention is longer
// than that of finer data.
func (f *flags) addResolution(step time.Duration, text string) error {
	if text == "" {
		return nil
	}
	d, err := age(text)
	if err != nil {
		return err
	}
	finer := f.retention
	if n := len(f.downsample); n > 0 {
		finer = f.downsample[n-1].Retention
	}
	f.downsample = append(f.downsample, retention.Resolution{Step: step, Retention: d})
	return check(finer > 0 && (d == 0 || d > finer), "%s is not longer than the retention of finer data", text)
}

func (f *flags) settleMemtable() (err error) {
	if f.MemtableSize == "" {
		f.memtableSize, f.memtableMost = min(80<<20, f.memory/8), f.memory/12
		return nil
	}
	if f.memtableSize, err = size(f.MemtableSize); err != nil {
		return err
	}
	return check(f.memtableSize >= 1<<20, "%s is less than 1MB", f.MemtableSize)
}

func (f *flags) checkBroker() error {
	if f.Broker == "" {
		return nil
	}
	u, err := url.Parse(f.Broker)
	if err != nil || u.Host == "" || oneOf(u.Scheme, "tcp", "mqtt", "ssl", "tls", "mqtts") != nil {
		return fmt.Errorf("%q is not a broker URL, such as tcp://host:1883 or ssl://host:8883", f.Broker)
	}
	return check(f.ingests(), "a node with --mode=query only answers queries, and reads no sensors")
}

func checkListen(address string) error {
	if address == "none" {
		return nil
	}
	_, _, err := net.SplitHostPort(address)
	return check(err == nil, "%q is neither host:port nor none", address)
}

func (f *flags) checkDemo() error {
	return check(!f.Demo || f.ingests() && f.Broker == "" && f.MQTTListen != "none",
		"the simulated house publishes through this node's own broker: leave out --broker, --mqtt-listen=none and --mode=query")
}

// settlePorts shifts the default ports by the number at the end of the node's name. So ing1, ing2
// and ing3 can run on one machine. A port in --listen is that of HTTP, as people write it for other
// servers.
func (f *flags) settlePorts(s *pflag.FlagSet) {
	if host, port, err := net.SplitHostPort(f.Listen); err == nil && !s.Changed("port") && s.Set("port", port) == nil {
		f.Listen = cmp.Or(host, "0.0.0.0")
	}
	if n, err := strconv.Atoi(trailingNumber.FindString(f.NodeID)); err == nil && n > 0 && n < 1000 &&
		!s.Changed("port") && !s.Changed("tcp-port") {
		f.shift = n - 1
		f.Port, f.TCPPort = f.Port+f.shift, f.TCPPort+f.shift
	}
	if f.MQTTListen == "" {
		f.mqttDefault = true
		f.MQTTListen = net.JoinHostPort(f.Listen, strconv.Itoa(1883+f.shift))
	}
	if f.NodeID == "" {
		f.NodeID, _ = os.Hostname()
	}
}

func (f *flags) httpAddr() string { return net.JoinHostPort(f.Listen, strconv.Itoa(f.Port)) }
func (f *flags) ingests() bool    { return f.Mode != "query" }
func (f *flags) queries() bool    { return f.Mode != "ingestion" }

// hasBroker reports whether this node runs its own broker.
func (f *flags) hasBroker() bool {
	return f.ingests() && f.Broker == "" && (f.MQTTListen != "none" || f.MQTTTLSListen != "none")
}
