package main

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/crypto/bcrypt"

	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/cmd/internal/webfile"
	"github.com/minitrue/minitrue/remote/access"
)

// guardFlags are the flags and settings for access control.
type guardFlags struct {
	AllowAnonymous []string
	AllowedHosts   []string

	own    []access.User // users that are in no file: from the environment and for --demo
	demo   access.User   // the user of the simulated house
	token  string        // password of demo
	open   []string      // "http" and "mqtt" if they are open to the whole network on purpose
	proxy  string        // see [access.GuardOptions]
	closed bool          // others can reach this node, so HTTP is never open, even without users
}

func (f *guardFlags) register(s *pflag.FlagSet) {
	s.StringSliceVar(&f.AllowAnonymous, "allow-anonymous", nil, "let everybody in who can reach this node: http, mqtt, or both when no value is given")
	s.Lookup("allow-anonymous").NoOptDefVal = "http,mqtt"
	s.StringSliceVar(&f.AllowedHosts, "allowed-hosts", nil, "names by which web browsers find this node, beside its address and local names, separated by commas")
}

func (f *guardFlags) anonymous(door string) bool { return slices.Contains(f.AllowAnonymous, door) }

// settleUsers adds the users that are in no file. MINITRUE_PASSWORD creates an administrator. This
// is the simplest way to protect a node.
func (f *flags) settleUsers() error {
	for _, door := range f.AllowAnonymous {
		if err := oneOf(door, "http", "mqtt"); err != nil {
			return fmt.Errorf("--allow-anonymous: %w", err)
		}
	}
	if password := os.Getenv("MINITRUE_PASSWORD"); password != "" {
		hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost)
		if err != nil {
			return fmt.Errorf("the environment variable MINITRUE_PASSWORD: %w", err)
		}
		name := cmp.Or(os.Getenv("MINITRUE_USERNAME"), "admin")
		f.own = append(f.own, access.User{Name: name, Role: access.Admin, Password: string(hash)})
	}
	if f.Demo && access.New(f.users(f.config), access.Options{}).MQTT() {
		f.demo.Name, f.demo.Publish = "demo", access.Filters{"#"}
		f.token, f.demo.Token = access.NewToken()
		f.own = append(f.own, f.demo)
	}
	f.closed = !loopback(f.Listen) && !f.anonymous("http")
	return f.checkUsers(f.config)
}

// users returns all users from a configuration and from this process. Users of --web.config.file
// are added only for HTTP.
func (f *flags) users(c config.File) []access.User { return append(slices.Clone(c.Users), f.own...) }

// checkUsers refuses to open HTTP or MQTT to a network without users.
func (f *flags) checkUsers(c config.File) error {
	web, err := webfile.Read(f.WebConfig)
	if err != nil {
		return err
	}
	all, names := append(f.users(c), web.Administrators()...), map[string]bool{}
	for _, u := range all {
		if names[u.Name] {
			return fmt.Errorf("there are two users %s in --config, --web.config.file and the environment variable MINITRUE_USERNAME: rename one", u.Name)
		}
		names[u.Name] = true
	}
	users := access.New(all, access.Options{})
	var refused []string
	f.open = nil
	for _, door := range []struct {
		name               string
		reachable, guarded bool
	}{
		{"HTTP", !loopback(f.Listen), users.HTTP()},
		{"MQTT", f.mqttReachable(), users.MQTT()},
	} {
		meant := f.anonymous(strings.ToLower(door.name))
		if door.reachable && (meant || !door.guarded) {
			f.open = append(f.open, door.name)
		}
		if door.reachable && !meant && !door.guarded {
			refused = append(refused, door.name)
		}
	}
	if len(refused) == 0 {
		return nil
	}
	return fmt.Errorf("%s would be open to your whole network. Choose a password for the user admin in the environment variable MINITRUE_PASSWORD, "+
		"or list users in the file of --config. To leave it open, add --allow-anonymous=%s", strings.Join(refused, " and "), strings.ToLower(strings.Join(refused, ",")))
}

// hosts returns the names of this node.
func (f *flags) hosts() []string {
	own, _ := os.Hostname() // without a host name the list is just shorter
	return append([]string{own, f.Listen, f.Advertise}, f.AllowedHosts...)
}

// mqttReachable reports whether others can reach this node's broker, if it has one. They can use
// its own port, or HTTP at /mqtt.
func (f *flags) mqttReachable() bool {
	reachable := !loopback(f.Listen)
	for _, address := range []string{f.MQTTListen, f.MQTTTLSListen} {
		host, _, _ := net.SplitHostPort(address)
		reachable = reachable || address != "none" && !loopback(host)
	}
	return f.hasBroker() && reachable
}
