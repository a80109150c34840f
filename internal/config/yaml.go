package config

import (
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
)

// maxYAMLValues bounds the memory that reloading the file takes to 16 MiB.
const maxYAMLValues = 1 << 16

// parseYAML parses one YAML document with flat keys.
func parseYAML(path string, data []byte) ([]entry, error) {
	root, err := textfile.ParseYAML(data, maxYAMLValues)
	switch {
	case err != nil:
		return nil, fileErrorf("%v", textfile.WithPath(path, err))
	case root == nil:
		return nil, nil
	case root.Kind != yaml.MappingNode:
		return nil, fileErrorf(`%s:%d: expected "key: value" (YAML) or "key=value" (properties)`, path, root.Line)
	}
	var entries []entry
	var errs []error
	firstLine := map[string]int{}
	for nodes := root.Content; len(nodes) >= 2; nodes = nodes[2:] {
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

func (e *entry) setYAMLValue(n *yaml.Node) error {
	switch {
	case textfile.IsNull(n):
	case n.Kind == yaml.ScalarNode:
		e.text = strings.TrimSpace(n.Value)
		e.noteJoined(n)
	case n.Kind == yaml.SequenceNode:
		e.items = []string{}
		for _, item := range n.Content {
			if item.Kind != yaml.ScalarNode {
				return e.errorf("list items must be plain values")
			}
			e.items = append(e.items, item.Value)
			e.noteJoined(item)
		}
		e.text = strings.Join(e.items, ",")
	default:
		return e.errorf("nested keys are not supported (use flat keys, such as quota.model: user)")
	}
	return nil
}

func (e *entry) noteJoined(n *yaml.Node) {
	if e.joined == "" && textfile.JoinsItems(n) {
		e.joined = n.Value
	}
}

// warnAboutJoinedItems takes an entry that resolve has found free of secrets.
func (l *loader) warnAboutJoinedItems(s Setting, e entry) {
	if e.joined != "" && s.Type == TypeList && !s.Secret {
		l.warnf("%s: %q %s", e.label(), e.joined, textfile.JoinedItemsHint)
	}
}
