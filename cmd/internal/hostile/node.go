package hostile

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/bcrypt"

	"github.com/minitrue/minitrue/chunk/throttle"
	"github.com/minitrue/minitrue/cmd/internal/bench"
	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/cmd/internal/server"
	"github.com/minitrue/minitrue/cmd/internal/workload"
	"github.com/minitrue/minitrue/remote/access"
)

// node is a node that was started for one phase.
type node struct {
	Target
	dir     string
	program *server.Program
}

// login makes a user, and adds it to the file of --config.
func login(c *config.File, name string, role access.Role) Login {
	token, hash := access.NewToken()
	c.Users = append(c.Users, access.User{Name: name, Role: role, Token: hash})
	return Login{name, token}
}

// start starts a guarded node and returns when it is ready. The end of the node by itself cancels.
func start(ctx context.Context, o *Options, cancel context.CancelCauseFunc) (n *node, err error) {
	n = &node{}
	if n.dir, err = server.Folder(o.Dir, "hostile"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.end())
		}
	}()
	ports, err := server.FreePorts(2)
	if err != nil {
		return nil, err
	}
	n.HTTP, n.MQTT = fmt.Sprintf("127.0.0.1:%d", ports[0]), fmt.Sprintf("127.0.0.1:%d", ports[1])
	var c config.File
	n.Sensor, n.Dashboard = login(&c, "sensor", access.Write), login(&c, "dashboard", access.Read)
	n.Reader, n.Writer = login(&c, "reader", access.Read), login(&c, "writer", access.Write)
	// Hostile clients guess the sensors' password. A token would cost the node less to check.
	hash, err := bcrypt.GenerateFromPassword([]byte(n.Sensor.Password), bcrypt.DefaultCost)
	if err != nil {
		return nil, err
	}
	c.Users[0].Token, c.Users[0].Password = "", string(hash)
	text, err := yaml.Marshal(c)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(n.dir, "minitrue.yml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return nil, err
	}
	args := append([]string{"--listen=127.0.0.1", "--port=" + strconv.Itoa(ports[0]), "--mqtt-listen=" + n.MQTT,
		"--data-dir=" + filepath.Join(n.dir, "data"), "--config=" + file, "--log-level=error"}, o.Args...)
	if n.program, err = server.Launch(o.Exe, args, nil, filepath.Join(n.dir, "log")); err != nil {
		return nil, err
	}
	n.program.OnDeath(cancel)
	return n, n.ready(ctx)
}

func (n *node) ready(ctx context.Context) error {
	for deadline := time.Now().Add(time.Minute); ; {
		_, err := server.Get(ctx, "http://"+n.HTTP+"/-/ready")
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("the node is not ready: %w; it printed last:\n%s", err, n.program.LastWords())
		}
		if throttle.Sleep(ctx, 20*time.Millisecond) != nil {
			return context.Cause(ctx)
		}
	}
}

// end stops the node and removes its data.
func (n *node) end() (err error) {
	if n.program != nil {
		err = n.program.Stop()
	}
	return errors.Join(err, os.RemoveAll(n.dir))
}

// url is where a user asks by HTTP.
func (t *Target) url(l Login) string {
	u := url.URL{Scheme: "http", Host: t.HTTP}
	if l.User != "" {
		u.User = url.UserPassword(l.User, l.Password)
	}
	return u.String()
}

// load writes an hour of samples, for dashboards to show and for hostile clients to ask for.
func (t *Target) load(ctx context.Context, series int) (end int64, err error) {
	s := workload.Shape{Series: series, Samples: 360, Interval: 10_000, Seed: 1, Values: workload.Walk}
	s.Start = time.Now().UnixMilli() - int64(s.Samples)*s.Interval
	_, err = bench.Load(ctx, bench.LoadOptions{URL: t.url(t.Sensor), Shape: s})
	return s.End(), err
}
