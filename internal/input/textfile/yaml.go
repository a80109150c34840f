package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// YAMLValueBytes is the most memory that parsing takes for each key, value, list and
// mapping.
const YAMLValueBytes = 256

// ParseYAML parses decoded YAML or JSON that has one document. It returns nil if there is
// none. ParseYAMLStream describes the result.
func ParseYAML(text []byte, maxValues int) (*yaml.Node, error) {
	docs, err := ParseYAMLStream(text, maxValues)
	switch {
	case err != nil || len(docs) == 0:
		return nil, err
	case len(docs) > 1:
		return nil, &SyntaxError{Line: docs[1].Line, Reason: "only one YAML document is allowed (remove the --- line)"}
	}
	return docs[0].Content[0], nil
}

// ParseYAMLStream returns the non-empty documents of decoded YAML or JSON. Each alias is
// replaced by the node that it refers to. Text with more than maxValues keys and values,
// counting those behind aliases, is rejected before it takes their memory.
func ParseYAMLStream(text []byte, maxValues int) ([]*yaml.Node, error) {
	if CountYAMLValues(text) > maxValues {
		return nil, fmt.Errorf("more than %d keys and values", maxValues)
	}
	text = jsonToYAML(text)
	reader := &lineReader{text: text}
	docs, err := decodeYAML(reader)
	if err != nil {
		return nil, yamlSyntaxError(text, reader.offset, err)
	}
	aliases := aliasResolver{limit: maxValues, sizes: map[*yaml.Node]int{}}
	for _, doc := range docs {
		if err := aliases.resolve(doc); err != nil {
			return nil, err
		}
	}
	return docs, nil
}

// IsNull reports whether n is an omitted value, ~ or null.
func IsNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// JoinedItemsHint explains a value for which JoinsItems is true.
const JoinedItemsHint = `is one value (give each "-" of the list the same indentation, or quote the value)`

// JoinsItems reports whether n looks like several items of a list. YAML reads an item that
// is indented more than the one above as its continuation, which yields "a - b".
func JoinsItems(n *yaml.Node) bool {
	const explicit = yaml.SingleQuotedStyle | yaml.DoubleQuotedStyle | yaml.LiteralStyle | yaml.FoldedStyle
	return n.Kind == yaml.ScalarNode && n.Style&explicit == 0 && joinedItem.MatchString(n.Value)
}

var joinedItem = regexp.MustCompile(`\s-(\s|$)`)

func decodeYAML(r io.Reader) ([]*yaml.Node, error) {
	var docs []*yaml.Node
	decoder := yaml.NewDecoder(r)
	for {
		doc := new(yaml.Node)
		err := decoder.Decode(doc)
		if errors.Is(err, io.EOF) {
			return docs, nil
		}
		if err != nil {
			return nil, err
		}
		if len(doc.Content) > 0 && !IsNull(doc.Content[0]) {
			docs = append(docs, doc)
		}
	}
}

// CountYAMLValues estimates the number of keys and values in text without parsing it. The
// YAML library has no limit of its own, and takes a hundred times the size of "[1,1,1]".
// A comment or a document takes the memory of two values, and counts as two. Punctuation
// in quotes and comments makes the estimate too high.
func CountYAMLValues(text []byte) int {
	count := 0
	var open []byte // unclosed brackets
	for i, c := range text {
		inBraces := len(open) > 0 && open[len(open)-1] == '{'
		beforeSpace := i+1 == len(text) || text[i+1] <= ' '
		switch {
		case c == '[':
			open = append(open, c)
			count++
		case c == '{':
			open = append(open, c)
			count += 2
		case c == ']' || c == '}':
			open = open[:max(len(open)-1, 0)]
		case c == ',' && inBraces: // a key and its value, with or without a colon
			count += 2
		case c == '#' && !bytes.HasSuffix(text[:i], []byte("#")):
			count += 2
		case c == '-' && beforeSpace && bytes.HasSuffix(text[:i], []byte("--")):
			count += 2
		case c == ',', c == '-' && beforeSpace:
			count++
		case c == ':' && !inBraces, c == '?':
			count += 2
		}
	}
	return count
}

// aliasResolver replaces aliases and counts the values that a reader of the result visits.
type aliasResolver struct {
	limit, count int
	sizes        map[*yaml.Node]int // of the finished nodes that have an anchor
}

func (r *aliasResolver) resolve(n *yaml.Node) error {
	if err := checkLargeMapping(n); err != nil {
		return err
	}
	before := r.count
	r.count += 1 + len(n.Value)/YAMLValueBytes
	for i, child := range n.Content {
		if child.Kind != yaml.AliasNode {
			if err := r.resolve(child); err != nil {
				return err
			}
			continue
		}
		size, finished := r.sizes[child.Alias]
		if !finished && !IsNull(child.Alias) {
			return &SyntaxError{Line: child.Line, Reason: "an alias refers to a value that contains it"}
		}
		n.Content[i] = child.Alias
		r.count += size
		if r.count > r.limit {
			return fmt.Errorf("more than %d keys and values after expanding aliases", r.limit)
		}
	}
	if n.Anchor != "" {
		r.sizes[n] = r.count - before
	}
	return nil
}

// checkLargeMapping protects yaml.Node.Decode, which compares all pairs of keys and builds
// an error for each equal pair. Readers report the duplicates in small mappings.
func checkLargeMapping(n *yaml.Node) error {
	const smallMapping, maxKeys = 100, 10_000
	keys := len(n.Content) / 2
	if n.Kind != yaml.MappingNode || keys <= smallMapping {
		return nil
	}
	if keys > maxKeys {
		return &SyntaxError{Line: n.Line, Reason: fmt.Sprintf("a mapping has more than %d keys", maxKeys)}
	}
	lines := make(map[string]int, keys)
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		if first, duplicate := lines[key.Value]; duplicate {
			return &SyntaxError{Line: key.Line, Reason: fmt.Sprintf("duplicate key (first on line %d)", first)}
		}
		lines[key.Value] = key.Line
	}
	return nil
}

var jsonToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\t`)

// jsonToYAML rewrites what is valid in JSON but not for the YAML library: escaped
// slashes, surrogate pairs and leading tabs. Other input is returned unchanged.
func jsonToYAML(data []byte) []byte {
	if !utf8.Valid(data) || !json.Valid(data) {
		return data
	}
	return jsonToken.ReplaceAllFunc(data, func(token []byte) []byte {
		var text string
		if json.Unmarshal(token, &text) != nil {
			return []byte(" ")
		}
		return strconv.AppendQuote(nil, text)
	})
}

// lineReader returns at most one line per read, so offset shows where a parser stopped.
type lineReader struct {
	text   []byte
	offset int
}

func (r *lineReader) Read(p []byte) (int, error) {
	if r.offset == len(r.text) {
		return 0, io.EOF
	}
	next := r.text[r.offset:min(r.offset+len(p), len(r.text))]
	if end := bytes.IndexByte(next, '\n'); end >= 0 {
		next = next[:end+1]
	}
	r.offset += len(next)
	return copy(p, next), nil
}
