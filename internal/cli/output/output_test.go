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
