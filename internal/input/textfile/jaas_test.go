package textfile

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseJAAS(t *testing.T) {
	type options = map[string]string
	for in, want := range map[string][]LoginModule{
		"": nil,
		`a.B required u="it's" p = 's=e;c "//t';`:   {{"", "a.B", options{"u": "it's", "p": `s=e;c "//t`}}},
		`B REQUIRED u=alice p=//x=`:                 {{"", "B", options{"u": "alice", "p": "//x="}}},
		`B required "user_a b"="\"\\\t\101\q"e="";`: {{"", "B", options{"user_a b": "\"\\\tAq", "e": ""}}},
		`B required \ u="a"\ p=b\c \ ;`:             {{"", "B", options{"u": "a", "p": `b\c`}}},
		`u="a"`:                                     {{"", "", options{"u": "a"}}},
		"// c\nS {\n A required /* x=1 */ y=2;\n B optional;\n};\nC{D required;};": {
			{"S", "A", options{"y": "2"}}, {"S", "B", options{}}, {"C", "D", options{}},
		},
	} {
		got, err := ParseJAAS(in)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%q: error %v, diff (-want +got):\n%s", in, err, diff)
		}
	}
}

func TestParseJAASErrors(t *testing.T) {
	for in, want := range map[string]string{
		"B required\np=\"secret;": "line 2: unterminated quoted string",
		`B required p=a secret;`:  `expected name="value"`,
		`B secret p=a;`:           "expected required",
		`="secret"`:               "expected an option name",
		`S { B required;`:         "missing '}'",
		`B required /* secret`:    "unterminated comment",
	} {
		if _, err := ParseJAAS(in); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", in, err, want)
		}
	}
}

func FuzzParseJAAS(f *testing.F) {
	for _, seed := range []string{`B required u="a\"b\101" p=c;`, "S { B required; }; /*", `=;"`} {
		f.Add(seed)
	}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	f.Fuzz(func(t *testing.T, text string) {
		if modules, err := ParseJAAS(text); err != nil && modules != nil {
			t.Errorf("got modules together with error %v", err)
		}
		got, err := ParseJAAS(`B required p="` + escape.Replace(text) + `";`)
		if err != nil || got[0].Options["p"] != text {
			t.Errorf("quoted value: got %v, %v; want %q", got, err, text)
		}
	})
}
