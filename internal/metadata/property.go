package metadata

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/kafka"
)

// Type is a config type, numbered as in DescribeConfigs (KIP-569).
type Type int8

// The config types in use.
const (
	Boolean  Type = 1
	String   Type = 2
	Int      Type = 3 // 32 bit
	Short    Type = 4 // 16 bit; only described
	Long     Type = 5 // 64 bit
	Double   Type = 6
	List     Type = 7 // comma-separated
	Class    Type = 8 // only described
	Password Type = 9 // DescribeConfigs hides the value
)

// Property defines a topic or broker config.
type Property struct {
	Name string
	Type Type
	// Default applies when the config is not set. With NoDefault, the value is null
	// instead.
	Default   string
	NoDefault bool
	// Dynamic is set for a broker property that can be altered at run time through the
	// Kafka API.
	Dynamic bool
	Doc     string // one sentence for DescribeConfigs

	min, max int64                    // numeric range; a max of 0 means the type's maximum
	oneOf    []string                 // valid values of a String or List; nil allows any
	check    func(value string) error // further validation of the normalized value; may be nil
	sources  []source                 // broker synonyms of a topic config, by precedence
}

// source is a broker property that provides the default of a topic config. Multiplying
// by scale converts it to the topic config's unit.
type source struct {
	property string
	scale    int64
}

// Parse validates a value and normalizes it: whitespace is trimmed, and numbers and
// booleans get one spelling. Errors have the code InvalidConfig.
func (p *Property) Parse(value string) (string, error) {
	v, err := p.parseType(strings.TrimSpace(value))
	if err != nil || p.check == nil {
		return v, err
	}
	if err := p.check(v); err != nil {
		return "", kafka.Errorf(kafka.InvalidConfig, "%s=%.64q: %w", p.Name, v, err)
	}
	return v, nil
}

func (p *Property) parseType(v string) (string, error) {
	switch p.Type {
	case Double:
		return p.parseDouble(v)
	case Boolean:
		return p.parseBoolean(v)
	case Int, Long:
		return p.parseNumber(v)
	case List:
		return p.parseList(v)
	}
	if err := p.checkItem(v); err != nil {
		return "", err
	}
	return v, nil
}

func (p *Property) parseBoolean(v string) (string, error) {
	v = strings.ToLower(v)
	if v != "true" && v != "false" {
		return "", kafka.Errorf(kafka.InvalidConfig, "%s=%q must be true or false", p.Name, v)
	}
	return v, nil
}

func (p *Property) parseNumber(v string) (string, error) {
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		return "", kafka.Errorf(kafka.InvalidConfig, "%s=%q must be a %d-bit integer", p.Name, v, p.bits())
	}
	lowest, highest := p.limits()
	if n < lowest || n > highest {
		return "", kafka.Errorf(kafka.InvalidConfig, "%s=%d must be between %d and %d", p.Name, n, lowest, highest)
	}
	return strconv.FormatInt(n, 10), nil
}

func (p *Property) parseDouble(v string) (string, error) {
	f, err := strconv.ParseFloat(v, 64)
	lowest, highest := float64(p.min), cmp.Or(float64(p.max), math.MaxFloat64)
	if err != nil || math.IsNaN(f) || f < lowest || f > highest {
		return "", kafka.Errorf(kafka.InvalidConfig, "%s=%q must be a number between %g and %g", p.Name, v, lowest, highest)
	}
	if f == math.MaxFloat64 {
		return maxDouble, nil
	}
	text := strconv.FormatFloat(f, 'f', -1, 64)
	if !strings.Contains(text, ".") {
		text += ".0" // as Kafka describes it
	}
	return text, nil
}

func (p *Property) bits() int {
	if p.Type == Int {
		return 32
	}
	return 64
}

func (p *Property) limits() (lowest, highest int64) {
	lowest, highest = p.min, p.max
	if highest == 0 {
		highest = math.MaxInt64
		if p.Type == Int {
			highest = math.MaxInt32
		}
	}
	return lowest, highest
}

// parseList parses a comma-separated list. An empty string is an empty list.
func (p *Property) parseList(v string) (string, error) {
	var items []string
	for item := range strings.SplitSeq(v, ",") {
		item = strings.TrimSpace(item)
		if item == "" && v == "" {
			break
		}
		if err := p.checkItem(item); err != nil {
			return "", err
		}
		items = append(items, item)
	}
	return strings.Join(items, ","), nil
}

func (p *Property) checkItem(item string) error {
	if p.oneOf != nil && !slices.Contains(p.oneOf, item) {
		return kafka.Errorf(kafka.InvalidConfig, "%s=%q must be one of: %s", p.Name, item, strings.Join(p.oneOf, ", "))
	}
	return nil
}

// ListWith appends the items of more that value lacks (APPEND in KIP-339).
func ListWith(value, more string) string {
	items := splitList(value)
	for _, item := range splitList(more) {
		if !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return strings.Join(items, ",")
}

// ListWithout removes the items of less from value (SUBTRACT in KIP-339).
func ListWithout(value, less string) string {
	removed := splitList(less)
	items := slices.DeleteFunc(splitList(value), func(item string) bool { return slices.Contains(removed, item) })
	return strings.Join(items, ",")
}

func splitList(value string) []string {
	var items []string
	for item := range strings.SplitSeq(value, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}
