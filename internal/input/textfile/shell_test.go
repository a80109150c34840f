package textfile

import "testing"

func TestShellQuote(t *testing.T) {
	for text, want := range map[string]string{
		"alice": "alice", "": "''", "CN=Ann Lee": "'CN=Ann Lee'", "{a,b}": "'{a,b}'", "it's": `'it'\''s'`,
		"a\tb": `$'a\011b'`, "a\u00a0'": `$'a\302\240\047'`,
	} {
		if got := ShellQuote(text); got != want {
			t.Errorf("ShellQuote(%q) = %s, want %s", text, got, want)
		}
	}
}
