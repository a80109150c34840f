package textfile

import (
	"regexp"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

var (
	// bitUnit matches a unit such as Mb or kib, whose "b" usually stands for bits.
	bitUnit = regexp.MustCompile(`([KMGT]i?|ki)b(/s)?$`)
	// groupedDigits matches a number whose dot may separate thousands.
	groupedDigits = regexp.MustCompile(`^[1-9][0-9]{0,2}\.[0-9]{3}([^0-9]|$)`)
	// nameAttribute matches the start of one part of a distinguished name.
	nameAttribute = regexp.MustCompile(`^(?i:CN|OU|O|L|ST|C|DC|UID|STREET|EMAILADDRESS)=`)
)

// Warnf reports a value that is valid, but probably a mistake.
type Warnf func(format string, args ...any)

// CheckNumber warns if a number, rate or size may not mean what was typed.
func CheckNumber(n *yaml.Node, warn Warnf) {
	if bitUnit.MatchString(n.Value) {
		warn("%q is read as bytes, not bits (write B for bytes; divide bits by 8)", n.Value)
	}
	if groupedDigits.MatchString(n.Value) {
		warn("the dot in %q is read as a decimal point (for thousands, write %s)", n.Value, strings.Replace(n.Value, ".", "", 1))
	}
}

// CheckName warns about characters that were probably not meant to be part of a name.
func CheckName(n *yaml.Node, warn Warnf) {
	const quotes = "\u2018\u2019\u201a\u201c\u201d\u201e\u00ab\u00bb"
	invisible := func(r rune) bool { return !unicode.IsPrint(r) }
	unquoted := n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) == 0
	switch name := n.Value; {
	case JoinsItems(n):
		warn("%q %s", name, JoinedItemsHint)
	case strings.Trim(name, quotes) != name:
		warn(`the typographic quotes are part of the name %+q (use " instead)`, name)
	case strings.ContainsFunc(name, invisible) || strings.TrimSpace(name) != name:
		warn("the name %+q includes a space or an invisible character (type it again)", name)
	case unquoted && strings.ContainsAny(name, ",;") && !nameAttribute.MatchString(name):
		warn("%q is one name (write each name as its own entry, or quote it)", name)
	}
}

// CheckQuotedName is CheckName for a string of a JSON file.
func CheckQuotedName(name string, warn Warnf) {
	CheckName(&yaml.Node{Style: yaml.DoubleQuotedStyle, Value: name}, warn)
}

// CheckSplitName warns if the commas of an unquoted distinguished name have split it into
// several entries of a list.
func CheckSplitName(n *yaml.Node, warn Warnf) {
	var parts []string
	for _, item := range n.Content {
		if item.Style == 0 && nameAttribute.MatchString(item.Value) {
			parts = append(parts, item.Value)
		}
	}
	if n.Style&yaml.FlowStyle != 0 && len(parts) > 1 {
		warn("the commas make %d names (for one certificate name, write %q)", len(parts), strings.Join(parts, ","))
	}
}
