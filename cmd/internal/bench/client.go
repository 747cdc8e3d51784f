package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// Client asks a server one question at a time, on one connection that stays open.
type Client struct {
	base string
	http *http.Client
}

// NewClient returns a client of the server with this URL.
func NewClient(base string) *Client { return &Client{base, newClient(1)} }

// Ask returns the answer and how long it took. Any status but 200 is an error.
func (c *Client) Ask(ctx context.Context, q Question) (body []byte, took time.Duration, err error) {
	begin := time.Now()
	body, status, err := q.ask(ctx, c.http, c.base)
	took = time.Since(begin)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("ask %s: status %d: %.300s", q.Name, status, body)
	}
	return body, took, err
}

// Time is Ask without the cost of keeping a large answer.
func (c *Client) Time(ctx context.Context, q Question) (time.Duration, error) {
	begin := time.Now()
	resp, err := q.send(ctx, c.http, c.base)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(resp.Body) // the status is the error
		return 0, fmt.Errorf("ask %s: status %d: %.300s", q.Name, resp.StatusCode, body)
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return time.Since(begin), err
}

// Close closes the connection.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Instant is an instant query at a time in milliseconds.
func Instant(name, promql string, at int64) Question {
	return Question{Name: name, Path: "/api/v1/query", Params: instant(promql, at)}
}

// Range is a range query between two times in milliseconds.
func Range(name, promql string, from, to int64, step time.Duration) Question {
	return Question{Name: name, Path: "/api/v1/query_range", Params: ranged(promql, from, to, step)}
}

// Summarize sums up how long requests took. It sorts them.
func Summarize(ds []time.Duration) Latency { return summarize(ds) }
