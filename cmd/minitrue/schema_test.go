package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/minitrue/minitrue/cmd/internal/config"
	"github.com/minitrue/minitrue/ingest/device"
	"github.com/minitrue/minitrue/remote/access"
)

var update = flag.Bool("update", false, "write the files that tests make from the code")

const schemaFile = "../../docs/minitrue.schema.json"

// The page and the schema have every setting of the code.
func TestConfigurationPage(t *testing.T) {
	const page, mark = "../../docs/configuration.md", "-update -->\n"
	d := describer{T: t}
	schema := d.of(reflect.TypeFor[config.File](), "")
	schema["$schema"], schema["title"] = "http://json-schema.org/draft-07/schema#", "The configuration of a MiniTrue node"
	text, err := json.MarshalIndent(schema, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	old, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(old), mark)
	for name, want := range map[string]string{page: head + mark + d.page.String(), schemaFile: string(text) + "\n"} {
		if *update {
			err = os.WriteFile(name, []byte(want), 0o644)
		}
		if got, _ := os.ReadFile(name); string(got) != want {
			t.Errorf("%s differs from the code: run this test with -update (%v)", name, err)
		}
	}
}

type object = map[string]any

// describer makes the schema and the page.
type describer struct {
	*testing.T
	page    strings.Builder
	inTable bool
}

// of returns the schema of a type, and adds its fields to the page. The path is that in the file.
func (d *describer) of(t reflect.Type, path string) object {
	switch t {
	case reflect.TypeFor[map[string]config.Flag]():
		return d.flags()
	case reflect.TypeFor[config.Selector]():
		return object{"type": "string"}
	case reflect.TypeFor[config.Age](), reflect.TypeFor[model.Duration]():
		return object{"type": []string{"string", "integer"}, "pattern": `^(0|([0-9]+(y|w|d|h|m|s|ms))+)$`, "minimum": 0, "maximum": 0}
	case reflect.TypeFor[access.Role]():
		return object{"enum": []string{"read", "write", "admin"}}
	}
	switch t.Kind() {
	case reflect.Struct:
		kinds := []string{"object", "null"}
		if t == reflect.TypeFor[device.Metric]() {
			kinds = append(kinds, "string")
		}
		return object{"type": kinds, "additionalProperties": false, "properties": d.fields(t, path)}
	case reflect.Pointer:
		return d.of(t.Elem(), path)
	case reflect.Slice:
		return object{"type": []string{"array", "null"}, "items": d.of(t.Elem(), path+"[]")}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": d.of(t.Elem(), path+".NAME")}
	case reflect.Int, reflect.Int64:
		return object{"type": "integer", "minimum": 0}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.String:
		return object{"type": []string{"string", "number"}}
	}
	return object{}
}

func (d *describer) fields(t reflect.Type, path string) object {
	all, comments := object{}, d.comments(t)
	for f := range t.Fields() {
		name, option, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if option == "inline" {
			maps.Copy(all, d.fields(f.Type, path))
		}
		if name == "" || name == "-" {
			continue
		}
		about := comments[f.Name]
		if about == "" {
			d.Fatalf("%s.%s needs a comment for users", t, f.Name)
		}
		key := strings.TrimPrefix(path+"."+name, ".")
		about = d.add(key, about)
		field := d.of(f.Type, key)
		field["description"], all[name] = about, field
	}
	return all
}

func (d *describer) flags() object {
	all := object{}
	s := command().Flags()
	s.SortFlags = false
	s.VisitAll(func(f *pflag.Flag) {
		if !config.InFile(f.Name) {
			return
		}
		about := f.Usage
		if !slices.Contains([]string{"", "0", "0s", "[]", "false"}, f.DefValue) {
			about += " (default: " + f.DefValue + ")"
		}
		kinds := map[string][]string{
			"int": {"integer"}, "float64": {"number"}, "bool": {"boolean"}, "stringSlice": {"array", "string", "boolean"},
			"string": {"string", "number"}, "duration": {"string", "number"},
		}[f.Value.Type()]
		all[f.Name] = object{"type": kinds, "description": d.add("flags."+f.Name, about)}
	})
	return object{"type": []string{"object", "null"}, "additionalProperties": false, "properties": all}
}

// add adds a heading or a row to the page, and returns the description on one line.
func (d *describer) add(key, about string) string {
	about = strings.TrimSuffix(strings.Join(strings.Fields(about), " "), ".")
	_, inner, nested := strings.Cut(key, ".")
	switch {
	case !nested:
		fmt.Fprintf(&d.page, "\n## %s\n\n%s%s.\n", key, strings.ToUpper(about[:1]), about[1:])
	case strings.HasPrefix(key, "mqtt.users[]"): // the same as users
	case !d.inTable:
		d.page.WriteString("\n| key | |\n|---|---|\n")
		fallthrough
	default:
		fmt.Fprintf(&d.page, "| `%s` | %s |\n", inner, strings.ReplaceAll(about, "|", `\|`))
	}
	d.inTable = nested
	return about
}

// comments returns the comment of each field of a struct.
func (d *describer) comments(t reflect.Type) map[string]string {
	all := map[string]string{}
	files, _ := filepath.Glob(strings.Replace(t.PkgPath(), "github.com/minitrue/minitrue", "../..", 1) + "/*.go")
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			d.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == t.Name() {
				for _, f := range spec.Type.(*ast.StructType).Fields.List {
					for _, name := range f.Names {
						all[name.Name] = f.Doc.Text() + f.Comment.Text()
					}
				}
			}
		}
	}
	return all
}

// validate checks a configuration by the schema.
func validate(t *testing.T, text string) error {
	t.Helper()
	schema, err := jsonschema.NewCompiler().Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	var v any
	if err := yaml.Unmarshal([]byte(text), &v); err != nil {
		t.Fatal(err)
	}
	return schema.Validate(v)
}
