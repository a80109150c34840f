package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// parseYAML parses one YAML document with flat keys.
func parseYAML(path string, data []byte) ([]entry, error) {
	docs, err := yamlDocuments(data)
	switch {
	case err != nil:
		return nil, fileErrorf("%s: %s", syntaxErrorLocation(path, data), syntaxErrorText(data, err))
	case len(docs) == 0:
		return nil, nil
	case len(docs) > 1:
		return nil, fileErrorf("%s:%d: found a second YAML document (remove the --- line to merge them)", path, docs[1].Line)
	case docs[0].Kind != yaml.MappingNode:
		return nil, fileErrorf(`%s:%d: expected "key: value" (YAML) or "key=value" (properties)`, path, docs[0].Line)
	}
	var entries []entry
	var errs []error
	firstLine := map[string]int{}
	for nodes := docs[0].Content; len(nodes) >= 2; nodes = nodes[2:] {
		key := nodes[0]
		e := entry{source: fromFile, yaml: true, name: key.Value, location: fmt.Sprintf("%s:%d", path, key.Line)}
		if !isPlausibleKey(e) {
			errs = append(errs, fileErrorf("%s: expected a setting name before the colon", e.location))
		} else if line, ok := firstLine[e.name]; ok {
			errs = append(errs, e.errorf("duplicate key, first set on line %d", line))
		} else if err := e.setYAMLValue(nodes[1]); err != nil {
			errs = append(errs, err)
		} else {
			firstLine[e.name] = key.Line
			entries = append(entries, e)
		}
	}
	return entries, errors.Join(errs...)
}

// yamlDocuments returns the root node of each non-empty document.
func yamlDocuments(data []byte) ([]*yaml.Node, error) {
	var roots []*yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	for {
		var doc yaml.Node
		if err := decoder.Decode(&doc); errors.Is(err, io.EOF) {
			return roots, nil
		} else if err != nil {
			return nil, err
		}
		if len(doc.Content) > 0 && !isNull(doc.Content[0]) {
			roots = append(roots, doc.Content[0])
		}
	}
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

func (e *entry) setYAMLValue(n *yaml.Node) error {
	switch {
	case isNull(n):
	case n.Kind == yaml.AliasNode:
		return e.setYAMLValue(n.Alias)
	case n.Kind == yaml.ScalarNode:
		e.text = strings.TrimSpace(n.Value)
	case n.Kind == yaml.SequenceNode:
		e.items = []string{}
		for _, item := range n.Content {
			if item.Kind != yaml.ScalarNode {
				return e.errorf("list items must be plain values")
			}
			e.items = append(e.items, item.Value)
		}
		e.text = strings.Join(e.items, ",")
	default:
		return e.errorf("nested keys are not supported (use flat keys, such as quota.model: user)")
	}
	return nil
}

var (
	yamlErrorPrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)
	tabIndent       = regexp.MustCompile(`(?m)^ *\t`)
)

// syntaxErrorText returns the parser's message without its line number, which is
// missing for the first line and often off by one.
func syntaxErrorText(data []byte, err error) string {
	text := yamlErrorPrefix.ReplaceAllString(err.Error(), "")
	switch {
	case strings.Contains(text, "unknown anchor"): // the message quotes the value, possibly a password
		return "unknown anchor (quote values that start with *)"
	case strings.Contains(text, "cannot start any token") && tabIndent.Match(data):
		return text + " (indent YAML with spaces, not tabs)"
	}
	return text
}

// maxSearchedLines bounds the quadratic search in syntaxErrorLocation.
const maxSearchedLines = 1000

// syntaxErrorLocation returns file:line for the line after the longest valid prefix.
func syntaxErrorLocation(path string, data []byte) string {
	lines := bytes.SplitAfterN(data, []byte("\n"), maxSearchedLines+1)
	if len(lines) > maxSearchedLines {
		return path
	}
	valid, end := 0, 0
	for i, line := range lines {
		end += len(line)
		if _, err := yamlDocuments(data[:end]); err == nil {
			valid = i + 1
		}
	}
	return fmt.Sprintf("%s:%d", path, valid+1)
}
