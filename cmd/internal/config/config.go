// Package config reads the file of --config. It may have any flag, and the settings that are too
// long for flags. A test makes docs/configuration.md and a JSON schema from the comments of the
// fields.
package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/cmd/internal/backup"
	"github.com/minitrue/minitrue/cmd/internal/iceberg"
	"github.com/minitrue/minitrue/ingest/device"
	"github.com/minitrue/minitrue/promql/notify"
	"github.com/minitrue/minitrue/promql/ready"
	"github.com/minitrue/minitrue/remote/access"
)

// File is the content of the file. The zero value stands for no file.
type File struct {
	// Any flag, without the two dashes. The command line wins over the file.
	Flags  map[string]Flag `yaml:"flags,omitempty"`
	Limits Limits          `yaml:"limits,omitempty"` // limits for clients
	Users  []access.User   `yaml:"users,omitempty"`  // who may log in, by HTTP and MQTT
	// How long some series are kept. The first rule that matches a series applies.
	Retention []Retention `yaml:"retention,omitempty"`
	// Rule files in Prometheus's format. Relative patterns start in the folder of this file.
	RuleFiles []string         `yaml:"rule_files,omitempty"`
	Notify    []notify.Way     `yaml:"notify,omitempty"`  // who hears of alerts
	Alerts    []ready.Change   `yaml:"alerts,omitempty"`  // changes to the alerts that need no rule file
	Backup    *backup.Schedule `yaml:"backup,omitempty"`  // backups that the node makes by itself
	Table     *iceberg.Config  `yaml:"table,omitempty"`   // an Iceberg table of all samples
	Archive   *Archive         `yaml:"archive,omitempty"` // a bucket for old samples
	MQTT      MQTT             `yaml:"mqtt,omitempty"`    // the broker, and how messages are read
}

// Limits are the limits for clients. 0 means the default.
type Limits struct {
	Labels          int `yaml:"labels,omitempty"`            // labels of a series; default 128
	LabelNameBytes  int `yaml:"label_name_bytes,omitempty"`  // bytes of a label name; default 1024
	LabelValueBytes int `yaml:"label_value_bytes,omitempty"` // bytes of a label value; default 16384
	// Bytes of a remote_write body, compressed, or of an OTLP body, decompressed.
	RequestBytes int64 `yaml:"request_bytes,omitempty"`
	PacketBytes  int   `yaml:"packet_bytes,omitempty"` // bytes of an MQTT packet; default 1048576
	// MQTT connections; default 10000. Twice as many sessions are kept.
	Connections  int `yaml:"connections,omitempty"`
	UserConns    int `yaml:"connections_per_user,omitempty"`    // default: half of all connections
	AddressConns int `yaml:"connections_per_address,omitempty"` // default: half of all connections
	// Bytes of MQTT messages that wait for one subscriber.
	SessionBytes int `yaml:"session_bytes,omitempty"`
	// Bytes of MQTT messages that wait for any subscriber.
	SessionsBytes int `yaml:"sessions_bytes,omitempty"`
	UnknownSeries int `yaml:"unknown_series,omitempty"` // series of MQTT topics that no rule knows
}

// MQTT has the settings for the broker and its messages.
type MQTT struct {
	// Prefix of the topics in MiniTrue's own format; default iot/sensors.
	Prefix       string        `yaml:"prefix,omitempty"`
	Users        []access.User `yaml:"users,omitempty"`  // the old place of users; it still works
	TLS          TLS           `yaml:"tls,omitempty"`    // the certificate of the node's own broker
	Broker       Login         `yaml:"broker,omitempty"` // the login at the broker of --broker
	device.Rules `yaml:",inline"`
}

// Login is the login at another broker.
type Login struct {
	Username string `yaml:"username,omitempty"`  // the user
	Password string `yaml:"password,omitempty"`  // the password
	ClientID string `yaml:"client_id,omitempty"` // default: minitrue- and the name of the node
	Group    string `yaml:"group,omitempty"`     // the nodes of a group share the messages; default minitrue
}

// TLS is the certificate for this node's broker, if it has its own. Paths are relative to the
// folder of the file.
type TLS struct {
	CertFile string `yaml:"cert_file,omitempty"` // the certificate (PEM)
	KeyFile  string `yaml:"key_file,omitempty"`  // its key (PEM)
	// Authority for client certificates; their names are user names.
	ClientCAFile string `yaml:"client_ca_file,omitempty"`
}

