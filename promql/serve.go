package promql

import (
	"context"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/util/annotations"
	"github.com/prometheus/prometheus/util/httputil"

	"github.com/minitrue/minitrue/chunk/budget"
)

const (
	maxForm        = 10 << 20 // limit for a form, in bytes
	maxAnnotations = 10       // limit for the warnings of an answer, and for its infos
)

// handler answers a request. The form is parsed, and the context ends with the timeout.
type handler func(r *http.Request) (reply, error)

// reply is a successful answer. The zero value is an empty one.
type reply struct {
	data        func(*encoder) // writes the data
	annotations annotations.Annotations
	query       string // annotations refer to positions in this query
	done        func() // if set, called after the answer is written
}

// wrap returns an HTTP handler that checks the method, parses the form, sets the timeout and writes
// the answer.
func (a *API) wrap(name string, methods []string, h handler) http.Handler {
	allow := strings.Join(append(slices.Clone(methods), http.MethodOptions), ", ")
	return a.o.Memory.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := a.o.Now()
		code := http.StatusNoContent
		defer func() { a.metrics.observe(name, code, a.o.Now().Sub(start)) }()
		a.allowOrigin(w, r)

		switch {
		case r.Method == http.MethodOptions && methods != nil:
			w.Header().Set("Allow", allow)
			w.WriteHeader(code)
			return
		case methods != nil && !slices.Contains(methods, r.Method):
			w.Header().Set("Allow", allow)
			code = http.StatusMethodNotAllowed
			a.refuse(w, r, &apiError{errBadData, fmt.Errorf("the method %s is not allowed here, use %s", r.Method, strings.Join(methods, " or ")), code})
			return
		}
		if err := parseForm(w, r); err != nil {
			code = a.refuse(w, r, err)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), a.o.Timeout)
		defer cancel()
		rep, err := h(r.WithContext(ctx))
		if rep.done != nil {
			defer rep.done()
		}
		if err != nil {
			code = a.refuse(w, r, classify(budget.Cause(ctx, err)))
			return
		}
		if rep.data == nil {
			w.WriteHeader(code)
			return
		}
		code = http.StatusOK
		a.answer(w, r, rep)
	}))
}

// allowOrigin allows browsers to show the answer to pages of the configured origins.
func (a *API) allowOrigin(w http.ResponseWriter, r *http.Request) {
	if a.o.Origin != nil {
		httputil.SetCORS(w, a.o.Origin.Regexp, r)
	}
}

// withoutSlash redirects to the same path without its last slash. The location is relative, so it
// also works behind a proxy.
func (a *API) withoutSlash(w http.ResponseWriter, r *http.Request) {
	a.allowOrigin(w, r)
	to := "../" + path.Base(r.URL.EscapedPath())
	if r.URL.RawQuery != "" {
		to += "?" + r.URL.RawQuery
	}
	w.Header().Set("Location", to)
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		w.WriteHeader(http.StatusMovedPermanently)
		return
	}
	w.WriteHeader(http.StatusTemporaryRedirect) // the client sends the body again
}

func parseForm(w http.ResponseWriter, r *http.Request) *apiError {
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	parse := r.ParseForm
	if t, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); t == "multipart/form-data" && r.Method == http.MethodPost {
		parse = func() error { return r.ParseMultipartForm(maxForm) }
	}
	err := parse()
	if err == nil {
		return nil
	}
	e := &apiError{typ: errBadData, err: fmt.Errorf("error parsing form values: %w", err)}
	if errors.As(err, new(*http.MaxBytesError)) {
		e.code = http.StatusRequestEntityTooLarge
		e.err = fmt.Errorf("the request's body is over %d bytes", maxForm)
	}
	return e
}

func (a *API) unknown(r *http.Request) (reply, error) {
	return reply{}, &apiError{typ: errNotFound, err: fmt.Errorf("the path %q does not exist", r.URL.Path)}
}

// answer writes a successful answer while encoding it.
func (a *API) answer(w http.ResponseWriter, r *http.Request, rep reply) {
	w.Header().Set("Content-Type", "application/json")
	e := a.encoders.get(w)
	defer a.encoders.put(e)
	e.raw(`{"status":"success","data":`)
	rep.data(e)
	warnings, infos := rep.annotations.AsStrings(rep.query, maxAnnotations, maxAnnotations)
	if len(warnings) > 0 {
		e.raw(`,"warnings":`)
		e.strings(warnings)
	}
	if len(infos) > 0 {
		e.raw(`,"infos":`)
		e.strings(infos)
	}
	e.raw(`}`)
	if !e.begun && e.err == nil {
		w.Header().Set("Content-Length", strconv.Itoa(len(e.buf))) // saves the packet that ends the chunks
	}
	if e.flush(); e.err != nil && r.Context().Err() == nil {
		a.o.Logger.Debug("could not write an answer", "path", r.URL.Path, "err", e.err)
	}
}

// refuse writes an error and returns its status code.
func (a *API) refuse(w http.ResponseWriter, r *http.Request, err *apiError) int {
	if err.typ == errInternal {
		a.o.Logger.Error("query failed", "path", r.URL.Path, "err", err)
	}
	b := append([]byte(nil), `{"status":"error","errorType":`...)
	b = appendString(b, string(err.typ))
	b = append(b, `,"error":`...)
	b = appendString(b, err.Error())
	b = append(b, '}')
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(err.status())
	w.Write(b) // on an error the client is gone
	return err.status()
}
