// Package quotafile reads and writes lists of quotas. It reads the output of:
//
//	kaasd quota export
//	rpk cluster quotas describe --format json|yaml
//	kcl quota describe --format json
//	kafka-configs.sh --describe
//
// The output of kafka-configs.sh can include SCRAM keys, and the file may be the
// wrong one altogether, so errors quote only entities and quota keys.
package quotafile

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
)

// MaxSize is the size limit for a quota file, in bytes.
const MaxSize = 64 << 20

// ErrNoList reports an empty document, {}. rpk prints it for a cluster without
// quotas, but nothing identifies it as a quota file.
var ErrNoList = errors.New(`the document has no "quotas" list`)

var errFormat = errors.New("unrecognized format (expected the output of kaasd quota export, kafka-configs.sh --describe, rpk or kcl)")

// Entry is one limit of one entity.
type Entry struct {
	Source string // file:line, or the address of a cluster
	Entity clientquota.Entity
	Key    string
	Value  float64
}

var (
	yamlMarker = regexp.MustCompile(`(?m)^(---|( *quotas|["']quotas["']) *:)`)
	// pastedSeparator matches a name that has swallowed the next component because
	// copying from a web page replaced the space between them.
	pastedSeparator = regexp.MustCompile(`,\xa0(user=|client-id[= \xa0])|', client-id\xa0'`)
)

// Parse detects the format of text, which textfile has decoded, and returns its
// entries. Errors start with name and have the code exit.Input.
func Parse(name string, text []byte) ([]Entry, error) {
	p := &parser{name: name}
	switch trimmed := bytes.TrimSpace(text); {
	case len(trimmed) == 0:
		p.fail(0, errors.New("input is empty"))
	case !utf8.Valid(text):
		line := 1 + slices.IndexFunc(bytes.Split(text, []byte("\n")), func(b []byte) bool { return !utf8.Valid(b) })
		p.fail(line, errors.New("invalid UTF-8 (save the file as UTF-8)"))
	case trimmed[0] == '{':
		p.parseJSON(text)
	case yamlMarker.Match(text):
		p.parseYAML(text)
	case bytes.Contains(text, []byte(`"quotas":`)):
		p.fail(1, errors.New("unexpected text before the JSON object"))
	default:
		p.parseKafkaConfigs(string(text))
	}
	if len(p.errs) == 0 {
		return p.entries, nil
	}
	if err := textfile.Mismatch(text, "a list of quotas", textfile.Quotas); err != nil {
		return nil, exit.Errorf(exit.Input, "%s: %w", name, err)
	}
	return nil, exit.Join(exit.Input, p.errs)
}

// parser collects the entries and errors of one file.
type parser struct {
	name    string
	entries []Entry
	errs    []error
}

// position formats a line number. Line 0 refers to the whole file.
func (p *parser) position(line int) string {
	if line == 0 {
		return p.name
	}
	return fmt.Sprintf("%s:%d", p.name, line)
}

func (p *parser) fail(line int, err error) {
	if !p.full() {
		p.errs = append(p.errs, fmt.Errorf("%s: %w", p.position(line), err))
	}
}

// full reports whether the file has so many errors that reading on is pointless.
func (p *parser) full() bool { return len(p.errs) >= 1000 }

// rawQuota is an entity with its limits before validation.
type rawQuota struct {
	entity clientquota.Entity
	limits []rawLimit
}

type rawLimit struct{ key, value string }

// add validates q and records its entries.
func (p *parser) add(line int, q rawQuota) {
	if err := validateEntity(q.entity); err != nil {
		p.fail(line, err)
		return
	}
	for _, l := range q.limits {
		switch v, err := strconv.ParseFloat(strings.TrimSpace(l.value), 64); {
		case l.value == "":
			p.fail(line, fmt.Errorf("%s: %s has no value", q.entity, l.key))
		case err != nil || v <= 0 || math.IsNaN(v) || math.IsInf(v, 0):
			p.fail(line, fmt.Errorf("%s: %s must be a positive number", q.entity, l.key))
		default:
			p.entries = append(p.entries, Entry{p.position(line), q.entity, l.key, v})
		}
	}
}

func validateEntity(entity clientquota.Entity) error {
	if len(entity) == 0 {
		return errors.New("missing entity")
	}
	seen := map[string]bool{}
	for _, c := range entity {
		switch {
		case c.Type == "":
			return errors.New("empty entity type")
		case seen[c.Type]:
			return fmt.Errorf("duplicate entity type %s", c.Type)
		case c.Name != nil && *c.Name == "":
			return fmt.Errorf("empty %s name", c.Type)
		case c.Name != nil && pastedSeparator.MatchString(*c.Name):
			return errors.New("the entity contains a no-break space (replace it with a space)")
		}
		seen[c.Type] = true
	}
	return nil
}