// Read reads and checks a file. "" means no file. Errors contain the line and column if possible.
func Read(path string) (c File, err error) {
	if path == "" {
		return c, nil
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return c, err
	}
	var tree yaml.Node
	if err := decode(b, &c, &tree); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	if err := checkRules(&c.MQTT.Rules, &tree); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	if err := c.settleUsers(&tree); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	if err := c.checkRetention(&tree); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	if err := c.checkAlerts(&tree); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	if err := c.check(); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

// Rules reads a text that has only the rules for messages, at their place in the file.
func Rules(text string) (device.Rules, error) {
	var c struct {
		MQTT device.Rules `yaml:"mqtt"`
	}
	var tree yaml.Node
	if err := decode([]byte(text), &c, &tree); err != nil {
		return c.MQTT, err
	}
	return c.MQTT, checkRules(&c.MQTT, &tree)
}

// decode reads YAML into a structure and a tree. It refuses unknown fields.
func decode(b []byte, into any, tree *yaml.Node) error {
	if err := yaml.Unmarshal(b, tree); err != nil {
		return err
	}
	d := yaml.NewDecoder(bytes.NewReader(b))
	d.KnownFields(true)
	if err := d.Decode(into); err != nil && !errors.Is(err, io.EOF) {
		return withColumns(err, tree)
	}
	if err := d.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return errors.New("there is more than one YAML document")
	}
	return nil
}

func checkRules(r *device.Rules, tree *yaml.Node) error {
	i, err := r.Check()
	if err != nil {
		at := child(child(child(tree, "mqtt"), "rules"), i)
		return fmt.Errorf("line %d, column %d: %w", at.Line, at.Column, err)
	}
	return nil
}

// child returns the node under a key of a mapping or an index of a list.
func child(n *yaml.Node, key any) *yaml.Node {
	if n.Kind == yaml.DocumentNode {
		n = n.Content[0]
	}
	if i, ok := key.(int); ok {
		return n.Content[i]
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return n
}

var inLine = regexp.MustCompile(`line (\d+): (?:field (\S+) not found in type \S+|cannot unmarshal \S+ .(.*). into)`)

// withColumns adds columns to the errors of the YAML library. They only have lines.
func withColumns(err error, tree *yaml.Node) error {
	var many *yaml.TypeError
	if !errors.As(err, &many) {
		return err
	}
	var out []string
	for _, text := range many.Errors {
		if m := inLine.FindStringSubmatch(text); m != nil {
			line, _ := strconv.Atoi(m[1])
			if col := column(tree, line, m[2]+m[3]); col > 0 {
				text = strings.Replace(text, m[1]+":", fmt.Sprintf("%s, column %d:", m[1], col), 1)
			}
			if m[2] != "" {
				text = fmt.Sprintf("%s: there is no field %s here", text[:strings.Index(text, ":")], m[2])
			}
		}
		out = append(out, text)
	}
	return errors.New(strings.Join(out, "; "))
}

// column returns the column of a text in a line, or 0.
func column(n *yaml.Node, line int, text string) int {
	if n.Line == line && n.Value == text && n.Kind == yaml.ScalarNode {
		return n.Column
	}
	for _, c := range n.Content {
		if at := column(c, line, text); at > 0 {
			return at
		}
	}
	return 0
}

func (c File) check() error {
	l := c.Limits
	for name, n := range map[string]int64{
		"labels": int64(l.Labels), "label_name_bytes": int64(l.LabelNameBytes), "label_value_bytes": int64(l.LabelValueBytes),
		"request_bytes": l.RequestBytes, "packet_bytes": int64(l.PacketBytes), "connections": int64(l.Connections), "connections_per_user": int64(l.UserConns), "connections_per_address": int64(l.AddressConns),
		"session_bytes": int64(l.SessionBytes), "sessions_bytes": int64(l.SessionsBytes), "unknown_series": int64(l.UnknownSeries),
	} {
		if n < 0 {
			return fmt.Errorf("limits: %s: %d is negative", name, n)
		}
	}
	if c.Backup != nil {
		if err := c.Backup.Check(); err != nil {
			return fmt.Errorf("backup: %w", err)
		}
	}
	if c.Archive != nil {
		if err := c.Archive.Check(); err != nil {
			return fmt.Errorf("archive: %w", err)
		}
	}
	if c.Table != nil {
		if err := c.Table.Check(); err != nil {
			return fmt.Errorf("table: %w", err)
		}
	}
	if strings.ContainsAny(c.MQTT.Prefix, "+#") {
		return fmt.Errorf("mqtt: prefix: %q has a wildcard", c.MQTT.Prefix)
	}
	return nil
}

// String returns the configuration as YAML, without secrets.
func (c File) String() string {
	c.Users = slices.Clone(c.Users)
	for i := range c.Users {
		hide(&c.Users[i].Password)
		hide(&c.Users[i].Token)
	}
	hide(&c.MQTT.Broker.Password)
	if c.Backup != nil {
		c.Backup = new(*c.Backup)
		c.Backup.Place = c.Backup.Hidden()
	}
	if c.Archive != nil {
		c.Archive = &Archive{c.Archive.Hidden(), c.Archive.Every, c.Archive.KeepUnused}
	}
	if c.Table != nil {
		c.Table = &iceberg.Config{Place: c.Table.Hidden(), Every: c.Table.Every}
	}
	c.Notify = hideLogins(c.Notify)
	b, err := yaml.Marshal(c)
	if err != nil {
		return ""
	}
	return string(b)
}

// hide replaces a secret if it is set.
func hide(secret *string) {
	if *secret != "" {
		*secret = "<secret>"
	}
}
