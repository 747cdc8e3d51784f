package access

import (
	"net/http"
	"net/http/httptest"

	"strings"
	"testing"

	"github.com/grafana/regexp"
)

type header map[string]string

func asked(g *Guard, method, target string, needed Role, h header) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, http.NoBody)
	for name, value := range h {
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	if _, ok := g.Admit(w, r, needed); ok {
		w.Code = http.StatusOK
	}
	return w
}

func TestGuardRoles(t *testing.T) {
	password := hash(t, "secret")
	users := New([]User{
		{Name: "grafana", Role: Read, Password: password},
		{Name: "telegraf", Role: Write, Token: hashed("random")},
		{Name: "ann", Role: Admin, Password: password},
		{Name: "plug", Password: password},
	}, Options{})
	g := NewGuard(GuardOptions{Users: users})
	basic := func(name, password string) header {
		r := httptest.NewRequest(http.MethodGet, "/", http.NoBody)
		r.SetBasicAuth(name, password)
		return header{"Authorization": r.Header.Get("Authorization")}
	}
	rows := []struct {
		name        string
		target      string
		h           header
		read, write int // status codes for these roles
		text        string
	}{
		{"no login", "/", nil, 401, 401, "log in"},
		{"a reader", "/", basic("grafana", "secret"), 200, 403, "grafana has the role read, and this needs the role write"},
		{"a wrong password", "/", basic("grafana", "x"), 401, 401, "wrong user name"},
		{"an administrator", "/", basic("ann", "secret"), 200, 200, ""},
		{"a user of MQTT", "/", basic("plug", "secret"), 403, 403, "plug has no role"},
		{"a token", "/", header{"Authorization": "Bearer random"}, 200, 200, ""},
		{"a token as password", "/", basic("telegraf", "random"), 200, 200, ""},
		{"a wrong token", "/", header{"Authorization": "Bearer x"}, 401, 401, "wrong"},
		{"InfluxDB 2", "/api/v2/write", header{"Authorization": "Token random"}, 200, 200, ""},
		{"InfluxDB 1.8", "/write", header{"Authorization": "Token telegraf:random"}, 200, 200, ""},
		{"InfluxDB 1", "/write?u=telegraf&p=random", nil, 200, 200, ""},
		{"InfluxDB 1, wrong", "/write?u=telegraf&p=x", nil, 401, 401, `"error"`},
		{"an unknown scheme", "/", header{"Authorization": "Digest x"}, 401, 401, "wrong"},
	}
	for _, row := range rows {
		for needed, want := range map[Role]int{None: 200, Read: row.read, Write: row.write} {
			got := asked(g, http.MethodGet, row.target, needed, row.h)
			if got.Code != want || want == 401 && got.Header().Get("WWW-Authenticate") == "" {
				t.Errorf("%s, role %q: %d, want %d", row.name, needed, got.Code, want)
			}
			if needed == Write && !strings.Contains(got.Body.String(), row.text) {
				t.Errorf("%s: %s, want %s", row.name, got.Body, row.text)
			}
		}
	}
}

// Without users everybody may come in, unless the guard is closed.
func TestGuardWithoutUsers(t *testing.T) {
	some := New([]User{{Name: "ann", Role: Admin, Token: hashed("random")}}, Options{})
	rows := []struct {
		o    GuardOptions
		want int
	}{
		{GuardOptions{}, 200}, {GuardOptions{Closed: true}, 401}, {GuardOptions{Closed: true, Anonymous: true}, 200},
		{GuardOptions{Users: some}, 401}, {GuardOptions{Users: some, Anonymous: true}, 200},
	}
	for _, row := range rows {
		if got := asked(NewGuard(row.o), http.MethodPost, "http://127.0.0.1/", Admin, header{"Authorization": "Token any"}); got.Code != row.want {
			t.Errorf("%+v with a login: %d, want %d", row.o, got.Code, row.want)
		}
		if got := asked(NewGuard(row.o), http.MethodPost, "http://127.0.0.1/", Admin, nil); got.Code != row.want {
			t.Errorf("%+v: %d, want %d", row.o, got.Code, row.want)
		}
	}
}

