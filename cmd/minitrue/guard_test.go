package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"golang.org/x/crypto/bcrypt"

	"github.com/minitrue/minitrue/remote/access"
)

// A node that others can reach does not start without users, and says what to do.
func TestNoDoorIsOpenSilently(t *testing.T) {
	key := filepath.Join(t.TempDir(), "config.yml")
	write := func(text string) string {
		if err := os.WriteFile(key, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return " --config=" + key
	}
	_, token := access.NewToken()
	user := func(more string) string { return write("users: [{name: x, token_sha256: " + token + more + "}]") }
	rows := []struct{ name, args, config, password, open string }{
		{"this machine alone", "", "", "", ""},
		{"the network", "--listen=0.0.0.0", "", "", "HTTP and MQTT"},
		{"an address of the network", "--listen=192.0.2.1", "", "", "HTTP and MQTT"},
		{"all addresses", "--listen=", "", "", "HTTP and MQTT"},
		{"IPv6", "--listen=::", "", "", "HTTP and MQTT"},
		{"MQTT alone", "--mqtt-listen=0.0.0.0:1883", "", "", "MQTT"},
		{"MQTT through a WebSocket", "--listen=0.0.0.0 --mqtt-listen=127.0.0.1:1883 --allow-anonymous=http", "", "", "MQTT"},
		{"no broker here", "--listen=0.0.0.0 --mqtt-listen=none", "", "", "HTTP"},
		{"another broker", "--listen=0.0.0.0 --broker=tcp://h:1883", "", "", "HTTP"},
		{"a node for queries", "--listen=0.0.0.0 --mode=query", "", "", "HTTP"},
		{"a password", "--listen=0.0.0.0", "", "secret", ""},
		{"both are meant to be open", "--listen=0.0.0.0 --allow-anonymous", "", "", ""},
		{"one is", "--listen=0.0.0.0 --allow-anonymous=mqtt", "", "", "HTTP"},
		{"a user of MQTT", "--listen=0.0.0.0", ", publish: [a]", "", "HTTP"},
		{"a user of HTTP", "--listen=0.0.0.0", ", role: admin, publish: [], subscribe: []", "", "MQTT"},
		{"a user of both", "--listen=0.0.0.0", ", role: read", "", ""},
	}
	for _, row := range rows {
		args := row.args
		if row.config != "" {
			args += user(row.config)
		}
		t.Setenv("MINITRUE_PASSWORD", row.password)
		_, err := settled(strings.Fields(args)...)
		want := row.open + " would be open to your whole network. Choose a password"
		if row.open == "" && err != nil || row.open != "" && (err == nil || !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%s: error %v, want %q", row.name, err, row.open)
		}
	}
}

// requestAs sends a request with a login in the form name:password. It returns the status and text
// of the answer.
func requestAs(t testing.TB, method, url, login, body string, headers ...string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if name, password, ok := strings.Cut(login, ":"); ok {
		r.SetBasicAuth(name, password)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
		if name == "Host" {
			r.Host = value
		}
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

func hashed(t *testing.T, password string) string {
	t.Helper()
	b, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Each user may do what the role allows. Users of --web.config.file may do everything. A reload
// takes effect at once.
func TestUsersOfANode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	config, web := filepath.Join(dir, "minitrue.yml"), filepath.Join(dir, "web.yml")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	token, hash := access.NewToken()
	write(config, fmt.Sprintf("users:\n- {name: grafana, role: read, password_bcrypt: %q}\n- {name: telegraf, role: write, token_sha256: %s}\n", hashed(t, "secret"), hash))
	write(web, fmt.Sprintf("basic_auth_users: {prometheus: %q}\nhttp_server_config: {headers: {X-Frame-Options: deny}}\n", hashed(t, "old")))
	n := startNode(t, "--config", config, "--web.config.file", web)
	const reader, writer = "grafana:secret", "telegraf:"
	rows := []struct {
		method, path, login, body string
		want                      int
	}{
		{"GET", "/-/ready", "", "", 200},
		{"GET", "/metrics", "", "", 401},
		{"GET", "/metrics", reader, "", 200},
		{"GET", "/api/v1/query?query=up", "grafana:guess", "", 401},
		{"POST", "/api/v1/import/prometheus", reader, "power 1", 403},
		{"POST", "/api/v1/import/prometheus", writer + token, "power 1", 204},
		{"POST", "/write", writer + token, "power value=2", 204},
		{"POST", "/write?u=telegraf&p=" + token, "", "power value=2", 204},
		{"GET", "/api/v1/query?query=power", reader, "", 200},
		{"POST", "/api/v1/admin/tsdb/flush", writer + token, "", 403},
		{"POST", "/api/v1/admin/tsdb/flush", "prometheus:old", "", 204},
	}
	for _, row := range rows {
		if code, text := requestAs(t, row.method, n.url+row.path, row.login, row.body); code != row.want {
			t.Errorf("%s %s by %.9q: %d %s, want %d", row.method, row.path, row.login, code, text, row.want)
		}
	}
	write(web, fmt.Sprintf("basic_auth_users: {prometheus: %q}\n", hashed(t, "new")))
	if code, _ := requestAs(t, "POST", n.url+"/-/reload", "prometheus:old", ""); code != 401 {
		t.Errorf("the old password of --web.config.file: %d", code)
	}
	write(config, fmt.Sprintf("users: [{name: telegraf, role: admin, token_sha256: %s}]\n", hash))
	if code, text := requestAs(t, "POST", n.url+"/-/reload", "prometheus:new", ""); code != 200 {
		t.Errorf("reload: %d %s", code, text)
	}
	if code, _ := requestAs(t, "GET", n.url+"/metrics", reader, ""); code != 401 {
		t.Errorf("a user who was taken out: %d", code)
	}
	if code, _ := requestAs(t, "GET", n.url+"/debug/pprof/cmdline", writer+token, ""); code != 200 {
		t.Errorf("a user who was made administrator: %d", code)
	}
}

// A page in a browser cannot use a node that is open to its own machine.
func TestPagesCannotUseANode(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	rows := []struct {
		name, method, path string
		want               int
		headers            []string
	}{
		{"another site writes", "POST", "/api/v1/write", 403, []string{"Origin: https://evil.example", "Sec-Fetch-Site: cross-site"}},
		{"another site sends lines", "POST", "/write", 403, []string{"Origin: https://evil.example", "Content-Type: text/plain"}},
		{"another site deletes", "POST", "/delete", 403, []string{"Origin: https://evil.example", "Sec-Fetch-Site: cross-site"}},
		{"DNS rebinding", "GET", "/api/v1/query?query=up", 403, []string{"Host: evil.example", "Sec-Fetch-Site: same-origin"}},
		{"this machine", "GET", "/api/v1/query?query=up", 200, []string{"Host: localhost:8080", "Sec-Fetch-Site: same-origin"}},
	}
	for _, row := range rows {
		if code, text := requestAs(t, row.method, n.url+row.path, "", "power value=1", row.headers...); code != row.want {
			t.Errorf("%s: %d %s, want %d", row.name, code, text, row.want)
		}
	}
	for _, path := range []string{"/ws", "/mqtt"} {
		for name, o := range map[string]*websocket.DialOptions{
			"another site":  {HTTPHeader: http.Header{"Origin": {"https://evil.example"}}},
			"DNS rebinding": {HTTPHeader: http.Header{"Origin": {"http://evil.example"}}, Host: "evil.example"},
		} {
			o.Subprotocols = []string{"mqtt"}
			c, resp, err := websocket.Dial(context.Background(), n.url+path, o)
			if err == nil {
				_ = c.CloseNow()
			}
			if err == nil || resp == nil || resp.StatusCode != http.StatusForbidden {
				t.Errorf("%s opens %s: %v", name, path, err)
			}
		}
	}
}
