package page

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"html"
	"net/http"
	"strings"
	"time"

	"github.com/klauspost/compress/gzhttp"
)

//go:embed files
var files embed.FS

// Register adds the page at / and its files below /ui/. deviceLabel is the label that names the
// device of a series.
func Register(mux *http.ServeMux, deviceLabel string) {
	index := index(deviceLabel)
	policy := policy(index)
	handle := func(pattern string, read func(name string) ([]byte, error)) {
		mux.Handle(pattern, gzhttp.GzipHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			text, err := read(r.URL.Path)
			if err != nil {
				http.NotFound(w, r)
				return
			}
			sum := sha256.Sum256(text)
			h := w.Header()
			h.Set("ETag", `"`+hex.EncodeToString(sum[:8])+`"`)
			h.Set("Cache-Control", "no-cache") // browsers ask again, since another version may run now
			h.Set("Content-Security-Policy", policy)
			h.Set("X-Content-Type-Options", "nosniff")
			http.ServeContent(w, r, r.URL.Path, time.Time{}, bytes.NewReader(text))
		})))
	}
	handle("GET /{$}", func(string) ([]byte, error) { return index, nil })
	handle("GET /ui/", func(name string) ([]byte, error) { return files.ReadFile("files" + strings.TrimPrefix(name, "/ui")) })
}

func index(deviceLabel string) []byte {
	text, err := files.ReadFile("files/index.html")
	if err != nil {
		panic(err) // the file is in the program
	}
	return bytes.Replace(text, []byte("DEVICE_LABEL"), []byte(html.EscapeString(deviceLabel)), 1)
}

// policy allows what the page itself has, and nothing else. uPlot sets styles from its script. Home
// Assistant shows the page in a frame of the same origin.
func policy(index []byte) string {
	_, rest, _ := bytes.Cut(index, []byte(`<script type="importmap">`))
	imports, _, _ := bytes.Cut(rest, []byte("</script>"))
	sum := sha256.Sum256(imports)
	return fmt.Sprintf("default-src 'self'; script-src 'self' 'sha256-%s'; style-src 'self' 'unsafe-inline'; frame-ancestors 'self'",
		base64.StdEncoding.EncodeToString(sum[:]))
}
