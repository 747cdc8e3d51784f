package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/minitrue/minitrue/chunk/throttle"
)

// addr returns the address at which other nodes reach this one, with an IP, or "" before Run.
func (c *Membership) addr() string {
	if a := c.at.Load(); a != nil {
		return *a
	}
	return ""
}

// address returns the address record of this node. It keeps host names, because their IPs may
// change.
func (c *Membership) address() address {
	a := address{Name: c.identity.Name, Gossip: c.o.Advertise, Peer: c.o.Peer, HTTP: c.o.HTTP}
	at := cmp.Or(c.addr(), c.o.Bind)
	host, port, err := splitHostPort(a.Gossip)
	switch ip := net.ParseIP(host); {
	case err != nil || host == "" || ip != nil && ip.IsUnspecified():
		a.Gossip = at
	case port == 0:
		if _, port, err = splitHostPort(at); err == nil {
			a.Gossip = net.JoinHostPort(host, strconv.Itoa(port))
		}
	}
	return a
}

// rejoin tries all seeds and all known nodes that are no members, again and again. So nodes find
// each other again after any outage.
func (c *Membership) rejoin(ctx context.Context) {
	said := c.o.Now()
	for pause := c.o.Probe / 5; ; pause = min(2*pause, c.o.MaxRetry) {
		lost := c.missing()
		errs := c.joinAll(ctx, lost)
		c.asked.Store(true)
		if len(lost) == 0 {
			pause = c.o.Probe / 5 // react fast when a node is lost again
		}
		if *c.cluster.Load() == "" {
			c.createIfFirst()
			pause = min(pause, 2*c.o.Probe)
		}
		if now := c.o.Now(); len(errs) > 0 && len(c.others()) == 0 && now.Sub(said) >= 10*time.Second {
			said = now
			c.log.Warn("no other node of the cluster can be reached, and it is tried on", "tried", strings.Join(lost, ", "), "err", errs[len(errs)-1],
				"hint", "are they started, is the port open for TCP and UDP, do all have the same --cluster-key-file?")
		}
		if throttle.Sleep(ctx, jitter(max(pause, time.Millisecond))) != nil {
			return
		}
	}
}

// missing returns the addresses, with an IP, at which a node should be and no member is.
func (c *Membership) missing() []string {
	here := make(map[string]bool, c.members.count())
	here[c.addr()] = true
	if *c.cluster.Load() != "" { // without a cluster, ask all nodes again: they may have one by now
		for _, m := range c.others() {
			here[m.addr] = true
		}
	}
	var out []string
	for _, addr := range slices.Concat(c.downAddresses(), c.previousAddress(), c.o.Seeds) {
		out = append(out, resolved(addr)...)
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), func(a string) bool { return here[a] })
}

// downAddresses returns the addresses of the nodes that are down.
func (c *Membership) downAddresses() (out []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.state()
	for _, n := range s.nodes {
		if n.ID != c.identity.ID && !c.up[n.ID] {
			out = append(out, s.addresses[n.ID].Gossip)
		}
	}
	return out
}

// previousAddress returns the earlier address of this node, if it has changed. Nodes that have
// exchanged their addresses find each other there.
func (c *Membership) previousAddress() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.state().addresses[c.identity.ID].Gossip
	if at == "" || at == c.address().Gossip {
		return nil
	}
	return []string{at}
}

// resolved returns the addresses of host:port with IPs, or none if the name is unknown.
func resolved(addr string) []string {
	host, port, err := splitHostPort(addr)
	if err != nil || port == 0 {
		return nil
	}
	ips := []net.IP{net.ParseIP(host)}
	if ips[0] == nil {
		if ips, err = net.LookupIP(host); err != nil {
			return nil
		}
	}
	var out []string
	for _, ip := range ips {
		out = append(out, net.JoinHostPort(ip.String(), strconv.Itoa(port)))
	}
	return out
}

// joinAll tries to join the nodes at some addresses. A node without a cluster tries one after the
// other, so that it joins only one cluster.
func (c *Membership) joinAll(ctx context.Context, addrs []string) (errs []error) {
	c.joining.Add(1)
	defer c.joining.Add(-1)
	var mu sync.Mutex
	one := func(addr string) {
		_, err := c.ml.Load().Join([]string{addr})
		c.metrics.joined(err)
		if err != nil {
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, explain(err))
		}
	}
	var work sync.WaitGroup
	turns := make(chan struct{}, 8)
	for _, addr := range addrs {
		if ctx.Err() != nil {
			break
		}
		if *c.cluster.Load() == "" {
			one(addr)
			continue
		}
		turns <- struct{}{}
		work.Go(func() {
			defer func() { <-turns }()
			one(addr)
		})
	}
	work.Wait()
	return errs
}

// createIfFirst founds a cluster if this node is the first of several seeds that wait for each
// other. It must have reached all of them, and none may belong to a cluster.
func (c *Membership) createIfFirst() {
	here := map[string]bool{c.addr(): true}
	if !anyOf(here, resolved(c.o.Seeds[0])) {
		return
	}
	for _, m := range c.others() {
		if m.cluster != "" {
			return
		}
		here[m.addr] = true
	}
	for _, seed := range c.o.Seeds {
		if !anyOf(here, resolved(seed)) {
			return
		}
	}
	if err := c.create(); err != nil {
		c.log.Error("no new cluster", "err", err)
	}
	c.announce()
}

func anyOf(set map[string]bool, addrs []string) bool {
	return slices.ContainsFunc(addrs, func(a string) bool { return set[a] })
}

// announce tells the other nodes the cluster of this node.
func (c *Membership) announce() {
	if err := c.ml.Load().UpdateNode(c.o.Probe); err != nil {
		c.log.Debug("nobody heard yet of which cluster this node is", "err", err)
	}
}

// explain adds the likely cause to an error of memberlist.
func explain(err error) error {
	const hungUp = "the other node closed the connection: it may have another label, or be no node"
	if one := errors.Unwrap(err); one != nil {
		err = one // memberlist returns a list with one error
	}
	text := err.Error()
	for _, row := range []struct{ has, means string }{
		{"encryption is configured but remote state is not encrypted", "the other node has no secret, or another one: all need the same --cluster-key-file"},
		{"encrypted and encryption is not configured", "the other node has a secret and this one has none: give it the same --cluster-key-file"},
		{"no installed keys could decrypt", "the nodes have different secrets: all need the same --cluster-key-file"},
		{"EOF", hungUp}, {"connection reset", hungUp}, {"pipe", hungUp},
	} {
		if strings.Contains(text, row.has) {
			return fmt.Errorf("%s: %w", row.means, err)
		}
	}
	return err
}
