package webconfig

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
)

// validator checks a YAML tree against the type file. The YAML library's own
// errors are unsuitable: they name Go types, often omit the key, and quote the value,
// which may be a password.
type validator struct{ path string }

func (v validator) errorAt(n *yaml.Node, key, text string) error {
	return fmt.Errorf("%s:%d: %s%s", v.path, n.Line, key, text)
}

// check returns the first problem in decoding n as the given type. key is the error
// prefix: empty, or a name and a colon.
func (v validator) check(key string, n *yaml.Node, typ reflect.Type) error {
	switch {
	case n.ShortTag() == "!!null" && typ == usersType:
		return v.errorAt(n, key, noUser)
	case n.ShortTag() == "!!null" && key == "client_allowed_sans: ":
		return v.errorAt(n, key, "an empty value would allow every name (add a name or remove the key)")
	case n.ShortTag() == "!!null":
		return nil
	case typ.Kind() != reflect.Struct:
		return v.checkValue(key, n, typ)
	case n.Kind != yaml.MappingNode:
		return v.errorAt(n, key, "expected a mapping")
	}
	fields, seen := fieldsOf(typ), map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		name := n.Content[i]
		field, known := fields[name.Value]
		switch {
		case name.Value == "rate_limit":
			return v.errorAt(name, key, "rate_limit is not supported (see max.failed.logins.per.ip)")
		case !known:
			return v.errorAt(name, key, fmt.Sprintf("unknown field %q (valid fields: %s)",
				textfile.SafeName(name.Value), strings.Join(slices.Sorted(maps.Keys(fields)), ", ")))
		case seen[name.Value] > 0:
			return v.errorAt(name, key, fmt.Sprintf("field %q is already set on line %d", name.Value, seen[name.Value]))
		}
		seen[name.Value] = name.Line
		if err := v.check(name.Value+": ", n.Content[i+1], field); err != nil {
			return err
		}
	}
	return nil
}

// fieldsOf returns the types of a struct's fields by YAML key.
func fieldsOf(typ reflect.Type) map[string]reflect.Type {
	all := map[string]reflect.Type{}
	for field := range typ.Fields() {
		all[field.Tag.Get("yaml")] = field.Type
	}
	return all
}

// Errors quote the values of the keys that singleLine matches. runOn matches such a
// value if it has absorbed a following line, which may hold a secret.
var (
	singleLine = regexp.MustCompile(`_(file|type): $`)
	runOn      = regexp.MustCompile(`\\n|\n|\s\S+:|\$2[aby]\$`)
)

// checkValue validates a value by decoding it.
func (v validator) checkValue(key string, n *yaml.Node, typ reflect.Type) error {
	value := reflect.New(typ)
	err := n.Decode(value.Interface())
	var typed *yaml.TypeError
	var unknown *unknownNameError
	switch {
	case err == nil && typ == usersType && value.Elem().Len() == 0:
		return v.errorAt(n, key, noUser)
	case err == nil && singleLine.MatchString(key) && runOn.MatchString(n.Value):
		return v.errorAt(n, key, "the value includes other content (check line breaks and indentation)")
	case err == nil:
		return nil
	case errors.As(err, &unknown):
		return v.errorAt(n, key, unknown.Error())
	case !errors.As(err, &typed):
	case strings.Contains(typed.Errors[0], "already defined"):
		_, text, _ := strings.Cut(typed.Errors[0], ": ") // drop the library's line number
		return v.errorAt(n, key, text)
	case typ == usersType:
		return v.errorAt(n, key, "expected a mapping of usernames to bcrypt hashes")
	}
	return v.errorAt(n, key, expected[typ.Kind()])
}

// usersType is the type of basic_auth_users. An empty value is an error because it would
// disable authentication.
var usersType = reflect.TypeFor[passwords]()

const noUser = "an empty value would disable authentication (add a user with htpasswd -nBC 10 NAME, or remove the key)"

// allowedHeaders lists the headers that exporter-toolkit lets a file set, with their
// allowed values. nil allows any value.
var allowedHeaders = map[string][]string{
	"Content-Security-Policy":   nil,
	"Strict-Transport-Security": nil,
	"X-Content-Type-Options":    {"nosniff"},
	"X-Frame-Options":           {"deny", "sameorigin"},
	"X-XSS-Protection":          nil,
}

func checkHeaders(path string, given map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		values, known := allowedHeaders[name]
		switch {
		case !known:
			return fmt.Errorf("%s: headers: %q cannot be set (only %s)", path, textfile.SafeName(name), strings.Join(slices.Sorted(maps.Keys(allowedHeaders)), ", "))
		case values != nil && !slices.Contains(values, given[name]):
			return fmt.Errorf("%s: headers: %s is %q (%s)", path, name, textfile.SafeName(given[name]), strings.Join(values, " or "))
		}
	}
	return nil
}

// expected holds the error text for a value of the wrong kind.
var expected = map[reflect.Kind]string{
	reflect.Map:    "expected a mapping of names to strings",
	reflect.Slice:  "expected a list of strings",
	reflect.Bool:   "expected true or false",
	reflect.String: "expected a string",
	reflect.Uint16: "expected a TLS version such as TLS13",
}

// maxValues bounds the memory that reloading the file takes to 16 MiB.
const maxValues = 1 << 16

// decode parses a web config and applies exporter-toolkit's defaults.
func decode(path string, content []byte) (*file, error) {
	f := &file{TLS: tlsSettings{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13}}
	v := validator{path}
	root, err := textfile.ParseYAML(content, maxValues)
	err = textfile.WithPath(path, err)
	if err == nil && root != nil {
		err = v.check("", root, reflect.TypeFor[file]())
	}
	if err != nil {
		wrongKind := textfile.Mismatch(content, "a Prometheus web configuration", textfile.WebConfig)
		return nil, cmp.Or(textfile.WithPath(path, wrongKind), err)
	}
	if root != nil && root.Decode(f) != nil {
		return nil, v.errorAt(root, "", "a value does not match its YAML tag or alias")
	}
	f.TLS.resolvePaths(filepath.Dir(path))
	return f, checkHeaders(path, f.HTTP.Headers)
}
