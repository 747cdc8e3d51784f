package live

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/value"

	"github.com/minitrue/minitrue/chunk/series"
	"github.com/minitrue/minitrue/chunk/slot"
)

// ServeHTTP streams to one reader. The parameters match[] and selector are PromQL series selectors.
// A sample is sent when one of them matches, or when there are none. The reader gets the samples of
// all nodes from the handshake on, and the names of nodes that cannot be reached. With the
// parameter every=250ms, the samples of this time come together, as an array.
func (f *Feed) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	q := req.URL.Query()
	r, err := f.newReader(sockets, append(q["match[]"], q["selector"]...))
	every, wrong := parseEvery(q.Get("every"))
	if err = errors.Join(err, wrong); err != nil {
		answerError(w, http.StatusBadRequest, err.Error())
		return
	}
	if err := f.add(r); err != nil {
		w.Header().Set("Retry-After", "5")
		answerError(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	defer f.remove(r)
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(req.Context()))
	var work sync.WaitGroup
	defer work.Wait()
	defer cancel(nil)
	if strings.EqualFold(req.Header.Get("Upgrade"), "websocket") { // a plain GET costs other nodes nothing
		all := make(chan struct{})
		work.Go(func() { f.follow(ctx, r, all) })
		f.await(req.Context(), all)
	}
	c, err := websocket.Accept(w, req, &websocket.AcceptOptions{OriginPatterns: f.o.OriginPatterns})
	if err != nil {
		f.o.Logger.Debug("refused a reader", "remote", req.RemoteAddr, "err", err)
		return // Accept has answered
	}
	defer c.CloseNow()
	c.SetReadLimit(1 << 10)
	go func() { // ends when the connection does
		for {
			if _, _, err := c.Read(ctx); err != nil { // readers send only pongs and a close
				cancel(err)
				return
			}
		}
	}()
	if err := r.stream(ctx, c, every); err != nil {
		f.o.Logger.Debug("a reader left", "remote", req.RemoteAddr, "err", err)
	}
}

// await waits for the other nodes, but at most PeerWait.
func (f *Feed) await(ctx context.Context, all <-chan struct{}) {
	patience := time.NewTimer(f.o.PeerWait)
	defer patience.Stop()
	select {
	case <-all:
	case <-patience.C:
	case <-f.kinds[sockets].end:
	case <-ctx.Done():
	}
}

// stream sends until the reader goes or the feed ends.
func (r *reader) stream(ctx context.Context, c *websocket.Conn, every time.Duration) error {
	ping := time.NewTicker(r.feed.o.PingEvery)
	defer ping.Stop()
	r.links.changed() // tell at once which nodes are missing
	var missing []string
	var buf []byte
	out := outgoing{every: every}
	for {
		full := false
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-r.feed.kinds[sockets].end:
			return c.Close(websocket.StatusGoingAway, "the server is shutting down")
		case <-ping.C:
			if err := r.within(ctx, c.Ping); err != nil {
				return err
			}
		case <-r.links.news:
			if now := r.links.missing(); !slices.Equal(now, missing) {
				missing = now
				buf = append(appendStrings(append(buf[:0], `{"missing":`...), missing), '}')
				if err := r.send(ctx, c, buf); err != nil {
					return err
				}
			}
		case s := <-r.queue:
			r.took(s)
			full = out.add(s)
		case <-out.due:
			full = true
		}
		if full {
			text, samples := out.take()
			if err := r.send(ctx, c, text); err != nil {
				return err
			}
			r.feed.sent.Add(float64(samples))
		}
		if n := r.lost.Swap(0); n > 0 {
			buf = append(strconv.AppendUint(append(buf[:0], `{"dropped":`...), n, 10), '}')
			if err := r.send(ctx, c, buf); err != nil {
				return err
			}
		}
	}
}

// The processor time of a message, for the quota of the reader's user.
const (
	messageCost = 10 * time.Microsecond
	byteCost    = 20 * time.Nanosecond
)

func (r *reader) send(ctx context.Context, c *websocket.Conn, msg []byte) error {
	slot.Spend(ctx, messageCost+byteCost*time.Duration(len(msg)))
	return r.within(ctx, func(ctx context.Context) error { return c.Write(ctx, websocket.MessageText, msg) })
}

func (r *reader) within(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, r.feed.o.WriteTimeout)
	defer cancel()
	return f(ctx)
}

// appendSample appends a sample in the format for readers:
//
//	{"metric_name":"temperature","device_id":"d1","labels":{…},"timestamp":1700000000000,"value":21.5}
//
// The timestamp is in milliseconds. JSON has no numbers for NaN and infinity, so these are the
// strings "NaN", "+Inf" and "-Inf". A stale marker is "NaN" with "stale":true.
func appendSample(dst []byte, s sample) []byte {
	dst = append(dst, '{')
	// The key was parsed before, so there are no errors.
	_ = series.EachLabel(s.key, func(name, v string) {
		switch name {
		case model.MetricNameLabel:
			dst = appendString(append(dst, `"metric_name":`...), v)
			dst = append(dst, ',')
		case "device_id":
			dst = appendString(append(dst, `"device_id":`...), v)
			dst = append(dst, ',')
		}
	})
	dst = append(dst, `"labels":{`...)
	first := true
	_ = series.EachLabel(s.key, func(name, v string) {
		if !first {
			dst = append(dst, ',')
		}
		first = false
		dst = append(appendString(dst, name), ':')
		dst = appendString(dst, v)
	})
	dst = strconv.AppendInt(append(dst, `},"timestamp":`...), s.T, 10)
	dst = append(dst, `,"value":`...)
	switch {
	case math.IsNaN(s.V):
		dst = append(dst, `"NaN"`...)
	case math.IsInf(s.V, 1):
		dst = append(dst, `"+Inf"`...)
	case math.IsInf(s.V, -1):
		dst = append(dst, `"-Inf"`...)
	default:
		dst = strconv.AppendFloat(dst, s.V, 'g', -1, 64)
	}
	if value.IsStaleNaN(s.V) {
		dst = append(dst, `,"stale":true`...)
	}
	return append(dst, '}')
}

// appendStrings appends a JSON array of strings.
func appendStrings(dst []byte, all []string) []byte {
	dst = append(dst, '[')
	for i, s := range all {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendString(dst, s)
	}
	return append(dst, ']')
}

// appendString appends s as a JSON string.
func appendString(dst []byte, s string) []byte {
	b, _ := json.Marshal(s) // cannot fail for a string
	return append(dst, b...)
}

func answerError(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(map[string]string{"status": "error", "errorType": "bad_data", "error": text})
}
