package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	paho "github.com/eclipse/paho.mqtt.golang"
	"github.com/spf13/cobra"

	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/ingest/device"
	"github.com/minitrue/minitrue/ingest/reading"
)

// tryOptions select the messages and the rules to try.
type tryOptions struct {
	topic, config, broker, username, passwordFile string
	filters                                       []string
	asJSON                                        bool
}

func newMQTTTry() *cobra.Command {
	var o tryOptions
	c := &cobra.Command{
		Use:   "try [FILE]",
		Short: "Show what messages become, and why; nothing is stored",
		Long: "Shows what messages become, and why. Nothing is stored.\n\n" +
			"Messages come from a file or from standard input, one a line, or live from a broker. A line is\n" +
			"{\"topic\":\"…\",\"payload\":\"…\"}, or a topic, a space and a payload, as mosquitto_sub -v prints it.",
		Example: "  mosquitto_sub -v -t '#' | minitruectl mqtt try\n" +
			"  echo '{\"power\":43.1}' | minitruectl mqtt try --topic 'zigbee2mqtt/kitchen plug'\n" +
			"  minitruectl mqtt try --broker tcp://192.168.1.5:1883 --config minitrue.yml",
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := config.Read(o.config)
			if err != nil {
				return err
			}
			d := device.New(device.Options{Prefix: reading.Prefix(file.MQTT.Prefix), MaxUnknown: file.Limits.UnknownSeries})
			if err := d.Apply(file.MQTT.Rules); err != nil {
				return err
			}
			show := func(m device.Message) error { return o.show(c.OutOrStdout(), m, d.Explain(m)) }
			if o.broker != "" {
				return o.listen(c.Context(), show)
			}
			in := c.InOrStdin()
			if len(args) == 1 {
				f, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer f.Close()
				in = f
			}
			return o.lines(in, show)
		},
	}
	f := c.Flags()
	f.StringVar(&o.topic, "topic", "", "of every line, which then is a payload alone")
	f.StringVar(&o.config, "config", "", "the node's file with rules")
	f.StringVar(&o.broker, "broker", "", "listen to this broker instead, tcp://host:1883")
	f.StringSliceVar(&o.filters, "filter", []string{"#"}, "topics to listen to")
	f.StringVar(&o.username, "username", "", "for the broker")
	f.StringVar(&o.passwordFile, "password-file", "", "file with the password for the broker")
	f.BoolVar(&o.asJSON, "json", false, "print one JSON object a message")
	return c
}

// lines reads one message from each line.
func (o *tryOptions) lines(in io.Reader, show func(device.Message) error) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 16<<20)
	for n := 1; lines.Scan(); n++ {
		text := lines.Text()
		if strings.TrimSpace(text) == "" {
			continue
		}
		topic, payload, err := o.topic, text, error(nil)
		if topic == "" {
			topic, payload, err = splitLine(text)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		if err := show(device.Message{Topic: topic, Payload: []byte(payload), Received: time.Now().UnixMilli()}); err != nil {
			return err
		}
	}
	return lines.Err()
}

// splitLine splits a line into a topic, which may contain spaces, and a payload.
func splitLine(line string) (topic, payload string, err error) {
	if strings.HasPrefix(line, "{") {
		var m struct{ Topic, Payload string }
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			return "", "", fmt.Errorf("it is not an object with topic and payload: %w", err)
		}
		return m.Topic, m.Payload, nil
	}
	at := len(line)
	for _, opening := range []string{" {", " ["} {
		if i := strings.Index(line, opening); i > 0 {
			at = min(at, i)
		}
	}
	if at == len(line) {
		at = strings.LastIndex(line, " ")
	}
	if at < 1 {
		return "", "", errors.New("it has no payload after the topic; if the lines have only payloads, give their --topic")
	}
	return line[:at], line[at+1:], nil
}

