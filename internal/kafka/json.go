package kafka

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// FitJSON returns the JSON of shortened(n), and halves n until that fits into a Kafka string.
// shortened(0) must fit, and its type must be one that json.Marshal always accepts.
func FitJSON[T any](n int, shortened func(n int) T) string {
	for ; ; n /= 2 {
		text, _ := json.Marshal(shortened(n))
		if len(text) < math.MaxInt16 || n == 0 {
			return string(text)
		}
	}
}

// EscapeJSON returns a writer that escapes the non-printing characters that JSON
// allows in strings, such as DEL, C1 controls and bidirectional overrides. The
// decoded value is unchanged. A character must not be split across writes.
func EscapeJSON(w io.Writer) io.Writer { return jsonEscaper{w} }

type jsonEscaper struct{ w io.Writer }

func (e jsonEscaper) Write(b []byte) (int, error) {
	// Most JSON is ASCII, and a scan of its bytes is several times as fast as one of its characters.
	first := slices.IndexFunc(b, func(c byte) bool { return c >= 0x7f })
	if first < 0 || !bytes.ContainsFunc(b[first:], needsJSONEscape) {
		return e.w.Write(b)
	}
	var out []byte
	for _, r := range string(b) {
		if !needsJSONEscape(r) {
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

// needsJSONEscape excludes C0 controls. Encoders escape those in strings, so any that
// remain are the encoder's own line breaks and colors.
func needsJSONEscape(r rune) bool { return r >= 0x7f && !unicode.IsPrint(r) }
