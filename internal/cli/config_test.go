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

func TestConfigShowAddsUnitsToTheTableOnly(t *testing.T) {
	t.Parallel()
	show := []string{"config", "show", "--memory-limit", "2147483648", "--cluster-cache-bytes", "3GiB"}
	table := strings.Join(strings.Fields(mustRun(t, nil, show...)), " ")
	for _, want := range []string{
		"connections.max.idle.ms 600000 (10m) default",
		"log.retention.hours 168 (7d) default",
		"log.segment.bytes 1073741824 (1 GiB) default",
		"log.retention.bytes -1 (unlimited) default",
		"memory.limit 2147483648 (2 GiB) flag",
		"cluster.cache.bytes 3GiB flag",
		"connections.max.reauth.ms 0 default",
		"log.retention.ms - default",
		"group.max.size 2147483647 default",
	} {
		if !strings.Contains(table, want) {
			t.Errorf("got no row %q in %s", want, table)
		}
	}
	const want = `{"key":"connections.max.idle.ms","value":"600000","source":"default"}`
	if got := mustRun(t, nil, append(show, "-o", "json")...); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s in it", got, want)
	}
}
