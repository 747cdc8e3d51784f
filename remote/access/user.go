package access

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/bcrypt"
)

// Role is what a user may do over HTTP. Each role includes the roles before it.
type Role int

// The roles.
const (
	None  Role = iota // nothing: the user is only for MQTT
	Read              // ask queries
	Write             // send samples
	Admin             // delete, correct, and change the node and its cluster
)

var roles = []string{"", "read", "write", "admin"}

func (r Role) String() string { return roles[r] }

// MarshalYAML implements [yaml.Marshaler].
func (r Role) MarshalYAML() (any, error) { return r.String(), nil }

// UnmarshalYAML implements [yaml.Unmarshaler].
func (r *Role) UnmarshalYAML(n *yaml.Node) error {
	i := slices.Index(roles, n.Value)
	if i < 1 {
		return fmt.Errorf("line %d, column %d: the role %q is not one of read, write, admin", n.Line, n.Column, n.Value)
	}
	*r = Role(i)
	return nil
}

// Filters are MQTT topic filters. nil means the topics of the role, and an empty list means none.
type Filters []string

// everything needs two filters, because a wildcard does not match the broker's own topics.
var everything = Filters{"#", "$SYS/#"}

// IsZero makes YAML keep an empty list, which differs from nil.
func (f Filters) IsZero() bool { return f == nil }

// User is an entry in the list of users.
type User struct {
	Name     string `yaml:"name"`                               // the name to log in with
	Role     Role   `yaml:"role,omitempty"`                     // read, write or admin
	Password string `yaml:"password_bcrypt,omitempty" json:"-"` // hash of the password
	Token    string `yaml:"token_sha256,omitempty" json:"-"`    // hash of a token, hexadecimal

	// Topics that the user may publish to. Default: all for the roles write and admin, else none.
	Publish Filters `yaml:"publish,omitempty"`
	// Topics that the user may subscribe to. Default: all for a user with a role, else none.
	Subscribe Filters `yaml:"subscribe,omitempty"`
}

// NewToken returns a random token, and its hash for [User.Token].
func NewToken() (token, hash string) {
	token = rand.Text() + rand.Text()
	return token, hashed(token)
}

// Check returns an error for an invalid entry. If client certificates identify users, a user needs
// neither a password nor a token.
func (u User) Check(certificates bool) error {
	if u.Name == "" {
		return errors.New("the user has no name")
	}
	if u.Password == "" && u.Token == "" && !certificates {
		return fmt.Errorf("%s has neither password_bcrypt nor token_sha256: make one with minitruectl password %[1]s", u.Name)
	}
	if _, err := bcrypt.Cost([]byte(u.Password)); u.Password != "" && err != nil {
		return fmt.Errorf("%s: password_bcrypt is not a bcrypt hash (%w): make one with minitruectl password %[1]s", u.Name, err)
	}
	if b, err := hex.DecodeString(u.Token); u.Token != "" && (err != nil || len(b) != 32) {
		return fmt.Errorf("%s: token_sha256 does not have 64 hexadecimal digits: make one with minitruectl password --token %[1]s", u.Name)
	}
	return nil
}

// Powerless reports whether the user may do nothing at all.
func (u User) Powerless() bool { return u.Role == None && len(u.Publish)+len(u.Subscribe) == 0 }

// settled returns the user with the default topics of its role.
func (u User) settled() User {
	u.Token = strings.ToLower(u.Token)
	if u.Publish == nil && u.Role >= Write {
		u.Publish = everything
	}
	if u.Subscribe == nil && u.Role >= Read {
		u.Subscribe = everything
	}
	return u
}

// usesMQTT reports whether the user counts as a user of MQTT. A powerless user does too: with only
// such users the broker must not be open to everybody.
func (u User) usesMQTT() bool { return u.Role == None || len(u.Publish)+len(u.Subscribe) > 0 }
