// Package output formats the tables, JSON and numbers that commands print.
//
// User names and client IDs are chosen by clients and may contain terminal
// control sequences or bidirectional overrides. Table and JSON escape them; all
// other output must pass such names through Printable.
package output

import (
	"encoding/json"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"kaasd/internal/kafka"
)

// Printable returns a name or a message with Go escapes for control and bidirectional characters,
// invalid UTF-8, and the invisible characters that make two names look alike. All else stays as it
// is, including backslashes and the joiners that emoji and some scripts need.
func Printable(text string) string {
	return escape(text, func(r rune) bool {
		invisible := r > unicode.MaxASCII && unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp) && !unicode.Is(unicode.Join_Control, r)
		return invisible || isControl(r)
	})
}

// PrintableData is like Printable for the content of a record. It also keeps tabs and invisible characters.
func PrintableData(text string) string {
	return escape(text, func(r rune) bool { return r != '\t' && isControl(r) })
}

func isControl(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, r)
}

func escape(text string, needed func(rune) bool) string {
	var out strings.Builder
	copied := 0
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		invalid := r == utf8.RuneError && size == 1
		if invalid || needed(r) {
			quoted := strconv.QuoteToASCII(text[i : i+size])
			out.WriteString(text[copied:i])
			out.WriteString(quoted[1 : len(quoted)-1])
			copied = i + size
		}
		i += size
	}
	if copied == 0 {
		return text
	}
	return out.String() + text[copied:]
}

// JSON writes v as one line of JSON with all non-printing characters escaped.
func JSON(w io.Writer, v any) error {
	enc := json.NewEncoder(kafka.EscapeJSON(w))
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}