// These are the headers that browsers send.
func TestGuardAgainstPages(t *testing.T) {
	g := NewGuard(GuardOptions{Hosts: []string{"Metrics.example:8080"}, Origin: regexp.MustCompile(`^(?:https://grafana\.example)$`)})
	cross := header{"Origin": "https://evil.example", "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "no-cors"}
	rows := []struct {
		name, method, target string
		needed               Role
		h                    header
		want                 int
	}{
		{"a page writes", "POST", "http://127.0.0.1:8080/api/v1/write", Write, cross, 403},
		{"a page of an old browser writes", "POST", "http://127.0.0.1:8080/", Write, header{"Origin": "https://evil.example"}, 403},
		{"another port of this machine writes", "POST", "http://localhost:8080/", Write, header{"Origin": "http://localhost:3000", "Sec-Fetch-Site": "same-site"}, 403},
		{"a link", "GET", "http://127.0.0.1:8080/", Read, header{"Sec-Fetch-Site": "cross-site"}, 200},
		{"its own page", "POST", "http://127.0.0.1:8080/", Write, header{"Origin": "http://127.0.0.1:8080", "Sec-Fetch-Site": "same-origin"}, 200},
		{"a program", "POST", "http://127.0.0.1:8080/", Write, nil, 200},
		{"a welcome page reads", "POST", "http://127.0.0.1:8080/", Read, header{"Origin": "https://grafana.example", "Sec-Fetch-Site": "cross-site"}, 200},
		{"a welcome page writes", "POST", "http://127.0.0.1:8080/", Write, header{"Origin": "https://grafana.example", "Sec-Fetch-Site": "cross-site"}, 403},
		{"DNS rebinding", "POST", "http://evil.example:8080/", Read, header{"Origin": "http://evil.example:8080", "Sec-Fetch-Site": "same-origin"}, 403},
		{"DNS rebinding, GET", "GET", "http://evil.example:8080/", Read, nil, 403},
		{"DNS rebinding, a probe", "GET", "http://evil.example:8080/-/ready", None, nil, 200},
		{"DNS rebinding, MQTT", "GET", "http://evil.example:8080/mqtt", None, header{"Upgrade": "websocket"}, 403},
		{"a given name", "GET", "http://metrics.example/", Read, nil, 200},
		{"an address", "GET", "http://[2001:db8::1]:8080/", Read, nil, 200},
		{"an address without a port", "GET", "http://[::1]/", Read, nil, 200},
		{"a container", "GET", "http://minitrue:8080/", Read, nil, 200},
		{"mDNS", "GET", "http://Raspberrypi.local.:8080/", Read, nil, 200},
		{"a name that ends alike", "GET", "http://evil-local/.example", Read, nil, 200},
		{"a name that only looks local", "GET", "http://evillocal.example/", Read, nil, 403},
	}
	for _, row := range rows {
		if got := asked(g, row.method, row.target, row.needed, row.h); got.Code != row.want {
			t.Errorf("%s: %d %s, want %d", row.name, got.Code, got.Body, row.want)
		}
	}
}

// A page that may read can log in. Its browser first asks for permission, without the login.
func TestGuardPreflight(t *testing.T) {
	users := New([]User{{Name: "ann", Role: Admin, Token: hashed("random")}}, Options{})
	g := NewGuard(GuardOptions{Users: users, Origin: regexp.MustCompile(`^(?:https://grafana\.example)$`)})
	for origin, want := range map[string]int{"https://grafana.example": 204, "https://evil.example": 401} {
		if got := asked(g, http.MethodOptions, "http://127.0.0.1/", Read, header{"Origin": origin, "Access-Control-Request-Method": "GET"}); got.Code != want {
			t.Errorf("%s: %d, want %d", origin, got.Code, want)
		}
	}
}