// listen shows the messages of a broker until ctx is done.
func (o *tryOptions) listen(ctx context.Context, show func(device.Message) error) error {
	password, err := readPassword(o.passwordFile)
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	handle := func(_ paho.Client, m paho.Message) {
		if err := show(device.Message{Topic: m.Topic(), Payload: m.Payload(), Received: time.Now().UnixMilli(), Replayed: m.Retained()}); err != nil {
			select {
			case failed <- err:
			default:
			}
		}
	}
	client := paho.NewClient(paho.NewClientOptions().AddBroker(o.broker).SetClientID(fmt.Sprintf("minitruectl-%d", os.Getpid())).
		SetUsername(o.username).SetPassword(password).SetConnectTimeout(10 * time.Second))
	for _, step := range []func() paho.Token{client.Connect, func() paho.Token {
		filters := map[string]byte{}
		for _, f := range o.filters {
			filters[f] = 0
		}
		return client.SubscribeMultiple(filters, handle)
	}} {
		if token := step(); !token.WaitTimeout(15*time.Second) || token.Error() != nil {
			return fmt.Errorf("listen to %s: %w", o.broker, errors.Join(token.Error()))
		}
	}
	defer client.Disconnect(250)
	select {
	case <-ctx.Done():
		return nil
	case err := <-failed:
		return err
	}
}

// show prints a message and its samples.
func (o *tryOptions) show(w io.Writer, m device.Message, x device.Explanation) error {
	if o.asJSON {
		return json.NewEncoder(w).Encode(struct {
			Topic string `json:"topic"`
			device.Explanation
		}{m.Topic, x})
	}
	rule := x.Rule
	if len(x.Rules) > 0 {
		rule += ", then " + strings.Join(x.Rules, ", ")
	}
	_, err := fmt.Fprintf(w, "%s  (%s)\n", m.Topic, rule)
	for _, s := range x.Samples {
		at := "now"
		if s.Time != m.Received {
			at = time.UnixMilli(s.Time).UTC().Format("2006-01-02T15:04:05.000Z")
		}
		fmt.Fprintf(w, "  %s%s = %v  at %s\n", s.Metric, labelText(s.Labels), s.Value, at)
	}
	for _, s := range x.Skipped {
		fmt.Fprintf(w, "  %s is skipped: %s\n", s.Field, s.Why)
	}
	if x.Ignored != "" {
		fmt.Fprintf(w, "  no reading: %s\n", x.Ignored)
	}
	for _, why := range x.Rejected {
		fmt.Fprintf(w, "  rejected: %s\n", why)
	}
	return err
}

func labelText(labels map[string]string) string {
	var out []string
	for name, value := range labels {
		out = append(out, fmt.Sprintf("%s=%q", name, value))
	}
	slices.Sort(out)
	return "{" + strings.Join(out, ", ") + "}"
}

// readPassword returns the content of a file. "" means no file.
func readPassword(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("--password-file: %w", err)
	}
	return strings.TrimRight(string(b), "\r\n"), nil
}

func newMQTTReplay() *cobra.Command {
	var url string
	c := &cobra.Command{
		Use:   "replay",
		Short: "Read rejected messages again, with the rules as they are now",
		Long: "Reads rejected messages again, with the rules as they are now and their times of receipt. Mend a rule,\n" +
			"reload the node (POST /-/reload or SIGHUP), and run this: what can be stored now is, and leaves the list.",
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			var a struct {
				Data struct{ Messages, Samples, Left int }
			}
			if err := post(c.Context(), url, "/api/v1/ingest/replay", nil, &a); err != nil {
				return err
			}
			_, err := fmt.Fprintf(c.OutOrStdout(), "%d messages became %d samples; %d are left in the list\n", a.Data.Messages, a.Data.Samples, a.Data.Left)
			return err
		},
	}
	c.Flags().StringVar(&url, "url", "http://127.0.0.1:8080", "of the node that rejected them")
	return c
}
