package cli

import (
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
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
		c.TenantsFile = cfg.TenantsFile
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
		for arg := range strings.FieldsSeq(flags) {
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

func contentOf(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestInitInTheImageListensOnAllInterfaces(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, []string{"KAASD_IMAGE=true"}, "init", dir)
	text := contentOf(t, dir+"/kaasd.yaml")
	if !strings.Contains(text, "SASL_PLAINTEXT://:9092") || !strings.Contains(text, `":9404"`) {
		t.Errorf("got %s, want both ports on all interfaces", text)
	}
}

func TestInitBesideAShippedConfiguration(t *testing.T) {
	t.Parallel()
	used := t.TempDir()
	brokertest.Start(t, func(c *broker.Config) { c.DataDir = used })
	for _, c := range []struct {
		data  string
		flags []string
		code  int
		want  string
	}{
		{t.TempDir(), nil, exit.OK, "not copied: num.partitions"},
		{t.TempDir(), nil, exit.OK, "systemctl restart kaasd"},
		{used, nil, exit.Failed, "holds a broker's data, so nothing was written"},
		{used, []string{"--data-dir", used}, exit.OK, "users and ACLs stay valid"},
		{used, []string{"--data-dir", used}, exit.OK, "client files from an earlier init are rejected"},
	} {
		dir := t.TempDir()
		shipped := contentOf(t, "../../deploy/package/kaasd.yaml") + "num.partitions: 3\n"
		shipped = strings.Replace(shipped, "/var/lib/kaasd", c.data, 1)
		if err := os.WriteFile(dir+"/kaasd.yaml", []byte(shipped), 0o644); err != nil {
			t.Fatal(err)
		}
		code, stdout, stderr := run(nil, append([]string{"init", dir}, c.flags...)...)
		if code != c.code || !strings.Contains(stdout+stderr, c.want) || contentOf(t, dir+"/kaasd.yaml") != shipped {
			t.Fatalf("%+v: got exit %d, or a changed kaasd.yaml: %s%s", c, code, stdout, stderr)
		}
		if code == exit.OK && !strings.Contains(contentOf(t, dir+"/shared.yaml"), "data.dir: "+c.data+"\n") {
			t.Errorf("%+v: shared.yaml has another data directory", c)
		}
	}
}

func TestInitGivesEachDeclaredTenantOneLogin(t *testing.T) {
	t.Parallel()
	b := sharedBroker{t: t, dir: t.TempDir()}
	initWith := func(tenants string, flags ...string) (int, string) {
		b.check(os.WriteFile(b.dir+"/tenants.yaml", []byte("version: 2\ntenants: ["+tenants+"]"), 0o600))
		args := []string{"init", b.dir, "--keep-existing", "--http-listen=", "--tenants-file", b.dir + "/tenants.yaml"}
		code, _, stderr := run(nil, append(args, flags...)...)
		return code, stderr
	}
	b.check(os.WriteFile(b.as("taken").login, []byte("mine"), 0o600))
	code, stderr := initWith("{name: shop}, {name: taken}")
	if entries, _ := os.ReadDir(b.dir); code != exit.Failed || len(entries) != 2 {
		t.Fatalf("with a client file in the way: got exit %d, %s and files %v", code, stderr, entries)
	}
	initWith("{name: shop}, {name: gone}")
	first := contentOf(t, b.as("shop").login)
	mustRun(t, nil, "user", "remove", "gone", "--yes", "--file", b.dir+"/credentials.json")
	const all = "{name: shop}, {name: gone}, {name: bank}"
	if code, stderr := initWith(all, "--listen", "localhost:1"); code != exit.Failed || !strings.Contains(stderr, "lacks") {
		t.Errorf("with another flag: got exit %d: %s", code, stderr)
	}
	if code, stderr := initWith(all); code != exit.OK || contentOf(t, b.as("shop").login) != first {
		t.Fatalf("second run: got exit %d, or a new password: %s", code, stderr)
	} else if !strings.Contains(stderr, "cannot ask the broker") {
		t.Errorf("second run: got %q, want a warning that the admins may have other passwords", stderr)
	}
	b.address = brokertest.Start(t, initialized(t, b.dir)).SASL
	for _, name := range []string{"shop", "bank"} {
		b.as(name).want("tenant describe", "tenant "+name)
	}
	b.as("gone").wantError("topic list", exit.Rejected, "authentication failed")
}

func TestInitKeepsAnAdminsPasswordFromTheAPI(t *testing.T) {
	t.Parallel()
	b := sharedBroker{t: t, dir: t.TempDir()}
	initWith := func(env []string, tenants string) string {
		b.check(os.WriteFile(b.dir+"/tenants.yaml", []byte("version: 2\ntenants: ["+tenants+"]"), 0o600))
		return mustRun(t, env, "init", b.dir, "--keep-existing", "--tenants-file", b.dir+"/tenants.yaml")
	}
	initWith(nil, "{name: shop}")
	running := brokertest.Start(t, initialized(t, b.dir), func(c *broker.Config) { c.HTTP.Lifecycle = true })
	b.address = running.SASL
	elsewhere := sharedBroker{t: t, dir: t.TempDir(), address: b.address}
	b.as("admin").want("user add ads --generate --client-properties "+elsewhere.as("ads").login, "added ads")

	out := initWith([]string{"KAASD_HTTP_LISTEN=" + running.HTTP}, "{name: shop}, {name: ads}, {name: bank}")
	if strings.Contains(out, "ads.properties") || !strings.Contains(out, "bank.properties") {
		t.Errorf("got %q, want a login only for bank", out)
	}
	mustRun(t, nil, "reload", "--http", "http://"+running.HTTP)
	elsewhere.as("ads").want("topic list", "")
}

func TestInitComparesFlagsWithTheValuesOfAnEditedFile(t *testing.T) {
	t.Parallel()
	const listener = "listeners: SASL_PLAINTEXT://:9092"
	const certificate = "\ntls.cert.file: /tls.pem"
	dir := t.TempDir()
	args := []string{"init", dir, "--keep-existing", "--listen", ":9092"}
	mustRun(t, nil, args...)
	written := contentOf(t, dir+"/kaasd.yaml")
	for _, c := range []struct{ old, edited, flags, want string }{
		{listener, `listeners: "SASL_PLAINTEXT://0.0.0.0:9092" # all`, "", ""},
		{listener, "listeners: SASL_SSL://:9094,SASL_PLAINTEXT://:9092" + certificate, "", ""},
		{listener, "listeners: IN://:9092\nlistener.security.protocol.map: IN:SASL_PLAINTEXT", "", ""},
		{listener, listener + "\nadvertised.listeners: 'SASL_PLAINTEXT://a:9092'", "--advertise a", ""},
		{listener, "listeners: SASL_PLAINTEXT://:09092", "--listen :09092", ""},
		{"/data\n", "/data/\n", "--data-dir " + dir + "/data", ""},
		{listener, listener + "\nadvertised.listeners: SASL_PLAINTEXT://a:9092", "--advertise b", "in advertised.listeners"},
		{listener, "listeners: PLAINTEXT://:9092", "", "in listeners"},
		{listener, "listeners: SASL_SSL://:9092" + certificate, "", "in listeners"},
		{"credentials.json", "other.json", "", "in credentials.file"},
		{"", "", "--http-listen=", "in http.listen"},
		{"", "", "--data-dir " + dir + "/other", "in data.dir"},
		{"", "", "--tenants-file ../../deploy/compose/teams/tenants.yaml", "in tenants.file"},
		{listener, strings.Repeat("#", 17<<20), "", "cannot read the existing configuration"},
	} {
		if err := os.WriteFile(dir+"/kaasd.yaml", []byte(strings.Replace(written, c.old, c.edited, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		want := exit.Failed
		if c.want == "" {
			want = exit.OK
		}
		code, _, stderr := run(nil, append(args, strings.Fields(c.flags)...)...)
		if code != want || !strings.Contains(stderr, c.want) {
			t.Errorf("%.80q %s: got exit %d: %s\nwant exit %d: %s", c.edited, c.flags, code, stderr, want, c.want)
		}
	}
}

func TestInitRejectsACertificateThatIsNotActive(t *testing.T) {
	t.Parallel()
	ca := certificatetest.NewAuthority(t, "ca")
	pair := ca.Issue(t, pkix.Name{CommonName: "kaasd"}, nil)
	cert, key := pair.Write(t, t.TempDir())
	otherCert, otherKey := pair.Write(t, t.TempDir())
	flags := []string{"--keep-existing", "--tls-ca", writeFile(t, string(ca.Cert)), "--tls-cert", cert, "--tls-key", key}
	plain, encrypted := t.TempDir(), t.TempDir()
	mustRun(t, nil, "init", plain)
	for range 2 {
		mustRun(t, nil, slices.Concat([]string{"init", encrypted}, flags)...)
	}
	for want, args := range map[string][]string{
		"in listeners":     {plain},
		"in tls.cert.file": {encrypted, "--tls-cert", otherCert},
		"in tls.key.file":  {encrypted, "--tls-key", otherKey},
	} {
		code, _, stderr := run(nil, slices.Concat([]string{"init"}, flags, args)...)
		if code != exit.Failed || !strings.Contains(stderr, want) {
			t.Errorf("got exit %d: %s\nwant a failure %s", code, stderr, want)
		}
	}
}
