package hostile

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
)

// Hostile clients have a process of their own, with the lowest priority. So they neither take the
// node's CPU away, as clients on other machines would not, nor delay the clocks of honest ones.

// attack is what that process is told.
type attack struct {
	Target     Target
	Only       []string // behaviours
	MQTT, HTTP int      // clients
}

// Crowd is what hostile clients did.
type Crowd struct {
	Open  int64  `json:"hostile_connections"`     // at the end
	Tries int64  `json:"hostile_tries"`           // of all hostile clients
	Last  string `json:"last_error"`              // that stopped a hostile client
	Short string `json:"machine_lacks,omitempty"` // what the machine has too little of for so many clients
}

// Attack runs the hostile clients that in asks for until in ends. Then it writes a [Crowd] to out.
func Attack(ctx context.Context, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var a attack
	orders := json.NewDecoder(in)
	if err := orders.Decode(&a); err != nil {
		return fmt.Errorf("read what hostile clients are to do: %w", err)
	}
	behaviours, err := selected(a.Only)
	if err != nil {
		return err
	}
	var work sync.WaitGroup
	c := &crowd{}
	for _, client := range a.clients(behaviours, c) {
		work.Go(func() { client.behaviour.run(ctx, &client.client) })
	}
	_, _ = io.Copy(io.Discard, in)
	c.mu.Lock()
	found := Crowd{c.open.Load(), c.tries.Load(), c.last, c.short}
	c.mu.Unlock()
	cancel()
	work.Wait()
	return json.NewEncoder(out).Encode(found)
}

// attackers is the process with the hostile clients.
type attackers struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out io.ReadCloser
}

// command starts the process. Its clients wait for begin.
func command(ctx context.Context, args []string) (a *attackers, err error) {
	// Linux takes a core for busy while a nice process runs there, but not one of the class idle.
	if exec.CommandContext(ctx, "chrt", "--idle", "0", "true").Run() == nil {
		args = append([]string{"chrt", "--idle", "0"}, args...)
	}
	a = &attackers{cmd: exec.CommandContext(ctx, "nice", append([]string{"-n", "19"}, args...)...)}
	a.cmd.Stderr = os.Stderr
	if a.in, err = a.cmd.StdinPipe(); err == nil {
		a.out, err = a.cmd.StdoutPipe()
	}
	if err == nil {
		err = a.cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the hostile clients: %w", err)
	}
	return a, nil
}

func (a *attackers) begin(order attack) error { return json.NewEncoder(a.in).Encode(order) }

// end stops the clients.
func (a *attackers) end() (found Crowd, err error) {
	_ = a.in.Close()
	err = json.NewDecoder(a.out).Decode(&found)
	if waited := a.cmd.Wait(); waited != nil {
		err = waited
	}
	if err != nil {
		err = fmt.Errorf("hostile clients: %w", err)
	}
	return found, err
}

// hostileClient is a client and its behaviour.
type hostileClient struct {
	client
	behaviour *Behaviour
}

// clients deals the behaviours out to the hostile clients.
func (a *attack) clients(behaviours []Behaviour, c *crowd) (all []*hostileClient) {
	for _, door := range []struct {
		http  bool
		count int
		host  string
	}{{false, a.MQTT, a.Target.MQTT}, {true, a.HTTP, a.Target.HTTP}} {
		var fit []*Behaviour
		for i := range behaviours {
			if behaviours[i].http == door.http {
				fit = append(fit, &behaviours[i])
			}
		}
		for n := 0; n < door.count && len(fit) > 0; n++ {
			all = append(all, &hostileClient{client{n: n, id: fmt.Sprint("hostile-", n), target: &a.Target, source: source(door.host, n), crowd: c}, fit[n%len(fit)]})
		}
	}
	return all
}
