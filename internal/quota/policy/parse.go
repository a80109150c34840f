package policy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/kafka"
	"kaasd/internal/textfile"
)

// MaxFileSize is the size limit of a policy file in bytes.
const MaxFileSize = 4 << 20

const (
	minWeight, maxWeight = 0.001, 1e6
	maxProblems          = 50
)

// QuotaChecker returns an error if the quota model rejects a base quota.
type QuotaChecker func(entity kafka.Entity, key string, value float64) error

// Parse parses a policy in YAML or JSON. The error has one line for each problem, in
// the form "path:line: key: reason".
func Parse(path string, data []byte, check QuotaChecker) (*Policy, error) {
	root, err := decode(data)
	if err != nil {
		return nil, textfile.WithPath(path, err)
	}
	doc := &document{}
	p := parser{check: check, lines: map[any]int{}}
	p.file(node{Node: root, doc: doc})
	if doc.values > maxValues {
		return nil, fmt.Errorf("%s: more than %d values after expanding aliases", path, maxValues)
	}
	if len(doc.problems) == 0 {
		return &p.policy, nil
	}
	slices.SortStableFunc(doc.problems, func(a, b *textfile.SyntaxError) int { return a.Line - b.Line })
	var errs []error
	for _, problem := range doc.problems[:min(len(doc.problems), maxProblems)] {
		errs = append(errs, textfile.WithPath(path, problem))
	}
	if more := len(doc.problems) - maxProblems; more > 0 {
		errs = append(errs, fmt.Errorf("%s: and %d more", path, more))
	}
	return nil, errors.Join(errs...)
}

// decode returns the root of the file's only document. It replaces the errors of the
// YAML library, which can quote the input.
func decode(data []byte) (root *yaml.Node, err error) {
	if data, err = textfile.Decode(data); err != nil {
		return nil, err
	}
	data = jsonToYAML(data)
	for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, errors.New(`the file is empty (a policy without limits is "version: 1")`)
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			const reason = `invalid YAML or JSON (check indentation, brackets and quotes, quote "*", replace tabs and no-break spaces, and save as UTF-8)`
			return nil, &textfile.SyntaxError{Line: syntaxErrorLine(data), Reason: reason}
		case doc.Content[0].Tag == "!!null":
		case root != nil:
			return nil, &textfile.SyntaxError{Line: doc.Line, Reason: "only one YAML document is allowed"}
		default:
			root = doc.Content[0]
		}
	}
}

