package frontdoor

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/minitrue/minitrue/chunk/slot"
	"github.com/minitrue/minitrue/cmd/internal/deadline"
	"github.com/minitrue/minitrue/cmd/internal/webfile"
	"github.com/minitrue/minitrue/remote/access"
)

const (
	drain  = 30 * time.Second       // how long requests under way may take to finish at shutdown
	linger = 250 * time.Millisecond // how long a server that closes still reads requests of clients that do not know it yet
)

// Options configure a server.
type Options struct {
	WebFile    string                           // path of the file of --web.config.file; "" means none
	Listed     []access.User                    // users that are not in this file
	Guard      access.GuardOptions              // without Users
	Role       func(pattern string) access.Role // role that a pattern of a mux needs; "" stands for an unknown path
	Limit      time.Duration                    // for a body and for the next part of an answer; 0 means deadline.Default
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Server is the HTTP server of a node.
type Server struct {
	Users  *access.Users  // all users, also those of the file of --web.config.file
	Quota  slot.Quota     // of the users; without a login, each address is a user
	Always *http.ServeMux // paths that work before the node is ready; add them before Serve

	l      net.Listener
	http   *http.Server
	web    *webfile.Handler
	guard  *access.Guard
	role   func(pattern string) access.Role
	limit  time.Duration
	linger time.Duration
	ending atomic.Bool
	rest   atomic.Pointer[http.ServeMux] // the other paths; nil until the node is ready
}

// New returns a server that Serve starts.
func New(l net.Listener, o Options) *Server {
	s := &Server{
		Users: access.New(nil, access.Options{Registerer: o.Registerer}), Always: http.NewServeMux(),
		l: l, role: o.Role, limit: cmp.Or(o.Limit, deadline.Default), linger: linger,
	}
	s.web = webfile.New(o.WebFile, s.Users, o.Listed, deadline.Handler(s, s.limit), o.Logger)
	promauto.With(o.Registerer).NewCounterFunc(prometheus.CounterOpts{
		Name: "minitrue_quota_exceeded_total", Help: "Times that work had to wait because its user had used up its share of the processors.",
	}, func() float64 { return float64(s.Quota.Exceeded()) })
	o.Guard.Users = s.Users
	s.guard = access.NewGuard(o.Guard)
	s.Always.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { notReady(w) })
	s.Always.HandleFunc("/-/ready", func(w http.ResponseWriter, _ *http.Request) {
		if s.rest.Load() == nil || s.ending.Load() {
			notReady(w)
			return
		}
		_, _ = w.Write([]byte("MiniTrue is ready.\n"))
	})
	s.http = &http.Server{
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       s.limit,
		IdleTimeout:       5 * time.Minute,
		MaxHeaderBytes:    1 << 20,
		ErrorLog:          slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
	}
	return s
}

func notReady(w http.ResponseWriter) {
	w.Header().Set("Retry-After", "1")
	http.Error(w, "MiniTrue is replaying its log or shutting down; try again in a moment.", http.StatusServiceUnavailable)
}

// ServeHTTP lets a request in if the login has the role for its path.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.ending.Load() {
		w.Header().Set("Connection", "close") // makes the client send its next request elsewhere
	}
	mux := s.Always
	_, pattern := mux.Handler(r)
	if rest := s.rest.Load(); pattern == "/" && rest != nil {
		mux = rest
		_, pattern = mux.Handler(r)
	}
	if user, ok := s.guard.Admit(w, r, s.role(pattern)); ok {
		ctx, leave := s.Quota.Join(r.Context(), cmp.Or(user, access.Host(r.RemoteAddr)))
		defer leave()
		mux.ServeHTTP(w, r.WithContext(ctx))
	}
}

// SetListed replaces the users that are not in the file of --web.config.file.
func (s *Server) SetListed(users []access.User) { s.web.SetListed(users) }

// Open makes the other paths available, because the node is ready.
func (s *Server) Open(rest *http.ServeMux) { s.rest.Store(rest) }

// Serve answers requests until Close.
func (s *Server) Serve() error {
	if err := s.web.Serve(deadline.Listener(s.l, s.limit), s.http); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Close accepts no new requests and waits for those under way. Some requests have arrived but are
// not read yet. Shutdown would close their idle connections. So Close first waits for the time
// linger.
func (s *Server) Close() error {
	if s.ending.Store(true); s.rest.Load() != nil {
		time.Sleep(s.linger)
	}
	ctx, cancel := context.WithTimeout(context.Background(), drain)
	defer cancel()
	return s.http.Shutdown(ctx)
}
