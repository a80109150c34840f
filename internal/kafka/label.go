package kafka

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxLabel is the maximum length of a metric label value, in bytes.
const MaxLabel = 128

// OtherLabel is the label value of the series that sums everything beyond a
// cardinality limit. Label never returns it.
const OtherLabel = "_other"

// TruncateName makes a client-supplied name valid UTF-8 and limits it to
// MaxLabel bytes. A truncated name ends in "~".
func TruncateName(name string) string {
	return truncate(strings.ToValidUTF8(name, "\uFFFD"), "~")
}

func truncate(name, suffix string) string {
	if len(name) <= MaxLabel {
		return name
	}
	end := MaxLabel - len(suffix)
	for !utf8.RuneStart(name[end]) {
		end--
	}
	return name[:end] + suffix
}

// Label converts a client-supplied name to a metric label value. It applies
// TruncateName and writes these as \uXXXX:
//
//   - control and bidirectional formatting characters, except the line feed,
//     which the exposition format escapes itself
//   - the underscore of a name equal to OtherLabel
//   - a backslash that would otherwise read as such an escape
//
// Two names get the same label only if TruncateName makes them equal.
func Label(name string) string {
	name = TruncateName(name)
	if name == OtherLabel {
		return `\u005f` + name[1:]
	}
	if !strings.ContainsFunc(name, needsEscape) && !strings.Contains(name, `\u`) {
		return name
	}
	var label strings.Builder
	for i, r := range name {
		if needsEscape(r) || startsWithEscape(name[i:]) {
			fmt.Fprintf(&label, `\u%04x`, r)
		} else {
			label.WriteRune(r)
		}
	}
	// If the escapes make the label too long, a hash replaces its end. The
	// escaped tilde occurs in no other label.
	hash := sha256.Sum256([]byte(name))
	return truncate(label.String(), fmt.Sprintf(`\u007e%x~`, hash[:8]))
}

func startsWithEscape(s string) bool {
	return len(s) >= 6 && s[:2] == `\u` && strings.Trim(s[2:6], "0123456789abcdef") == ""
}

// needsEscape reports whether r can control a terminal or reorder displayed
// text. All such characters are below U+10000.
func needsEscape(r rune) bool {
	if r <= unicode.MaxLatin1 {
		return r != '\n' && unicode.IsControl(r)
	}
	return unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