// syntaxErrorLine returns the first line after which data fails as it does in full.
// The YAML library reports the start of the enclosing block, which can be far away.
func syntaxErrorLine(data []byte) int {
	firstError := func(data []byte) string {
		for decoder := yaml.NewDecoder(bytes.NewReader(data)); ; {
			if err := decoder.Decode(new(yaml.Node)); err != nil {
				return err.Error()
			}
		}
	}
	var lineEnds []int
	end := 0
	for line := range bytes.Lines(data) {
		end += len(line)
		lineEnds = append(lineEnds, end)
	}
	want := firstError(data)
	return 1 + sort.Search(len(lineEnds), func(i int) bool { return firstError(data[:lineEnds[i]]) == want })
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

type parser struct {
	policy Policy
	check  QuotaChecker
	lines  map[any]int // where each entity, pool name and topic pattern is defined
}

func (p *parser) file(n node) {
	hasVersion := false
	n.mapping(fields{
		"$schema": func(v node) { v.text() },
		"version": func(v node) {
			if hasVersion = true; v.Value != "1" {
				v.fail("this kaasd supports only version 1")
			}
		},
		"quotas": func(v node) { v.list(p.quota) },
		"broker": func(v node) { requireRate(v, &p.policy.Broker, fields{}) },
		"pools":  func(v node) { v.list(p.pool) },
		"topics": func(v node) { v.list(p.topic) },
		"exempt": func(v node) { requireSelector(v, &p.policy.Exempt, fields{}) },
	})
	if !hasVersion && n.Kind == yaml.MappingNode {
		n.fail(`version: missing (add "version: 1")`)
	}
}

func (p *parser) requireUnique(n node, id any) {
	if line, exists := p.lines[id]; exists {
		n.fail("already defined on line %d", line)
		return
	}
	p.lines[id] = n.Line
}

func (p *parser) pool(n node) {
	pool := Pool{Weight: 1}
	known := fields{
		"name": func(v node) {
			if pool.Name, _ = v.text(); len(pool.Name) > MaxName {
				v.fail("longer than %d bytes", MaxName)
			}
			p.requireUnique(v, pool.Name)
		},
		"weight": func(v node) {
			if pool.Weight = v.number(""); pool.Weight < minWeight || pool.Weight > maxWeight {
				v.fail("must be between %g and %.0f", minWeight, maxWeight)
			}
		},
		"max_connections": func(v node) {
			count := v.number("")
			if count != math.Trunc(count) || count > math.MaxInt32 {
				v.fail("must be a whole number up to %d", math.MaxInt32)
			}
			pool.MaxConnections = int(count)
		},
	}
	maps.Copy(known, budgetFields(&pool.Budget))
	if requireSelector(n, &pool.Selector, known) && pool.Name == "" {
		n.fail("name is required")
	}
	p.policy.Pools = append(p.policy.Pools, pool)
}

// maxTopicLength is not part of topicPattern, where compiling it would slow down startup.
const maxTopicLength = 249

var topicPattern = regexp.MustCompile(`^[a-zA-Z0-9._-]*\*?$`)

func (p *parser) topic(n node) {
	var topic Topic
	name := func(v node) {
		text, _ := v.text()
		if !topicPattern.MatchString(text) || len(strings.TrimSuffix(text, "*")) > maxTopicLength {
			v.fail(`expected a topic name (letters, digits, ".", "_" and "-") with an optional trailing "*"`)
		}
		topic.Name = Pattern(text)
		p.requireUnique(v, topic.Name)
	}
	if requireRate(n, &topic.Budget, fields{"name": name}) && topic.Name == "" {
		n.fail("name is required")
	}
	p.policy.Topics = append(p.policy.Topics, topic)
}

func budgetFields(b *Budget) fields {
	return fields{
		"produce": func(v node) { b.Produce = v.byteRate() },
		"fetch":   func(v node) { b.Fetch = v.byteRate() },
		"mode": func(v node) {
			if b.Observe = v.Value == ModeObserve; !b.Observe && v.Value != ModeEnforce {
				v.fail("expected %s or %s", ModeEnforce, ModeObserve)
			}
		},
	}
}

// requireRate is node.mapping for a budget and further known keys.
func requireRate(n node, b *Budget, known fields) bool {
	maps.Copy(known, budgetFields(b))
	ok := n.mapping(known)
	if ok && b.Produce == 0 && b.Fetch == 0 {
		n.fail("produce or fetch is required")
	}
	return ok
}

// requireSelector is node.mapping for a selector and further known keys.
func requireSelector(n node, s *Selector, known fields) bool {
	known["users"] = func(v node) { s.Users = patterns(v, math.MaxInt16) }
	known["client_ids"] = func(v node) { s.ClientIDs = patterns(v, MaxName) }
	ok := n.mapping(known)
	if ok && len(s.Users)+len(s.ClientIDs) == 0 {
		n.fail(`users or client_ids is required (users: ["*"] matches all clients)`)
	}
	return ok
}

func patterns(n node, maxLength int) (all []Pattern) {
	n.list(func(v node) {
		text, _ := v.text()
		switch prefix, _ := Pattern(text).Prefix(); {
		case strings.Contains(prefix, "*"):
			v.fail(`"*" is allowed only at the end`)
		case len(text) > maxLength:
			v.fail("longer than %d bytes (use a prefix)", maxLength)
		}
		all = append(all, Pattern(text))
	})
	if len(all) == 0 && n.Kind == yaml.SequenceNode {
		n.fail("the list is empty (add a name or remove the key)")
	}
	return all
}
