// Package browsertest drives Chromium in tests, by its DevTools protocol.
package browsertest

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/minitrue/minitrue/chunk/programtest"
)

// Tab is a tab of a browser without a window. Only one goroutine may use it.
type Tab struct {
	t       testing.TB
	conn    *websocket.Conn
	session string
	number  int
	Errors  []string // what the page has written to the console as errors, and what it did not catch
}

// Command returns a command that runs Chromium without a window, and skips the test where there is
// none. The end of the test kills it, and removes its profile.
func Command(t testing.TB, arguments ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), programtest.Find(t, "chromium"),
		append([]string{"--headless", "--no-sandbox", "--disable-gpu", "--user-data-dir=" + t.TempDir()}, arguments...)...)
	// Chromium's other processes live a little longer, and still write to the profile. They inherit
	// its output. So Wait waits for them when the output is a pipe.
	cmd.Stdout, cmd.WaitDelay = io.Discard, time.Minute
	return cmd
}

// Open starts Chromium with a tab of this size in pixels, and skips the test where there is none.
// Both end with the test.
func Open(t testing.TB, width, height int, arguments ...string) *Tab {
	t.Helper()
	cmd := Command(t, append([]string{"--hide-scrollbars", "--remote-debugging-port=0", fmt.Sprintf("--window-size=%d,%d", width, height)}, arguments...)...)
	text, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	lines, url := bufio.NewScanner(text), ""
	for url == "" && lines.Scan() {
		_, url, _ = strings.Cut(lines.Text(), "DevTools listening on ")
	}
	go func() { // else Chromium waits when the pipe is full
		for lines.Scan() {
		}
	}()
	tab := &Tab{t: t}
	if tab.conn, _, err = websocket.Dial(t.Context(), url, nil); err != nil {
		t.Fatalf("connect to Chromium: %v", err)
	}
	tab.conn.SetReadLimit(64 << 20)
	target := tab.call("Target.createTarget", map[string]any{"url": "about:blank"})
	tab.session = tab.call("Target.attachToTarget", map[string]any{"targetId": target["targetId"], "flatten": true})["sessionId"].(string)
	tab.call("Runtime.enable", nil)
	tab.call("Page.enable", nil)
	return tab
}

// message is an answer or an event.
type message struct {
	ID     int
	Method string
	Result map[string]any
	Params json.RawMessage
	Error  *struct{ Message string }
}

// call sends a command and returns its answer.
func (b *Tab) call(method string, params any) map[string]any {
	b.t.Helper()
	b.number++
	command := map[string]any{"id": b.number, "method": method, "params": params}
	if params == nil {
		delete(command, "params")
	}
	if b.session != "" {
		command["sessionId"] = b.session
	}
	text, err := json.Marshal(command)
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	if err := b.conn.Write(ctx, websocket.MessageText, text); err != nil {
		b.t.Fatalf("%s: %v", method, err)
	}
	for {
		_, text, err := b.conn.Read(ctx)
		if err != nil {
			b.t.Fatalf("%s: %v", method, err)
		}
		var m message
		if err := json.Unmarshal(text, &m); err != nil {
			b.t.Fatal(err)
		}
		switch {
		case m.ID == b.number && m.Error != nil:
			b.t.Fatalf("%s: %s", method, m.Error.Message)
		case m.ID == b.number:
			return m.Result
		case m.Method == "Runtime.exceptionThrown", m.Method == "Runtime.consoleAPICalled" && strings.Contains(string(m.Params), `"type":"error"`):
			b.Errors = append(b.Errors, string(m.Params))
		}
	}
}

// Go opens an address.
func (b *Tab) Go(url string) {
	b.t.Helper()
	b.call("Page.navigate", map[string]any{"url": url})
}

// Prepare runs a script before those of each page.
func (b *Tab) Prepare(script string) {
	b.t.Helper()
	b.call("Page.addScriptToEvaluateOnNewDocument", map[string]any{"source": script})
}

// Screen gives the tab the size of another device, in pixels, and a light or dark theme.
func (b *Tab) Screen(width, height int, dark bool) {
	b.t.Helper()
	theme := "light"
	if dark {
		theme = "dark"
	}
	b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
	b.call("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-color-scheme", "value": theme}}})
}

// Eval returns the value of a JavaScript expression, which may be a promise.
func (b *Tab) Eval(expression string) any {
	b.t.Helper()
	got := b.call("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true, "userGesture": true})
	if problem := got["exceptionDetails"]; problem != nil {
		b.t.Fatalf("%s: %v", expression, problem)
	}
	return got["result"].(map[string]any)["value"]
}

// Until waits until an expression is true.
func (b *Tab) Until(expression string) {
	b.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		switch ok := b.Eval("Boolean(" + expression + ")"); {
		case ok == true:
			return
		case time.Now().After(end):
			b.t.Fatalf("the page never had %s; it shows: %v; errors: %q", expression, b.Eval("document.body.innerText"), b.Errors)
		}
	}
}

// Drag draws with the mouse from one point to another, in pixels of the window.
func (b *Tab) Drag(x1, y1, x2, y2 float64) {
	b.t.Helper()
	mouse := func(kind string, x, y float64) {
		b.call("Input.dispatchMouseEvent", map[string]any{"type": kind, "x": x, "y": y, "button": "left", "buttons": 1, "clickCount": 1})
	}
	mouse("mousePressed", x1, y1)
	mouse("mouseMoved", (x1+x2)/2, (y1+y2)/2)
	mouse("mouseMoved", x2, y2)
	mouse("mouseReleased", x2, y2)
}

// Screenshot writes what the tab shows to a PNG file.
func (b *Tab) Screenshot(file string) {
	b.t.Helper()
	var image []byte
	text := b.call("Page.captureScreenshot", map[string]any{"format": "png"})["data"].(string)
	if err := json.Unmarshal([]byte(`"`+text+`"`), &image); err != nil { // JSON has bytes as base64
		b.t.Fatal(err)
	}
	if err := os.WriteFile(file, image, 0o644); err != nil {
		b.t.Fatal(err)
	}
}
