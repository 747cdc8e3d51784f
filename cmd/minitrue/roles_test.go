package main

import (
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/minitrue/minitrue/remote/access"
)

// patterns returns the patterns of a mux. The mux has no method for this, so this function reads
// its private fields.
func patterns(mux *http.ServeMux) (all []string) {
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer:
			if !v.IsNil() {
				walk(v.Elem())
			}
		case reflect.Struct:
			if v.Type().Name() == "pattern" {
				all = append(all, v.FieldByName("str").String())
				return
			}
			for i := range v.NumField() {
				walk(v.Field(i))
			}
		case reflect.Slice:
			for i := range v.Len() {
				walk(v.Index(i))
			}
		case reflect.Map:
			for i := v.MapRange(); i.Next(); {
				walk(i.Value())
			}
		}
	}
	walk(reflect.ValueOf(mux).Elem().FieldByName("tree"))
	slices.Sort(all)
	return slices.Compact(all)
}

// muxes returns the muxes of a node before and after it is ready.
func muxes(t *testing.T, args ...string) []*http.ServeMux {
	t.Helper()
	f, err := settled(append(args, "--data-dir="+t.TempDir(), "--port=0", "--mqtt-listen=127.0.0.1:0")...)
	if err != nil {
		t.Fatal(err)
	}
	log, reg := slog.New(slog.DiscardHandler), prometheus.NewRegistry()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s, err := openStore(f, nil, log, reg)
	if err != nil {
		t.Fatal(err)
	}
	node, err := newCluster(f, s, nil, log, reg)
	if err != nil {
		t.Fatal(err)
	}
	others, err := newReplicator(f, node.Writer, log, reg)
	if err != nil {
		t.Fatal(err)
	}
	in, decoder, err := openInbox(f, log, reg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _, _, _ = in.Close(), others.Close(), node.Close(), s.Close()
	})
	front := newFrontDoor(l, f, log, reg)
	return []*http.ServeMux{front.Always, wire(f, s, node, others, in, decoder, front, log, reg, time.Now()).mux}
}

func TestEveryPathHasARole(t *testing.T) {
	needs := newNeeds()
	unused := newNeeds()
	for _, mode := range []string{"all", "query", "ingestion"} {
		for _, mux := range muxes(t, "--mode="+mode) {
			all := patterns(mux)
			if len(all) < 5 {
				t.Fatalf("only %q are found: has the mux of this version of Go another form?", all)
			}
			for _, pattern := range all {
				if _, ok := needs[path(pattern)]; !ok {
					t.Errorf("%s has no role in roles.go", pattern)
				}
				delete(unused, path(pattern))
			}
		}
	}
	delete(unused, "") // the entry for unknown paths
	if len(unused) > 0 {
		t.Errorf("roles.go has paths that no node serves: %v", unused)
	}
	for pattern, want := range map[string]access.Role{
		"/{$}": access.None, "GET /federate/{$}": access.Read, "/api/v1/write": access.Write, "POST /api/v1/cluster/leave": access.Admin,
		"/api/v1/series/{$}": access.Read, "/new": access.Admin, "": access.Read,
	} {
		if got := needs.role(pattern); got != want {
			t.Errorf("%q needs %q, want %q", pattern, got, want)
		}
	}
}
