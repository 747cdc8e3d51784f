package config

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/cmd/internal/login"
)

// Flag is the value of a flag in the file.
type Flag struct {
	text         string // as on the command line; commas separate the items of a list
	list         bool
	line, column int
}

// UnmarshalYAML implements [yaml.Unmarshaler].
func (f *Flag) UnmarshalYAML(n *yaml.Node) error {
	*f = Flag{text: n.Value, list: n.Kind != yaml.ScalarNode, line: n.Line, column: n.Column}
	if !f.list {
		return nil
	}
	var items []string
	if n.Decode(&items) != nil {
		return fmt.Errorf("line %d, column %d: a flag has one value, or a list such as [a, b]", n.Line, n.Column)
	}
	f.text = strings.Join(items, ",")
	return nil
}

// MarshalYAML implements [yaml.Marshaler]. It hides passwords in URLs.
func (f Flag) MarshalYAML() (any, error) { return login.Hide(f.text), nil }

// InFile reports whether the file may set a flag.
func InFile(name string) bool {
	return name != "config" && name != "check-config" && name != "help" && name != "version"
}

// SetFlags sets the flags that the file has. Flags from the command line stay as they are.
func (c File) SetFlags(s *pflag.FlagSet) error {
	for name, value := range c.Flags {
		if value.line == 0 {
			return fmt.Errorf("flags: %s has no value", name)
		}
		if err := value.set(s, name); err != nil {
			return fmt.Errorf("line %d, column %d: %w", value.line, value.column, err)
		}
	}
	return nil
}

func (f Flag) set(s *pflag.FlagSet, name string) error {
	flag := s.Lookup(name)
	switch {
	case flag == nil:
		return fmt.Errorf("there is no flag %s: minitrue --help lists them", name)
	case !InFile(flag.Name):
		return fmt.Errorf("the flag %s works only on the command line", name)
	case f.list && flag.Value.Type() != "stringSlice":
		return fmt.Errorf("the flag %s has one value, not a list", name)
	case flag.Changed, flag.NoOptDefVal != "" && f.text == "false":
		return nil
	case flag.NoOptDefVal != "" && f.text == "true":
		return s.Set(name, flag.NoOptDefVal)
	}
	return s.Set(name, f.text)
}
