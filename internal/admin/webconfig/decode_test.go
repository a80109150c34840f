package webconfig

import (
	"regexp"
	"strings"
	"testing"
)

// goInternals matches the YAML library's verb and qualified type names, but not the dots
// that shorten a key.
var goInternals = regexp.MustCompile(`unmarshal|(web|config)\.[A-Za-z]`)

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
		if err == nil {
			return
		}
		for _, words := range goInternals.FindAllString(strings.TrimPrefix(err.Error(), "web.yml"), -1) {
			if !strings.Contains(text, words) {
				t.Errorf("error mentions Go internals: %v", err)
			}
		}
	})
}
