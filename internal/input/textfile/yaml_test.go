package textfile

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestYAMLErrors(t *testing.T) {
	long := strings.Repeat("- name: a\n", 60_000)
	for text, want := range map[string]string{
		"a: b: c\n":                      "line 1: invalid YAML: mapping values are not allowed",
		"x: 1\na: b: c\n":                "line 2: invalid YAML: mapping values are not allowed",
		"x: 1\nlisteners: [a\nb: 2\n":    "line 2: invalid YAML: did not find expected ',' or ']'",
		"x: [a,\n  b]\ny: @z\n":          "line 3: invalid YAML: found character that cannot start any token",
		"x: 1\ny: \"secret\nz: 1\n":      "line 2: invalid YAML: found unexpected end of stream",
		"x: 1\n- a\n":                    "line 2: invalid YAML: did not find expected key",
		"x: 1\ny: \x01\n":                "line 2: invalid YAML: control characters are not allowed",
		"x: \xff\n":                      "line 1: invalid YAML: invalid leading UTF-8 octet",
		"x: *secret\n":                   "line 1: invalid YAML: a value starts with *",
		"x:\n\ty: 2\n":                   "line 2: invalid YAML: the line begins with a tab",
		"x:\n  a:\u00a0secret\n  b: x\n": "line 2: invalid YAML: a no-break space",
		"```yaml\nx: 1\n```\n":           "line 1: invalid YAML: remove the Markdown code fence",
		"a: 1\n---\n---\nb: 2\n":         "line 3: only one YAML document",
		"a: 1\nb: &b [*b]\n":             "line 2: an alias refers to a value that contains it",

		strings.Repeat("a: 1\n", 200):     "line 2: duplicate key (first on line 1)",
		"{" + listOf("a", 20_000) + "}":   "line 1: a mapping has more than 10000 keys",
		long + "- {name: a\n":             "line 60001: invalid YAML",
		long + " x: 1\n" + long:           "line 60001: invalid YAML",
		"- a\n- b\n- \"unclosed\n" + long: "line 3: invalid YAML",
		"a: &a [" + listOf("1", 999) + "]\nb: &b [" + listOf("*a", 999) + "]\nc: [*b]": "more than 1048576 keys and values after expanding aliases",
		"a: &a " + strings.Repeat("x", 1<<20) + "\nb: [" + listOf("*a", 300) + "]":     "more than 1048576 keys and values after expanding aliases",
	} {
		_, err := ParseYAML([]byte(text), 1<<20)
		if err == nil || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%.40q: got %v, want %s", text, err, want)
		}
	}
}

func listOf(item string, n int) string { return strings.Repeat(item+",", n) }

func TestYAMLAliasesAreReplaced(t *testing.T) {
	root, err := ParseYAML([]byte("---\n---\na: &x [1]\nb: *x\n---\n"), 100)
	if err != nil || root.Content[1] != root.Content[3] {
		t.Errorf("got %+v, %v; want both keys to have the same list", root, err)
	}
}

// allocated returns the bytes that f allocates.
func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestTooManyYAMLValuesAreRejectedWithoutParsing(t *testing.T) {
	text := []byte("pools: [" + listOf("1", 2<<20) + "]")
	var err error
	if bytes := allocated(func() { _, err = ParseYAML(text, 1<<20) }); err == nil || bytes > len(text) {
		t.Errorf("got %v after allocating %d bytes, want an error and less than the text's %d", err, bytes, len(text))
	}
}

func TestLocatingYAMLErrorCostsFewParses(t *testing.T) {
	text := strings.Repeat("- {name: a, users: [a]}\n", 30_000)
	valid := allocated(func() { _, _ = ParseYAML([]byte(text), 1<<20) })
	invalid := allocated(func() { _, _ = ParseYAML([]byte(text+"- {"), 1<<20) })
	if invalid > 4*valid {
		t.Errorf("got %d bytes allocated, want at most 4 times the %d of the valid text", invalid, valid)
	}
}

func countNodes(n *yaml.Node) int {
	count := len(n.Content)
	for _, child := range n.Content {
		count += countNodes(child)
	}
	return count
}

func TestCountYAMLValuesIsCloseFromAbove(t *testing.T) {
	for _, format := range []string{"[%s]|1,", "{%s}|1,", "{%s}|a: 1,", "[%s]|a: 1,", "[%s]|{a: [b]},", "%s|-\n", "%s|a:\n", "%s|? a\n", "%s|- a: [b, c]\n  d: e\n"} {
		outer, item, _ := strings.Cut(format, "|")
		text := []byte(fmt.Sprintf(outer, strings.Repeat(item, 90)))
		root, err := ParseYAML(text, 1<<20)
		if err != nil {
			t.Fatalf("%q: %v", format, err)
		}
		if got, want := CountYAMLValues(text), countNodes(root); got < want || got > want+want/10 {
			t.Errorf("%q: got %d, want %d or slightly more", format, got, want)
		}
	}
}

func TestCommentsAndDocumentsCountAsYAMLValues(t *testing.T) {
	for text, want := range map[string]int{"- 1 # a\n- 2 # b\n": 6, "#########\n": 2, "---\na\n---\nb\n": 4} {
		if got := CountYAMLValues([]byte(text)); got != want {
			t.Errorf("%q: got %d, want %d", text, got, want)
		}
	}
}

func FuzzParseYAML(f *testing.F) {
	for _, text := range []string{"", "a: &a [*a]", "--- &a\n---\nb: *a", "\t{\"a\":\"\\/\"}", "a:\n\tb", "a: [\n\n", "\xff"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		const limit = 1000
		docs, _ := ParseYAMLStream(text, limit)
		for _, doc := range docs {
			if got := countNodes(doc); got > limit+2*len(text) {
				t.Errorf("accepted %d values", got)
			}
		}
	})
}
