package addon

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/minitrue/minitrue/chunk/throttle"
)

// Ingress is the address of the Supervisor. It forwards the requests of users who have logged in to
// Home Assistant.
const Ingress = "172.30.32.2"

// Options are the settings on the add-on's page.
type Options struct {
	Password  string `json:"password"`
	Retention string `json:"retention"`
}

// ReadOptions reads the options.
func ReadOptions() (o Options, err error) {
	raw, err := os.ReadFile("/data/options.json")
	if err != nil {
		return o, fmt.Errorf("%w: this command is for the add-on of Home Assistant", err)
	}
	err = json.Unmarshal(raw, &o)
	return o, err
}

// Broker is the MQTT broker of Home Assistant. The zero value means none.
type Broker struct {
	Host, Username, Password string
	Port                     json.Number
	SSL                      bool
}

// URL returns the address, or "" for none.
func (b Broker) URL() string {
	switch address := net.JoinHostPort(b.Host, b.Port.String()); {
	case b.Host == "":
		return ""
	case b.SSL:
		return "ssl://" + address
	default:
		return "tcp://" + address
	}
}

// FindBroker asks the Supervisor for the broker.
func FindBroker(ctx context.Context) (Broker, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://supervisor/services/mqtt", nil)
	if err != nil {
		return Broker{}, err
	}
	req.Header.Set("Authorization", "Bearer "+os.Getenv("SUPERVISOR_TOKEN"))
	var b Broker
	err = ask(&http.Client{Timeout: 10 * time.Second}, req, &b)
	return b, err
}

// UntilOtherBroker returns when the Supervisor names another broker or login, or when ctx ends. The
// broker may start after the node.
func UntilOtherBroker(ctx context.Context, old Broker) {
	for pause := time.Second; throttle.Sleep(ctx, pause) == nil; pause = min(2*pause, time.Minute) {
		if b, err := FindBroker(ctx); err == nil && b != old {
			return
		}
	}
}

// ask sends a request and decodes the field data of the answer.
func ask(c *http.Client, req *http.Request, into any) error {
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1000))
		return fmt.Errorf("%s answers %s: %s", req.URL, resp.Status, text)
	}
	return json.NewDecoder(resp.Body).Decode(&struct{ Data any }{into})
}
