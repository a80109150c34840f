package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
)

func TestEverySettingExceptSecretsHasAFlag(t *testing.T) {
	for _, s := range config.Settings() {
		name := "--" + strings.ReplaceAll(s.Key, ".", "-")
		code, out, errs := run(nil, "config", "show", "-o", "json", name+"="+s.Default)
		if s.Secret {
			if code != exit.Usage {
				t.Errorf("%s: got exit code %d, want a usage error", name, code)
			}
		} else if want := fmt.Sprintf(`{"key":%q,"value":%q,"source":"flag %s"}`, s.Key, s.Default, name); !strings.Contains(out, want) {
			t.Errorf("%s: output lacks %s (exit code %d, stderr %q)", name, want, code, errs)
		}
	}
}

func TestConfigExitCodes(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"good.properties": "node.id=2\n", "bad.properties": "ssl.cipher.suites=A\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		env, args string
		want      int
	}{
		{"", "config validate good.properties", exit.OK},
		{"", "config show good.properties", exit.OK},
		{"", "start bad.properties", exit.Input},
		{"", "start --config bad.properties", exit.Input},
		{"KAASD_CONFIG=bad.properties", "config validate", exit.Input},
		{"", "config validate --config=", exit.Input},
		{"", "config validate good.properties --config bad.properties", exit.Usage},
		{"", "config validate --node-id=x", exit.Usage},
		{"KAFKA_CFG_SSL_CIPHER_SUITES=A", "config validate", exit.Usage},
		{"KAASD_XYZ=1", "config validate", exit.Usage},
	} {
		if got, _, errs := run(strings.Fields(tt.env), strings.Fields(tt.args)...); got != tt.want {
			t.Errorf("%s kaasd %s: got exit code %d, want %d: %s", tt.env, tt.args, got, tt.want, errs)
		}
	}
}
