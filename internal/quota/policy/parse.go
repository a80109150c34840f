package policy

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// MaxFileSize is the size limit of a policy file in bytes.
const MaxFileSize = 4 << 20

const (
	maxProblems = 50      // reading stops after one more
	maxValues   = 1 << 20 // keys and values, after expanding aliases
)

// QuotaChecker returns an error if the quota model rejects a base quota.
type QuotaChecker func(entity kafka.Entity, key string, value float64) error

// Parse parses a policy in YAML or JSON. The error has one line for each problem, in
// the form "path:line: key: reason".
func Parse(path string, data []byte, check QuotaChecker) (*Policy, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, textfile.WithPath(path, err)
	}
	root, err := textfile.ParseYAML(text, maxValues)
	if err != nil {
		return nil, textfile.WithPath(path, err)
	}
	if root == nil {
		return nil, fmt.Errorf(`%s: the file is empty (a policy without limits is "version: 1")`, path)
	}
	doc := &document{}
	p := parser{check: check, lines: map[any]int{}}
	p.file(node{Node: root, doc: doc})
	if len(doc.problems) == 0 {
		p.policy.Doubts = append(doc.doubts, p.policy.putEnforcedPoolsFirst()...)
		return &p.policy, nil
	}
	slices.SortStableFunc(doc.problems, func(a, b *textfile.SyntaxError) int { return a.Line - b.Line })
	var errs []error
	for _, problem := range doc.problems[:min(len(doc.problems), maxProblems)] {
		errs = append(errs, textfile.WithPath(path, problem))
	}
	if len(doc.problems) > maxProblems {
		errs = append(errs, fmt.Errorf("%s: and more", path))
	}
	return nil, errors.Join(errs...)
}

type parser struct {
	policy Policy
	check  QuotaChecker
	lines  map[any]int // where each entity, pool name and topic pattern is defined
}

// version is the only version of the file format.
const version = "1"

func (p *parser) file(n node) {
	hasVersion := false
	n.mapping(fields{
		"$schema": func(v node) { v.text() },
		"version": func(v node) {
			if hasVersion = true; v.Value != version {
				v.fail("this kaasd supports only version 1")
			}
		},
		"quotas": func(v node) { v.list(p.quota) },
		"broker": p.broker,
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

func (p *parser) broker(n node) {
	hasFairBudgets := false
	known := budgetFields(&p.policy.Broker)
	known["fair_budgets"] = func(v node) {
		hasFairBudgets = true
		p.policy.UnfairBudgets = !v.boolean()
	}
	if n.mapping(known) && !hasFairBudgets && p.policy.Broker.Produce == 0 && p.policy.Broker.Fetch == 0 {
		n.fail("produce or fetch is required")
	}
}

func (p *parser) pool(n node) {
	pool := Pool{Limits: tenant.DefaultLimits()}
	known := fields{
		"name": func(v node) {
			if pool.Name, _ = v.text(); len(pool.Name) > MaxName {
				v.fail("longer than %d bytes", MaxName)
			}
			textfile.CheckName(v.Node, v.warn)
			p.requireUnique(v, pool.Name)
		},
		"topics": func(v node) {
			v.nonEmptyList(func(item node) { pool.Topics = append(pool.Topics, topicName(item)) })
		},
	}
	for _, key := range tenant.LimitKeys {
		known[key.Name] = func(v node) {
			if key.IsNumber {
				textfile.CheckNumber(v.Node, v.warn)
			}
			if err := key.Set(&pool.Limits, v.Value); err != nil {
				v.fail("%v", err)
			}
		}
	}
	if requireSelector(n, &pool.Selector, known) && pool.Name == "" {
		n.fail("name is required")
	}
	if pool.Max[tenant.Storage] > 0 && len(pool.Topics) == 0 {
		n.warn("max_storage counts only the topics that the pool's clients create (add topics to include those of an administrator)")
	}
	p.policy.Pools = append(p.policy.Pools, pool)
}

// maxTopicLength is not part of topicPattern, where compiling it would slow down startup.
const maxTopicLength = 249

var topicPattern = regexp.MustCompile(`^[a-zA-Z0-9._-]*\*?$`)

func topicName(n node) Pattern {
	text, _ := n.text()
	if !topicPattern.MatchString(text) || len(strings.TrimSuffix(text, "*")) > maxTopicLength {
		n.fail(`expected a topic name (letters, digits, ".", "_" and "-") with an optional trailing "*"`)
	}
	return Pattern(text)
}

func (p *parser) topic(n node) {
	var topic Topic
	name := func(v node) {
		topic.Name = topicName(v)
		p.requireUnique(v, topic.Name)
	}
	burst := func(v node) { topic.Burst = v.burst() }
	if requireRate(n, &topic.Rates, fields{"name": name, "burst": burst}) && topic.Name == "" {
		n.fail("name is required")
	}
	p.policy.Topics = append(p.policy.Topics, topic)
}

func budgetFields(b *tenant.Rates) fields {
	return fields{
		"produce": func(v node) { b.Produce = v.byteRate() },
		"fetch":   func(v node) { b.Fetch = v.byteRate() },
		"mode":    func(v node) { b.Observe = v.observes() },
	}
}

// requireRate is node.mapping for a budget and further known keys.
func requireRate(n node, b *tenant.Rates, known fields) bool {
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
	textfile.CheckSplitName(n.Node, n.warn)
	n.nonEmptyList(func(v node) {
		text, _ := v.text()
		textfile.CheckName(v.Node, v.warn)
		switch prefix, _ := Pattern(text).Prefix(); {
		case strings.Contains(prefix, "*"):
			v.fail(`"*" is allowed only at the end`)
		case len(text) > maxLength:
			v.fail("longer than %d bytes (use a prefix)", maxLength)
		}
		all = append(all, Pattern(text))
	})
	return all
}
