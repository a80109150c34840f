// Package output formats the tables, JSON and numbers that commands print.
//
// User names and client IDs are chosen by clients and may contain terminal
// control sequences or bidirectional overrides. Table and JSON escape them; all
// other output must pass such names through Printable.
package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Printable replaces non-printing characters and invalid UTF-8 with Go escapes.
func Printable(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }) {
		return text
	}
	quoted := strconv.QuoteToGraphic(text)
	return strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
}

// JSON writes v as one line of JSON with all non-printing characters escaped.
func JSON(w io.Writer, v any) error {
	enc := json.NewEncoder(EscapeJSON(w))
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// EscapeJSON returns a writer that escapes the non-printing characters that JSON
// allows in strings, such as DEL, C1 controls and bidirectional overrides. The
// decoded value is unchanged. A character must not be split across writes.
func EscapeJSON(w io.Writer) io.Writer { return jsonEscaper{w} }

type jsonEscaper struct{ w io.Writer }

func (e jsonEscaper) Write(b []byte) (int, error) {
	if !bytes.ContainsFunc(b, needsEscape) {
		return e.w.Write(b)
	}
	var out []byte
	for _, r := range string(b) {
		if !needsEscape(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	if _, err := e.w.Write(out); err != nil {
		return 0, err
	}
	return len(b), nil
}

// needsEscape excludes C0 controls. Encoders escape those in strings, so any that
// remain are the encoder's own line breaks and colors.
func needsEscape(r rune) bool { return r >= 0x7f && !unicode.IsPrint(r) }

// ShellQuote quotes text for a POSIX shell if necessary.
func ShellQuote(text string) string {
	if strings.ContainsAny(text, " \t\n;&|<>()$`\\\"'*?[]#~") {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	return text
}
