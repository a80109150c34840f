package textfile

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
)

func TestParseProperties(t *testing.T) {
	for in, want := range map[string][]Property{
		"# comment\\\n! a=b\n\n a : b\nc d e \nf": {{"a", "b", 4}, {"c", "d e ", 5}, {"f", "", 6}},
		"a=one\\\n   #two\nb=c:\\\\\nc=end\\":     {{"a", "one#two", 1}, {"b", `c:\`, 3}, {"c", "end", 4}},
		`a\ b==\=\u0041\t\ud83d\ude00`:            {{"a b", "==A\t\U0001f600", 1}},
		"\ufeffa=1\ra=2\r\n":                      {{"a", "1", 1}, {"a", "2", 2}},
		"a=m\xfcde":                               {{"a", "m\u00fcde", 1}},
		"a=m\u00fcde":                             {{"a", "m\u00fcde", 1}},
	} {
		got, err := ParseProperties([]byte(in))
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%q: error %v, diff (-want +got):\n%s", in, err, diff)
		}
	}
}

func TestParsePropertiesRejectsBadEscape(t *testing.T) {
	for _, entry := range []string{`c=\u12x4`, `c=\u123`, `\u=c`} {
		_, err := ParseProperties([]byte("a=b\n" + entry))
		if err = WithPath("f", err); err == nil || !strings.HasPrefix(err.Error(), `f:2: \u must`) {
			t.Errorf("%q: got %v", entry, err)
		}
	}
}

func FuzzParseProperties(f *testing.F) {
	for _, seed := range []string{"a\\u0041 : b\\\n c\n", "# x\n!y\n\\", `k=\u12`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		properties, _ := ParseProperties(data)
		line := 0
		for _, p := range properties {
			if p.Line <= line || !utf8.ValidString(p.Key) || !utf8.ValidString(p.Value) {
				t.Errorf("got %#v after line %d", p, line)
			}
			line = p.Line
		}
	})
}
