package cli

import (
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/certificate/certificatetest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
)

// initialized returns the option that runs a broker as kaasd init has configured it in dir,
// but on a free port and in memory.
func initialized(t *testing.T, dir string) func(*broker.Config) {
	t.Helper()
	cfg, err := config.Load(config.Sources{File: filepath.Join(dir, "kaasd.yaml")})
	if err != nil {
		t.Fatal(err)
	}
	return func(c *broker.Config) {
		listener := cfg.Listeners[0]
		listener.Address = "127.0.0.1:0"
		listener.Port = 0
		c.Listeners = append(c.Listeners[:0:0], listener)
		c.TLS = cfg.TLS
		c.Access = cfg.Access
		c.CredentialsFile = cfg.CredentialsFile
		c.Quota.Model = cfg.Quota.Model
	}
}

func TestInitWritesAWorkingBroker(t *testing.T) {
	t.Parallel()
	ca := certificatetest.NewAuthority(t, "ca")
	cert, key := ca.Issue(t, pkix.Name{CommonName: "kaasd"}, nil).Write(t, t.TempDir())
	for name, flags := range map[string][]string{
		"plain": nil,
		"tls":   {"--tls-cert", cert, "--tls-key", key, "--tls-ca", writeFile(t, string(ca.Cert))},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "new", `a: "b" #c`)
			out := mustRun(t, nil, append([]string{"init", dir}, flags...)...)
			code, _, warnings := run(nil, "config", "validate", filepath.Join(dir, "kaasd.yaml"))
			if code != exit.OK || warnings != "" {
				t.Errorf("config validate: exit %d: %s", code, warnings)
			}
			if !strings.Contains(out, "on localhost:9092") {
				t.Errorf("got %q, want a listener on loopback", out)
			}
			for _, file := range []string{"admin.properties", "credentials.json"} {
				if info, err := os.Stat(filepath.Join(dir, file)); err != nil || info.Mode().Perm() != 0o600 {
					t.Errorf("%s: got %v, %v, want mode 0600", file, info, err)
				}
			}
			b := brokertest.Start(t, initialized(t, dir))
			address := b.SASL
			if flags != nil {
				address = b.SASLSSL
			}
			env := []string{"KAASD_BOOTSTRAP_SERVER=" + address}
			for _, command := range []string{"acl add --user a --producer --topic t", "quota set --client-default produce=1MiB"} {
				mustRun(t, env, append(strings.Fields(command), "--command-config", filepath.Join(dir, "admin.properties"))...)
			}
		})
	}
}

func TestInitOverwritesNothing(t *testing.T) {
	for _, name := range []string{"kaasd.yaml", "credentials.json", "admin.properties", "data"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
		code, _, stderr := run(nil, "init", dir)
		if code != exit.Failed || !strings.Contains(stderr, name+" already exists") {
			t.Errorf("%s: got exit %d: %s", name, code, stderr)
		}
		entries, _ := os.ReadDir(dir)
		if text, _ := os.ReadFile(filepath.Join(dir, name)); len(entries) != 1 || string(text) != "mine" {
			t.Errorf("%s: got files %v and content %q", name, entries, text)
		}
	}
}

func TestInitRejectsBadInput(t *testing.T) {
	ca := certificatetest.NewAuthority(t, "ca")
	subject := pkix.Name{CommonName: "kaasd"}
	cert, key := ca.Issue(t, subject, nil).Write(t, t.TempDir())
	lastYear := time.Now().AddDate(-1, 0, 0)
	old, oldKey := ca.Issue(t, subject, nil, certificatetest.Valid(lastYear, lastYear.Add(time.Hour))).Write(t, t.TempDir())
	paths := strings.NewReplacer("OLDCERT", old, "OLDKEY", oldKey, "CERT", cert, "KEY", key, "CA", writeFile(t, string(ca.Cert)))
	for flags, want := range map[string]string{
		"--listen 9092":                       `--listen: "9092" is not host:port`,
		"--listen :9404":                      "both use port 9404",
		"--listen localhost:0":                "is not host:port",
		"--listen a,PLAINTEXT:1":              "is not host:port",
		"--http-listen 9404":                  `--http-listen: "9404" is not host:port`,
		"--advertise 0.0.0.0":                 "that clients can connect to",
		"--super-user ../a":                   "must have 1 to 64 letters",
		"--super-user a;User:b":               "must have 1 to 64 letters",
		"--super-user ANONYMOUS":              "must not be ANONYMOUS",
		"--tls-cert=":                         "--tls-cert must not be empty",
		"--tls-key KEY":                       "need --tls-cert",
		"--tls-cert CERT":                     "pass a separate key with --tls-key",
		"--tls-cert CERT --tls-key OLDKEY":    "does not match",
		"--tls-cert OLDCERT --tls-key OLDKEY": "expired",
		"--tls-cert CERT --tls-key KEY":       "pass the certificate of its CA with --tls-ca",
		"--tls-cert CERT --tls-key KEY --tls-ca CA --advertise kafka.example": "not kafka.example",
	} {
		dir := t.TempDir()
		args := []string{"init", dir}
		for _, arg := range strings.Fields(flags) {
			args = append(args, paths.Replace(arg))
		}
		code, _, stderr := run(nil, args...)
		entries, _ := os.ReadDir(dir)
		if code != exit.Usage && code != exit.Input || !strings.Contains(stderr, want) || len(entries) > 0 {
			t.Errorf("%s: got exit %d, files %v and %q, want %q", flags, code, entries, stderr, want)
		}
	}
}

func TestInitAdvertisesAndWarnsAboutAnExposedListener(t *testing.T) {
	dir := t.TempDir()
	code, _, stderr := run(nil, "init", dir, "--listen", ":9094", "--advertise", "kafka.example", "--super-user", "root")
	if code != exit.OK || !strings.Contains(stderr, "warning: traffic to :9094 is not encrypted") {
		t.Errorf("got exit %d: %s", code, stderr)
	}
	for file, want := range map[string]string{
		"kaasd.yaml":      "advertised.listeners: SASL_PLAINTEXT://kafka.example:9094\n",
		"root.properties": "bootstrap.servers=kafka.example:9094\n",
	} {
		if text, _ := os.ReadFile(filepath.Join(dir, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s: got %q, want %q", file, text, want)
		}
	}
}
