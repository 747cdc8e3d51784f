package main

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func configFile(t testing.TB, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "minitrue.yml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// checked runs minitrue --check-config.
func checked(args ...string) (string, error) {
	var out strings.Builder
	c := command()
	c.SetArgs(append(args, "--check-config"))
	c.SetOut(&out)
	err := c.Execute()
	return out.String(), err
}

// Flags in the file have the same effect as on the command line.
func TestFlagsInTheFile(t *testing.T) {
	for _, row := range []struct{ file, args, like string }{
		{"{node-id: ing2, retention: 90d}", "", "--node-id=ing2 --retention=90d"},
		{"{seeds: ['a:1', 'b:2'], weight: 1.5, retention: 0}", "", "--seeds=a:1,b:2 --weight=1.5"},
		{"{listen: '0.0.0.0:81', allow-anonymous: true}", "", "--listen=0.0.0.0:81 --allow-anonymous"},
		{"{allow-anonymous: false, demo: true}", "", "--demo"},
		{"{port: 1, seeds: ['a:1']}", "--port=2 --seeds=b:2", "--port=2 --seeds=b:2"},
	} {
		text := "flags: " + row.file
		got, err := settled(append(strings.Fields(row.args), "--config", configFile(t, text))...)
		want, other := settled(strings.Fields(row.like)...)
		if err := errors.Join(err, other, validate(t, text)); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got.given["config"] = ""; !maps.Equal(got.given, want.given) || got.joinable != want.joinable {
			t.Errorf("%s gives %v, want %v", text, got.given, want.given)
		}
	}
}

// The node and the schema both refuse a wrong file.
func TestCheckConfig(t *testing.T) {
	for _, row := range []struct{ file, want string }{
		{"flags:\n  lisen: x", "line 2, column 10: there is no flag lisen"},
		{"flags: {port: http}", `line 1, column 15: invalid argument "http"`},
		{"flags: {zone: [a, b]}", "one value, not a list"},
		{"flags: {zone: {a: b}}", "a flag has one value"},
		{"flags: {data-dir: }", "data-dir has no value"},
		{"flags: {config: other.yml}", "only on the command line"},
		{"backup: {to: /mnt, keep: {daily: -1}}", "negative"},
		{"limits: {labels: -1}", "negative"},
		{"retention: [{match: a, keep: 5}]", "not a time"},
		{"users: [{name: a, role: boss}]", "boss"},
		{"mqtt: {rules: [{topic: a, scale: 2}]}", "no field scale"},
	} {
		if _, err := checked("--config", configFile(t, row.file)); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: %v, want %s", row.file, err, row.want)
		}
		if validate(t, row.file) == nil {
			t.Errorf("the schema accepts %s", row.file)
		}
	}
}

func TestFlagsInTheFileKeepSecrets(t *testing.T) {
	f, err := settled("--config", configFile(t, "flags: {broker: 'tcp://me:secret@h:1'}\nbackup: {bucket: {type: GCS, config: {service_account: secret}}}"))
	if err != nil || strings.Contains(f.config.String(), "secret") {
		t.Errorf("%v: %s", err, f.config)
	}
}
