package notify

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql"

	"github.com/minitrue/minitrue/ingest/mqtt/mqtttest"
)

// program returns the program that a variable names, or skips the test. Debian has neither ntfy nor
// Mailpit, so they may be missing in CI too.
func program(t *testing.T, variable string) string {
	t.Helper()
	if os.Getenv(variable) == "" {
		t.Skipf("%s names no program: .ci/run shows how to get it", variable)
	}
	return os.Getenv(variable)
}

// shows waits until the page at a URL has all texts.
func shows(t *testing.T, url string, texts ...string) {
	t.Helper()
	mqtttest.Eventually(t, func() string {
		resp, err := http.Get(url)
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body)
		for _, text := range texts {
			if !strings.Contains(string(page), text) {
				return fmt.Sprintf("%s is not in %s", text, page)
			}
		}
		return ""
	})
}

func TestRealNtfy(t *testing.T) {
	addr := fmt.Sprint("127.0.0.1:", mqtttest.FreePort(t))
	mqtttest.Start(t, program(t, "MINITRUE_NTFY"), "serve", "--listen-http", addr, "--visitor-request-limit-exempt-hosts", "127.0.0.1")
	topic := "http://" + addr + "/freezer-4711"
	shows(t, "http://"+addr+"/v1/health", "true")
	n := start(t, &store{values: map[string]promql.Sample{}}, Way{Ntfy: topic})
	n.Notify(freezer("one", false))
	shows(t, topic+"/json?poll=1", `"title":"FreezerWarm"`, `"message":"one is at -5 °C"`, `"priority":4`)
	n.Notify(freezer("one", true))
	shows(t, topic+"/json?poll=1", `"title":"FreezerWarm is over"`)
}

func TestRealMailServer(t *testing.T) {
	smtp, web := fmt.Sprint("127.0.0.1:", mqtttest.FreePort(t)), fmt.Sprint("127.0.0.1:", mqtttest.FreePort(t))
	t.Setenv("MP_SMTP_AUTH", "node:secret")
	mqtttest.Start(t, program(t, "MINITRUE_MAILPIT"), "--smtp", smtp, "--listen", web, "--database", filepath.Join(t.TempDir(), "mail"),
		"--smtp-auth-allow-insecure", "--smtp-disable-rdns", "--disable-version-check")
	latest := "http://" + web + "/api/v1/message/latest"
	shows(t, latest)
	n := start(t, &store{values: map[string]promql.Sample{}}, Way{Email: "ann@example.org", SMTP: smtp, Username: "node", Password: "secret"})
	n.Notify(freezer("one", false))
	shows(t, latest, `"Subject":"FreezerWarm"`, "ann@example.org", "one is at -5 °C")
	n.Notify(freezer("one", true))
	shows(t, latest, `"Subject":"FreezerWarm is over"`)
}
