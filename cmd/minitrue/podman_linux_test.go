package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/addon"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// podman runs containers on the network 172.30.32.0/24. The test itself has the address of Home
// Assistant's Supervisor there.
type podman struct {
	*testing.T
	dir   string
	image string // of the release
	hosts []string
}

// withPodman runs an isolated test with the image of `make release`.
// hosts are the names of its containers.
func withPodman(t *testing.T, hosts []string, test func(*podman)) {
	longtest.Only(t)
	t.Parallel()
	images, _ := filepath.Glob(os.Getenv("MINITRUE_DIST") + "/minitrue-*-image-" + runtime.GOARCH + ".tar")
	if os.Getenv("MINITRUE_DIST") == "" {
		t.Skip("it needs the folder of `make release` in MINITRUE_DIST")
	}
	if programtest.Find(t, "podman"); len(images) != 1 {
		t.Fatalf("want one image, there are %q", images)
	}
	programtest.Conda(t)
	dir := isolated(t)
	if dir == "" {
		return
	}
	p := &podman{T: t, dir: dir, hosts: hosts}
	p.write("containers.conf", "[engine]\nlock_type = \"file\"\n")
	t.Cleanup(func() { p.do("rm", "--all", "--force", "--time=0") })
	p.do("network", "create", "--disable-dns", "--subnet=172.30.32.0/24", "--gateway="+addon.Ingress, "own")
	_, p.image, _ = strings.Cut(p.do("load", "-q", "-i", images[0]), ": ")
	test(p)
}

func (p *podman) command(args ...string) *exec.Cmd {
	c := exec.Command("podman", append([]string{"--root", p.dir + "/root", "--runroot", p.dir + "/run", "--network-config-dir", p.dir + "/net",
		"--storage-driver=vfs", "--runtime=runc", "--cgroup-manager=cgroupfs", "--events-backend=none"}, args...)...)
	c.Env = append(os.Environ(), "CONTAINERS_CONF="+p.dir+"/containers.conf")
	return c
}

func (p *podman) do(args ...string) string { return p.output(p.command(args...)) }

func (p *podman) shell(script string, args ...string) string {
	return p.output(exec.Command("bash", append([]string{"-euo", "pipefail", "-c", script, "bash"}, args...)...))
}

func (p *podman) output(c *exec.Cmd) string {
	var complaints strings.Builder
	c.Stderr = &complaints
	out, err := c.Output()
	if err != nil {
		p.Fatalf("%s: %v\n%s%s", c, err, out, &complaints)
	}
	return strings.TrimSpace(string(out))
}

func (p *podman) write(name, text string) (path string) {
	path = filepath.Join(p.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		p.Fatal(err)
	}
	return path
}

func (p *podman) ip(host string) string {
	return fmt.Sprint("172.30.32.", 10+slices.Index(p.hosts, host))
}

// run starts a container. The arguments have its image.
func (p *podman) run(host string, args ...string) {
	own := []string{"run", "-d", "--name", host, "--network=own", "--ip", p.ip(host), "--add-host=supervisor:" + addon.Ingress,
		"--http-proxy=false", "--log-driver=k8s-file", "--ulimit=nofile=1024:1024", "--ulimit=nproc=4096:4096"}
	for _, other := range p.hosts {
		own = append(own, "--add-host="+other+":"+p.ip(other))
	}
	p.do(append(own, args...)...)
	p.Cleanup(func() {
		if p.Failed() {
			out, _ := p.command("logs", "--tail=30", host).CombinedOutput()
			p.Logf("%s printed:\n%s", host, out)
		}
	})
}

// runProgram starts a program of this machine, in an image with only it and its libraries.
func (p *podman) runProgram(name, config string, args ...string) {
	exe, files := programtest.Find(p, name), p.dir+"/"+name+".tar"
	p.shell(`tar -chf "$1" /etc/passwd /etc/group "$2" $(ldd "$2" | grep -o '/[^ ]*')`, files, exe)
	p.do("import", "-q", files, name)
	p.run(name, append([]string{"-v", p.write(name+".conf", config) + ":/config", name, exe}, args...)...)
}

// node waits until the node in a container is ready. Its password is "secret".
func (p *podman) node(host string) *node {
	n := &node{url: "http://admin:secret@" + p.ip(host) + ":8080", mqtt: "admin:secret@" + p.ip(host) + ":1883"}
	proc.Until(p, host+" is ready", func() error {
		_, err := fetch(n.url + "/-/ready")
		return err
	})
	return n
}
