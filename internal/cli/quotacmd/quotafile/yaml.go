package quotafile

import (
	"encoding/json"
	"errors"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
)

// parseYAML parses every document in text. Each has the structure of the JSON formats.
func (p *parser) parseYAML(text []byte) {
	// A list of quotas has at least five bytes for each key and value.
	docs, err := textfile.ParseYAMLStream(text, max(len(text)/4, 1<<20))
	if err != nil {
		p.errs = append(p.errs, textfile.WithPath(p.name, err))
		return
	}
	hasList := false
	for _, doc := range docs {
		hasList = p.addDocument(doc) || hasList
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
		if p.full() {
			break
		}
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
