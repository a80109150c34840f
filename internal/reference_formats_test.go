package internal

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// schema is the part of a JSON Schema that the reference shows.
type schema struct {
	Ref         string `yaml:"$ref"`
	Description string
	Const       any
	Default     any
	Enum        []any
	Items       *schema
	AnyOf       []*schema          `yaml:"anyOf"`
	Properties  yaml.Node          // a node keeps the order of the keys
	Defs        map[string]*schema `yaml:"$defs"`
	Definitions map[string]*schema
}

func formatsReference(t *testing.T) string {
	var b strings.Builder
	for _, file := range []struct{ heading, schema string }{
		{"", "internal/credstore/schema.json"},
		{"\n## Policy file\n", "deploy/policy/schema.json"},
		{"\n## Tenant file\n", "deploy/tenants/schema.json"},
	} {
		root := new(schema)
		parseYAML(t, file.schema, root)
		b.WriteString(file.heading + "\n")
		w := keyWriter{t: t, root: root, out: &b}
		w.writeKeys(root, "")
	}
	return b.String()
}

// keyWriter writes the keys of a schema as a nested list.
type keyWriter struct {
	t    *testing.T
	root *schema
	out  *strings.Builder
}

// resolve follows a reference, also one that is an alternative to null.
func (w keyWriter) resolve(s *schema) *schema {
	if len(s.AnyOf) > 0 && s.AnyOf[0].Ref != "" {
		s = s.AnyOf[0]
	}
	if s.Ref == "" {
		return s
	}
	name := path.Base(s.Ref)
	return cmp.Or(w.root.Defs[name], w.root.Definitions[name])
}

// writeKeys puts adjacent keys with the same description on one line.
func (w keyWriter) writeKeys(object *schema, indent string) {
	type line struct {
		keys  []string
		text  string
		value *schema
	}
	var lines []*line
	for pair := range slices.Chunk(object.Properties.Content, 2) {
		key, declared := pair[0].Value, new(schema)
		if key == "$schema" {
			continue
		}
		if err := pair[1].Decode(declared); err != nil {
			w.t.Fatal(err)
		}
		value := w.resolve(declared)
		text := strings.TrimSpace(cmp.Or(declared.Description, value.Description) + " " + w.allowed(value))
		if value.Items != nil {
			value = w.resolve(value.Items)
		}
		isScalar := value.Properties.IsZero()
		if last := len(lines) - 1; last >= 0 && isScalar && lines[last].value.Properties.IsZero() && lines[last].text == text {
			lines[last].keys = append(lines[last].keys, key)
			continue
		}
		lines = append(lines, &line{[]string{key}, text, value})
	}
	for _, l := range lines {
		item := fmt.Sprintf("%s- `%s`: %s", indent, strings.Join(l.keys, "`, `"), strings.ReplaceAll(l.text, "*", `\*`))
		fmt.Fprintln(w.out, strings.TrimSuffix(item, ": "))
		w.writeKeys(l.value, indent+"  ")
	}
}

// allowed describes the choices and the default of a value.
func (w keyWriter) allowed(s *schema) string {
	choices := s.Enum
	switch {
	case s.Items != nil:
		choices = w.resolve(s.Items).Enum
	case s.Const != nil:
		choices = []any{s.Const}
	}
	var values, sentences []string
	for _, choice := range choices {
		if value := fmt.Sprintf("`%v`", choice); choice != nil && !slices.Contains(values, value) {
			values = append(values, value)
		}
	}
	if len(values) == 1 {
		sentences = append(sentences, "Must be "+values[0]+".")
	} else if len(values) > 1 {
		sentences = append(sentences, "One of "+strings.Join(values, ", ")+".")
	}
	if s.Default != nil {
		sentences = append(sentences, fmt.Sprintf("Default: `%v`.", s.Default))
	}
	return strings.Join(sentences, " ")
}
