package quotafile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v3"
)

// parseYAML parses every document in text. Each has the structure of the JSON
// formats. Errors of the YAML library are replaced because they can quote the input.
func (p *parser) parseYAML(text []byte) {
	dec := yaml.NewDecoder(bytes.NewReader(text))
	hasList := false
	for {
		var doc yaml.Node
		err := dec.Decode(&doc)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			line := 0
			_, _ = fmt.Sscanf(err.Error(), "yaml: line %d:", &line) // not every error has a line
			p.fail(line, errors.New("invalid YAML (check quotes, and indent with spaces)"))
			return
		}
		hasList = p.addDocument(&doc) || hasList
	}
	if !hasList && len(p.errs) == 0 {
		p.fail(0, ErrNoList)
	}
}

func (p *parser) addDocument(doc *yaml.Node) (hasList bool) {
	tagAsStrings(doc)
	var members map[string]yaml.Node
	if doc.Decode(&members) != nil {
		p.fail(doc.Line, errors.New(`expected a mapping with a single "quotas" key`))
		return false
	}
	list, ok := members["quotas"]
	switch {
	case len(members) == 0, list.Tag == "!!null":
		return false
	case !ok:
		p.fail(doc.Line, errFormat)
		return false
	case list.Kind != yaml.SequenceNode:
		p.fail(list.Line, errNotList)
		return false
	}
	for _, item := range list.Content {
		var value any
		decodeErr := item.Decode(&value)
		data, err := json.Marshal(value)
		if decodeErr != nil || err != nil {
			p.fail(item.Line, errors.New("duplicate key, invalid key or invalid alias"))
			continue
		}
		p.addElement(item.Line, data)
	}
	return true
}

// tagAsStrings keeps scalars as written, so that the user 007 does not become 7.
// A blank name becomes "" instead of null, which would select the default entity.
func tagAsStrings(n *yaml.Node) {
	for i, child := range n.Content {
		blankName := child.Value == "" && i > 0 && n.Content[i-1].Value == "name"
		if child.Kind == yaml.ScalarNode && child.Tag != "!!merge" && (child.Tag != "!!null" || blankName) {
			child.Tag = "!!str"
		}
		tagAsStrings(child)
	}
}
