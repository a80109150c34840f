package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/kafka"
)

func TestUserEditRejectsUnusableCredentials(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials.json")
	for _, tt := range []struct{ user, flag, stdin, want string }{
		{"al", "--password-stdin", "\ufeff\n", "password is empty"},
		{"al", "--password-stdin", "se\x00cret", "NUL byte"},
		{"al", "--password-stdin", "se\xffcret", "not valid UTF-8"},
		{"al", "--password-stdin", strings.Repeat("a", maxPasswordSize+1), "limit of 4096 bytes"},
		{"al", "--tls-cn=", "", "--tls-cn must not be empty"},
		{"al", "--service-account=", "", "--service-account must not be empty"},
		{"a\x00b", "--generate", "", "NUL byte"},
		{strings.Repeat("a", kafka.MaxName+1), "--generate", "", "4097 bytes"},
		{strings.Repeat(",", maxEscapedName/3+1), "--generate", "", "7683 bytes"},
	} {
		for _, verb := range []string{"add", "set"} {
			code, _, stderr := runWithInput(tt.stdin, nil, "user", verb, tt.user, tt.flag, "--file", file)
			if code != exit.Usage || !strings.Contains(stderr, tt.want) {
				t.Errorf("user %s: got exit %d, %q; want %q", verb, code, stderr, tt.want)
			}
		}
	}
}

func TestLongestUserNamesCanLogIn(t *testing.T) {
	for _, name := range []string{strings.Repeat("a", kafka.MaxName), strings.Repeat(",", maxEscapedName/3)} {
		file := filepath.Join(t.TempDir(), "credentials.json")
		_, password, _ := strings.Cut(mustRun(t, nil, "user", "add", name, "--generate", "--file", file), "password: ")
		b := brokertest.Start(t, func(c *broker.Config) { c.CredentialsFile = file })
		mustRun(t, nil, "quota", "describe", "--bootstrap-server", b.SASL, "--sasl-user", name, "--sasl-password-file", writeFile(t, password))
	}
}
