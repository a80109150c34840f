package cli

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"kaasd/internal/config"
)

var rewrite = flag.Bool("rewrite", false, "update golden files")

// try runs the command with its own environment.
func try(env []string, args ...string) (code int, out, errs string) {
	var stdout, stderr bytes.Buffer
	a := &app{in: strings.NewReader(""), out: &stdout, err: &stderr, env: env}
	root := newRoot(a)
	root.SetArgs(args)
	code = a.report(root.Execute())
	return code, stdout.String(), stderr.String()
}

func TestEverySettingExceptSecretsHasAFlag(t *testing.T) {
	for _, s := range config.Settings() {
		name := "--" + strings.ReplaceAll(s.Key, ".", "-")
		code, out, errs := try(nil, "config", "show", "-o", "json", name+"="+s.Default)
		if s.Secret {
			if code != exitUsage {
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
		{"", "config validate good.properties", exitOK},
		{"", "config show good.properties", exitOK},
		{"", "start bad.properties", exitInput},
		{"", "start --config bad.properties", exitInput},
		{"KAASD_CONFIG=bad.properties", "config validate", exitInput},
		{"", "config validate --config=", exitInput},
		{"", "config validate good.properties --config bad.properties", exitUsage},
		{"", "config validate --node-id=x", exitUsage},
		{"KAFKA_CFG_SSL_CIPHER_SUITES=A", "config validate", exitUsage},
		{"KAASD_XYZ=1", "config validate", exitUsage},
	} {
		if got, _, errs := try(strings.Fields(tt.env), strings.Fields(tt.args)...); got != tt.want {
			t.Errorf("%s kaasd %s: got exit code %d, want %d: %s", tt.env, tt.args, got, tt.want, errs)
		}
	}
}
