package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
	"kaasd/internal/tenant"
)

// document collects the problems of one file.
type document struct {
	problems []*textfile.SyntaxError
	doubts   []string // at most maxProblems
}

func (d *document) full() bool { return len(d.problems) > maxProblems }

// node is a YAML value and its key path. Its methods record problems and carry on,
// so that one pass finds all of them.
type node struct {
	*yaml.Node
	path string
	doc  *document
}

func (n node) fail(format string, args ...any) {
	reason := fmt.Sprintf(format, args...)
	if n.path != "" {
		reason = n.path + ": " + reason
	}
	n.doc.problems = append(n.doc.problems, &textfile.SyntaxError{Line: n.Line, Reason: reason})
}

func (n node) warn(format string, args ...any) {
	if len(n.doc.doubts) < maxProblems {
		n.doc.doubts = append(n.doc.doubts, fmt.Sprintf("line %d: %s: %s", n.Line, n.path, fmt.Sprintf(format, args...)))
	}
}

func (n node) child(value *yaml.Node, suffix string) node {
	return node{value, strings.TrimPrefix(n.path+suffix, "."), n.doc}
}

func (n node) expect(kind yaml.Kind, what string) bool {
	if n.Kind != kind || n.Tag == "!!null" {
		n.fail("expected %s", what)
		return false
	}
	return true
}

// fields maps the keys of a mapping to the functions that read their values.
type fields map[string]func(node)

// mapping reads a mapping and reports whether it had no problems.
func (n node) mapping(known fields) bool {
	before := len(n.doc.problems)
	if !n.expect(yaml.MappingNode, "keys and values") {
		return false
	}
	lines := map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		if n.doc.full() {
			return false
		}
		name := pair[0].Value
		suffix := "." + textfile.SafeName(name)
		switch key := n.child(pair[0], suffix); {
		case key.Tag == "!!merge":
			n.child(pair[0], ".<<").fail("merge keys are not supported (use an alias for each value)")
		case known[name] == nil:
			names := slices.Sorted(maps.Keys(known))
			key.fail("unknown key%s", textfile.DidYouMean(name, names, "known: "+strings.Join(names, ", ")))
		case lines[name] > 0:
			key.fail("duplicate key (first on line %d)", lines[name])
		default:
			lines[name] = key.Line
			known[name](n.child(pair[1], suffix))
		}
	}
	return len(n.doc.problems) == before
}

func (n node) list(read func(node)) {
	// A file that was cut off can end with a key, so that must not lift all of its limits.
	what := "a list"
	if isSection := !strings.Contains(n.path, "."); isSection && n.Tag == "!!null" {
		what += fmt.Sprintf(" (for none, write %s: [])", n.path)
	}
	if !n.expect(yaml.SequenceNode, what) {
		return
	}
	for i, item := range n.Content {
		if n.doc.full() {
			return
		}
		read(n.child(item, fmt.Sprintf("[%d]", i)))
	}
}

func (n node) nonEmptyList(read func(node)) {
	n.list(read)
	if n.Kind == yaml.SequenceNode && len(n.Content) == 0 {
		n.fail("the list is empty (add a name or remove the key)")
	}
}

func (n node) boolean() (value bool) {
	if n.Tag == "!!null" || n.Decode(&value) != nil {
		n.fail("expected true or false")
	}
	return value
}

// text returns a scalar as written, so that the user 007 does not become 7.
func (n node) text() (string, bool) {
	return n.Value, n.expect(yaml.ScalarNode, "a single value")
}

// value reads a scalar with one of the parsers of package tenant.
func value[T any](n node, parse func(string) (T, error), fallback T) T {
	v, err := parse(n.Value)
	if err != nil {
		n.fail("%v", err)
		return fallback
	}
	return v
}

// number is value for a number. After a problem it returns 1, so that the key counts as set.
func number[T int64 | float64](n node, parse func(string) (T, error)) T {
	textfile.CheckNumber(n.Node, n.warn)
	return value(n, parse, 1)
}

// positive reads a positive number that may be followed by unit.
func (n node) positive(unit string) float64 {
	return number(n, func(text string) (float64, error) { return tenant.ParsePositive(text, unit) })
}

func (n node) byteRate() float64    { return number(n, tenant.ParseByteRate) }
func (n node) burst() time.Duration { return value(n, namingValue(tenant.ParseBurst), 0) }
func (n node) observes() bool       { return value(n, namingValue(tenant.ParseMode), false) }

// namingValue returns a parser whose errors repeat the value.
func namingValue[T any](parse func(string) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) {
		v, err := parse(text)
		if err != nil {
			err = fmt.Errorf("%.40q: %w", text, err)
		}
		return v, err
	}
}
