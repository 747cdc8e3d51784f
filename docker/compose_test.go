package docker

import (
	"bytes"
	"encoding/json"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
)

type compose struct {
	Services map[string]service
	Volumes  map[string]any
	Secrets  map[string]struct{ Environment string }
}

type service struct {
	Image       string
	Build       struct{ Context, Dockerfile string }
	Entrypoint  []string
	Command     []string
	Ports       []string
	Volumes     []string
	Environment map[string]string
	Secrets     []string
	DependsOn   any `yaml:"depends_on"`
}

// mounts are a service's volumes: path in the container → file here, or name of a volume.
func (s service) mounts() map[string]string {
	m := map[string]string{}
	for _, v := range s.Volumes {
		parts := strings.Split(v, ":")
		m[parts[1]] = parts[0]
	}
	return m
}

func readYAML(t *testing.T, path string, into any) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err == nil {
		d := yaml.NewDecoder(bytes.NewReader(b))
		err = d.Decode(into)
	}
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
}

func readCompose(t *testing.T) (c compose) {
	t.Helper()
	readYAML(t, "compose.demo.yaml", &c)
	for _, name := range []string{"minitrue", "mosquitto", "sensors", "prometheus", "grafana"} {
		if _, ok := c.Services[name]; !ok {
			t.Fatalf("no service %s", name)
		}
	}
	return c
}

