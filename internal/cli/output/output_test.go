package output

import (
	"strings"
	"testing"
)

func TestPrintable(t *testing.T) {
	for text, want := range map[string]string{
		"\u00e4 b": "\u00e4 b", `say "x"`: `say "x"`, "a\x1b[2J\"b": `a\x1b[2J"b`, "\xff": `\xff`, "a\nb": `a\nb`, "\u202e\u009b": `\u202e\u009b`,
	} {
		if got := Printable(text); got != want {
			t.Errorf("Printable(%q) = %s, want %s", text, got, want)
		}
	}
}

func TestEscapingOneCharacterChangesNoOther(t *testing.T) {
	// A no-break space, an emoji with a joiner, a recent emoji, U+FFFD and a character for private use.
	const text = `{"t":"\"a\"\n\\` + "5\u00a0kg \U0001f469\u200d\U0001f4bb \U0001fae9 \ufffd \ue000"
	for name, escape := range map[string]func(string) string{"Printable": Printable, "PrintableData": PrintableData} {
		for suffix, want := range map[string]string{"": "", "\x1b": `\x1b`, "\xc2": `\xc2`, "\u0085": `\u0085`, "\u2066": `\u2066`} {
			if got := escape(text + suffix + text); got != text+want+text {
				t.Errorf("%s with %q: got %s, want %s", name, suffix, got, text+want+text)
			}
		}
	}
}

func TestOnlyNamesShowInvisibleCharacters(t *testing.T) {
	const text = "a\t\u200b\u00ad\ufeff\u2028"
	if got, want := Printable(text), `a\t\u200b\u00ad\ufeff\u2028`; got != want {
		t.Errorf("Printable: got %s, want %s", got, want)
	}
	if got := PrintableData(text); got != text {
		t.Errorf("PrintableData: got %q, want %q", got, text)
	}
}

func TestJSONEscapesNonPrintingCharacters(t *testing.T) {
	var got strings.Builder
	err := JSON(&got, "\x1b\x7f\u009b\u202e\U000e0041<\u00e4")
	if want := `"\u001b\u007f\u009b\u202e\udb40\udc41<` + "\u00e4\"\n"; err != nil || got.String() != want {
		t.Errorf("got %q, %v; want %q", got.String(), err, want)
	}
}

func TestTable(t *testing.T) {
	long := strings.Repeat("n", 400)
	for _, tt := range []struct {
		rows [][]string
		want string
	}{
		{[][]string{{"USER", "LIMIT"}, {"\u00e4nne", "1"}, {"\x1b", "2"}, {"a", ""}}, " USER  LIMIT\n \u00e4nne  1\n \\x1b  2\n a\n"},
		{[][]string{{"a", "1"}, {long, "2"}}, " a" + strings.Repeat(" ", maxColumnWidth+1) + "1\n " + long + "  2\n"},
	} {
		var got strings.Builder
		if Table(&got, " ", tt.rows); got.String() != tt.want {
			t.Errorf("got %q, want %q", got.String(), tt.want)
		}
	}
}
