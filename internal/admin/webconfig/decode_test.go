package webconfig

import (
	"strings"
	"testing"
)

// Errors must name the file and must not mention Go types.
func FuzzDecode(f *testing.F) {
	for _, text := range []string{"", "~", "basic_auth_users: {a: b}", "basic_auth_users: [hunter2]", "tls_server_config: &x {cert: *x}",
		"&x {tls_server_config: *x}", "http_server_config: {http2: 1, headers: {<<: {a: b}}}", "? [a]\n: b", "--- a\n---\nb", "a: *b"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := decode("web.yml", []byte(text))
		if err == nil && c == nil || err != nil && !strings.HasPrefix(err.Error(), "web.yml:") {
			t.Errorf("got %v, %v", c, err)
		}
		for _, words := range []string{"unmarshal", "web.", "config."} {
			if err != nil && strings.Contains(strings.TrimPrefix(err.Error(), "web.yml"), words) && !strings.Contains(text, words) {
				t.Errorf("error mentions Go internals: %v", err)
			}
		}
	})
}
