package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/grafana/regexp"
	"github.com/prometheus/prometheus/util/httputil"
)

// GuardOptions are the options of a guard. The zero value lets everybody in, except requests that
// web pages of other sites send.
type GuardOptions struct {
	Users     *Users         // nil means none
	Closed    bool           // nobody may come in without users; otherwise everybody may
	Anonymous bool           // everybody may come in, even if there are users
	Hosts     []string       // names of this node, besides names that no site on the internet can have
	Proxy     string         // IP of a proxy with its own login; its requests have the role admin
	Origin    *regexp.Regexp // pages of these origins may read; nil means none
}

// Guard checks all requests to an HTTP server.
//
//	                                  ┌─▶ login (401) ─▶ role (403) ─┐
//	request ─▶ page of another site? ─┤                              ├─▶ handler
//	                  403             └─▶ open: name of this node? ──┘
//	                                              403
type Guard struct {
	o     GuardOptions
	cross *http.CrossOriginProtection
}

// NewGuard returns a guard.
func NewGuard(o GuardOptions) *Guard {
	if o.Users == nil {
		o.Users = New(nil, Options{})
	}
	return &Guard{o: o, cross: http.NewCrossOriginProtection()}
}

// Admit reports whether a request may access a path that needs a role. If not, Admit has already
// answered.
// name is the user who has logged in, or "".
func (g *Guard) Admit(w http.ResponseWriter, r *http.Request, needed Role) (name string, ok bool) {
	if needed == None {
		return "", r.Header.Get("Upgrade") == "" || g.known(w, r) // a WebSocket logs in later, or never
	}
	welcome := needed == Read && g.o.Origin != nil && g.o.Origin.MatchString(r.Header.Get("Origin"))
	if err := g.cross.Check(r); err != nil && !welcome {
		refuse(w, r, http.StatusForbidden, "a web page of another site has sent this request, and may change nothing here; --web.cors.origin lets it read")
		return "", false
	}
	if welcome && r.Method == http.MethodOptions {
		httputil.SetCORS(w, g.o.Origin, r) // a preflight request: browsers send it without the login
		w.WriteHeader(http.StatusNoContent)
		return "", false
	}
	if g.o.Proxy != "" && Host(r.RemoteAddr) == g.o.Proxy {
		return "", true
	}
	if g.open() {
		return "", g.known(w, r) // any login is accepted
	}
	user, err := g.o.Users.Request(r)
	switch {
	case errors.Is(err, ErrSlow):
		w.Header().Set("Retry-After", strconv.Itoa(int(RetryAfter.Seconds())))
		// Not 429, because many senders drop samples after that.
		refuse(w, r, http.StatusServiceUnavailable, err.Error())
	case err != nil:
		g.ask(w, r, err.Error())
	case user == nil:
		g.ask(w, r, "log in with a user name and password, or with a token")
	case user.Role < needed:
		refuse(w, r, http.StatusForbidden, fmt.Sprintf("%s has %s, and this needs the role %s", user.Name, user.Role.described(), needed))
	default:
		return user.Name, true
	}
	return "", false
}

// open reports whether everybody may come in.
func (g *Guard) open() bool { return g.o.Anonymous || !g.o.Closed && !g.o.Users.HTTP() }

func (r Role) described() string {
	if r == None {
		return "no role"
	}
	return "the role " + r.String()
}

// known reports whether a request without a login uses one of this node's own names. If not, known
// has already answered. A web page with another name has no login that it could send.
func (g *Guard) known(w http.ResponseWriter, r *http.Request) bool {
	if g.named(r.Host) {
		return true
	}
	refuse(w, r, http.StatusForbidden, fmt.Sprintf("this node does not have the name %.100q: use its IP address, or start it with --allowed-hosts=%[1]s", hostname(r.Host)))
	return false
}

// ask refuses a request in a way that makes a browser ask for name and password.
func (g *Guard) ask(w http.ResponseWriter, r *http.Request, text string) {
	w.Header().Set("WWW-Authenticate", `Basic realm="MiniTrue"`)
	refuse(w, r, http.StatusUnauthorized, text)
}

// refuse answers with an error in the format of Prometheus's API. Paths of InfluxDB's API, version
// 2, get the format of that API. Version 1 also uses the field "error".
func refuse(w http.ResponseWriter, r *http.Request, code int, text string) {
	word := map[int]string{http.StatusUnauthorized: "unauthorized", http.StatusForbidden: "forbidden"}[code]
	if word == "" {
		word = "unavailable"
	}
	body := map[string]string{"status": "error", "errorType": word, "error": text}
	if strings.HasPrefix(r.URL.Path, "/api/v2/") {
		body = map[string]string{"code": word, "message": text}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body)
}

// Request returns the user of a request, or nil if there is no login. Clients of InfluxDB send
// logins in several ways:
//
//	Authorization: Basic name:password     Authorization: Token token
//	Authorization: Bearer token            Authorization: Token name:password
//	                                       ?u=name&p=password
func (u *Users) Request(r *http.Request) (*User, error) {
	name, password, ok := r.BasicAuth()
	if scheme, value, _ := strings.Cut(r.Header.Get("Authorization"), " "); !ok && scheme != "" {
		switch strings.ToLower(scheme) {
		case "bearer":
			return u.Token(value)
		case "token":
			if name, password, ok = strings.Cut(value, ":"); !ok {
				return u.Token(value)
			}
		default:
			return nil, ErrDenied
		}
	}
	if !ok && u.HTTP() && strings.Contains(r.URL.RawQuery, "p=") {
		q := r.URL.Query()
		name, password, ok = q.Get("u"), q.Get("p"), q.Has("u") && q.Has("p")
	}
	if !ok {
		return nil, nil
	}
	return u.Login(r.RemoteAddr, name, password)
}
