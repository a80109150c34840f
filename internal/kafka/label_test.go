package kafka

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestLabel(t *testing.T) {
	long := strings.Repeat("x", 200)
	for name, want := range map[string]string{
		"":                            "",
		`CN=a\,b,O=x`:                 `CN=a\,b,O=x`,
		`DOMAIN\user1`:                `DOMAIN\user1`,
		"two\nlines":                  "two\nlines",
		"\xff\xfea":                   "\uFFFDa",
		"_other":                      `\u005fother`,
		"_others":                     "_others",
		"\x1b[31mred":                 `\u001b[31mred`,
		`\u001b[31mred`:               `\u005cu001b[31mred`,
		"\x00\x7f\u009b\u202e\u2066":  `\u0000\u007f\u009b\u202e\u2066`,
		long:                          long[:127] + "~",
		long[:128]:                    long[:128],
		strings.Repeat("\u00fc", 100): strings.Repeat("\u00fc", 63) + "~",
		long[:126] + "\u20acrest":     long[:126] + "~",
	} {
		if got := Label(name); got != want {
			t.Errorf("Label(%q) = %q, want %q", name, got, want)
		}
	}
}

func FuzzLabel(f *testing.F) {
	f.Add("_other", `\u005fother`)
	f.Add("\\\x1b", `\\u001b`)
	f.Add(strings.Repeat("\x00", 100)+"a", strings.Repeat("\x00", 100)+"b")
	f.Fuzz(func(t *testing.T, name, other string) {
		label := Label(name)
		if len(label) > MaxLabel || !utf8.ValidString(label) || label == OtherLabel || strings.ContainsFunc(label, needsEscape) {
			t.Errorf("Label(%q) = %q, which is not a safe label", name, label)
		}
		for _, other := range []string{other, label} {
			if TruncateName(name) != TruncateName(other) && label == Label(other) {
				t.Errorf("%q and %q share the label %q", name, other, label)
			}
		}
	})
}

func FuzzEscapeJSON(f *testing.F) {
	f.Add("plain \u00fc")
	f.Add("\x1b\x7f\\\u009b\u202e end")
	f.Fuzz(func(t *testing.T, name string) {
		name = strings.ToValidUTF8(name, "?")
		var out strings.Builder
		if err := json.NewEncoder(EscapeJSON(&out)).Encode(name); err != nil {
			t.Fatal(err)
		}
		escaped := []byte(out.String())
		var got string
		if err := json.Unmarshal(escaped, &got); err != nil || got != name || strings.ContainsFunc(string(escaped), needsEscape) {
			t.Errorf("%q is encoded as %q and decodes to %q, %v", name, escaped, got, err)
		}
	})
}