func TestComposePaths(t *testing.T) {
	c := readCompose(t)
	for name, s := range c.Services {
		for inside, outside := range s.mounts() {
			if !path.IsAbs(inside) {
				t.Errorf("%s: %s is not an absolute path", name, inside)
			}
			if strings.HasPrefix(outside, ".") {
				if _, err := os.Stat(outside); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			} else if _, ok := c.Volumes[outside]; !ok {
				t.Errorf("%s: there is no volume %s", name, outside)
			}
		}
		if s.Image == "" && s.Build.Context == "" {
			t.Errorf("%s: no image", name)
		}
		if s.Build.Context != "" {
			if _, err := os.Stat(filepath.Join(s.Build.Context, s.Build.Dockerfile)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		for _, p := range s.Ports {
			if !strings.HasPrefix(p, "127.0.0.1:") {
				t.Errorf("%s: port %s is open to everybody", name, p)
			}
		}
		deps := map[string]any{}
		switch d := s.DependsOn.(type) {
		case []any:
			for _, x := range d {
				deps[x.(string)] = nil
			}
		case map[string]any:
			deps = d
		}
		for dep := range deps {
			if _, ok := c.Services[dep]; !ok {
				t.Errorf("%s depends on %s, which is not there", name, dep)
			}
		}
	}
}

func TestComposeFlags(t *testing.T) {
	longtest.Only(t)
	c := readCompose(t)
	bins := binaries(t)
	node := c.Services["minitrue"]
	argv := append([]string{"minitrue"}, node.Command...)
	checkFlags(t, bins, argv)
	if _, ok := node.mounts()[value(argv, "data-dir")]; !ok {
		t.Errorf("the data folder %q is not on a volume", value(argv, "data-dir"))
	}
	if want := "127.0.0.1:8080:" + value(argv, "port"); !slices.Contains(node.Ports, want) {
		t.Errorf("ports %q, want %s", node.Ports, want)
	}
	sensors := c.Services["sensors"]
	simulate := append(slices.Clone(sensors.Entrypoint), sensors.Command...)
	checkFlags(t, bins, simulate)
	if sensors.Image != node.Image {
		t.Errorf("the sensors run %s, which is not the image that is built", sensors.Image)
	}
	for who, broker := range map[string]string{"minitrue": value(argv, "broker"), "sensors": value(simulate, "broker")} {
		checkURL(t, c, who, broker, "1883")
	}
}

// checkURL wants the URL of a service, and a port that it listens on.
func checkURL(t *testing.T, c compose, who, raw, port string) {
	t.Helper()
	u, err := url.Parse(raw)
	if err != nil {
		t.Errorf("%s: %v", who, err)
		return
	}
	if _, ok := c.Services[u.Hostname()]; !ok || u.Port() != port {
		t.Errorf("%s asks %s: want a service of compose.demo.yaml and port %s", who, raw, port)
	}
}

// The node has a password, and whoever asks it knows that.
func TestComposeLogins(t *testing.T) {
	c := readCompose(t)
	if got := c.Services["minitrue"].Environment["MINITRUE_PASSWORD"]; !strings.HasPrefix(got, "${MINITRUE_PASSWORD:?") {
		t.Errorf("the node starts with the password %q", got)
	}
	var p map[string]any
	readYAML(t, "prometheus.yml", &p)
	logins := 0
	for _, section := range []string{"scrape_configs", "remote_write", "remote_read"} {
		for _, one := range p[section].([]any) {
			m := one.(map[string]any)
			if m["job_name"] == "prometheus" {
				continue
			}
			login, _ := m["basic_auth"].(map[string]any)
			if login["username"] != "admin" || login["password_file"] != "/run/secrets/password" {
				t.Errorf("%s does not log in: %v", section, m)
			}
			logins++
		}
	}
	if logins != 3 || c.Secrets["password"].Environment != "MINITRUE_PASSWORD" || !slices.Contains(c.Services["prometheus"].Secrets, "password") {
		t.Errorf("%d logins of Prometheus, and its secret is %+v", logins, c.Secrets)
	}
	var ds struct {
		Datasources []struct {
			User    string `yaml:"basicAuthUser"`
			Secrets struct {
				Password string `yaml:"basicAuthPassword"`
			} `yaml:"secureJsonData"`
		}
	}
	readYAML(t, "../grafana/provisioning/datasources/minitrue.yaml", &ds)
	if d := ds.Datasources[0]; d.User != "admin" || d.Secrets.Password != "$MINITRUE_PASSWORD" || c.Services["grafana"].Environment["MINITRUE_PASSWORD"] == "" {
		t.Errorf("Grafana does not log in: %+v", d)
	}
}

func TestPrometheus(t *testing.T) {
	c := readCompose(t)
	var p struct {
		ScrapeConfigs []struct {
			StaticConfigs []struct{ Targets []string } `yaml:"static_configs"`
		} `yaml:"scrape_configs"`
		RemoteWrite []struct{ URL string } `yaml:"remote_write"`
		RemoteRead  []struct{ URL string } `yaml:"remote_read"`
	}
	readYAML(t, "prometheus.yml", &p)
	if len(p.RemoteWrite) != 1 || p.RemoteWrite[0].URL != "http://minitrue:8080/api/v1/write" {
		t.Errorf("remote_write %+v", p.RemoteWrite)
	}
	if len(p.RemoteRead) != 1 || p.RemoteRead[0].URL != "http://minitrue:8080/api/v1/read" {
		t.Errorf("remote_read %+v", p.RemoteRead)
	}
	for _, s := range p.ScrapeConfigs {
		for _, target := range s.StaticConfigs[0].Targets {
			switch host, port, _ := net.SplitHostPort(target); host {
			case "localhost":
			default:
				checkURL(t, c, "prometheus", "http://"+target, port)
			}
		}
	}
	s := c.Services["prometheus"]
	if s.mounts()[value(s.Command, "config.file")] != "./prometheus.yml" {
		t.Errorf("its configuration is not mounted: %q", s.Volumes)
	}
	if s.mounts()[value(s.Command, "storage.tsdb.path")] != "prometheus" {
		t.Errorf("its data is not on a volume: %q", s.Volumes)
	}
	promtool := programtest.Find(t, "promtool")
	if out, err := exec.Command(promtool, "check", "config", "prometheus.yml").CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

func TestGrafana(t *testing.T) {
	c := readCompose(t)
	s := c.Services["grafana"]
	m := s.mounts()
	if m["/etc/grafana/provisioning"] != "../grafana/provisioning" {
		t.Errorf("its provisioning is not mounted: %q", s.Volumes)
	}
	var ps struct {
		Providers []struct{ Options struct{ Path string } }
	}
	readYAML(t, "../grafana/provisioning/dashboards/minitrue.yaml", &ps)
	for _, p := range ps.Providers {
		if m[p.Options.Path] != "../grafana/dashboards" {
			t.Errorf("dashboards are looked for in %s, mounted are %q", p.Options.Path, s.Volumes)
		}
	}
	home := s.Environment["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]
	b, err := os.ReadFile(filepath.Join(m[path.Dir(home)], path.Base(home)))
	if err != nil || !json.Valid(b) {
		t.Errorf("the home dashboard %s: %v", home, err)
	}
	var ds struct{ Datasources []struct{ URL string } }
	readYAML(t, "../grafana/provisioning/datasources/minitrue.yaml", &ds)
	for _, d := range ds.Datasources {
		checkURL(t, c, "grafana", d.URL, value(c.Services["minitrue"].Command, "port"))
	}
}

// Mosquitto takes the configuration, moved to a free port and folder, and listens.
func TestMosquitto(t *testing.T) {
	c := readCompose(t)
	s := c.Services["mosquitto"]
	if s.mounts()["/mosquitto/config/mosquitto.conf"] != "./mosquitto.conf" || s.mounts()["/mosquitto/data"] != "mosquitto" {
		t.Errorf("volumes %q", s.Volumes)
	}
	b, err := os.ReadFile("mosquitto.conf")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(b), "\nlistener 1883\n") || !strings.Contains(string(b), "\npersistence_location /mosquitto/data/\n") {
		t.Fatalf("the port or the folder is not the one of compose.demo.yaml:\n%s", b)
	}
	bin := programtest.Find(t, "mosquitto")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := strconv.Itoa(l.Addr().(*net.TCPAddr).Port)
	l.Close()
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o777); err != nil { // it may drop its rights
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(b), "listener 1883", "listener "+port+" 127.0.0.1")
	text = strings.ReplaceAll(text, "/mosquitto/data/", dir+"/")
	conf := filepath.Join(dir, "mosquitto.conf")
	if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin, "-c", conf)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	defer func() {
		_ = cmd.Process.Kill()
		<-ended
	}()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err == nil {
			conn.Close()
			return
		}
		select {
		case err := <-ended:
			ended <- err
			t.Fatalf("mosquitto refuses the configuration: %v\n%s", err, &log)
		default:
		}
		if time.Now().After(deadline) {
			t.Fatalf("mosquitto does not listen: %v", err)
		}
	}
}
