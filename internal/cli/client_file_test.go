package cli

import (
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/handover"
)

const awkwardPassword = `it's a "$ecret" #1`

func startSharedWithTLS(t *testing.T) sharedBroker {
	dir := t.TempDir()
	ca := certificatetest.NewAuthority(t, "ca")
	cert, key := ca.Issue(t, pkix.Name{CommonName: "kaasd"}, nil).Write(t, t.TempDir())
	mustRun(t, nil, "init", dir, "--tls-cert", cert, "--tls-key", key, "--tls-ca", writeFile(t, string(ca.Cert)))
	b := brokertest.Start(t, initialized(t, dir))
	return sharedBroker{t: t, dir: dir, address: b.SASLSSL, login: filepath.Join(dir, "admin.properties")}
}

// withInput runs a command, and keeps stdout and stderr apart.
func (b sharedBroker) withInput(stdin, command string) (code int, stdout, stderr string) {
	args := strings.Fields(strings.ReplaceAll(command, "DIR/", b.dir+"/"))
	return runWithInput(stdin, nil, append(args, "--command-config", b.login, "--bootstrap-server", b.address)...)
}

func TestClientFilesLogInAndConvert(t *testing.T) {
	t.Parallel()
	b := startSharedWithTLS(t)
	logsIn := func(path, tenant string) {
		t.Helper()
		if out := mustRun(t, nil, "tenant", "list", "--command-config", path); !strings.Contains(out, tenant) {
			t.Errorf("%s: got %s, want the tenant %s", path, out, tenant)
		}
	}
	for format := range handover.Extensions {
		flags := " --client-format " + format + " --client-properties "
		code, stdout, stderr := b.withInput("", "tenant create "+format+flags+"-")
		if code != exit.OK || strings.Contains(stdout, "created") || !strings.Contains(stderr, "created tenant") {
			t.Fatalf("%s: got exit %d, stdout %q and stderr %q", format, code, stdout, stderr)
		}
		admin := b
		admin.login = writeFile(t, stdout)
		code, _, stderr = admin.withInput(awkwardPassword, "user add "+format+".app --password-stdin"+flags+"DIR/"+format)
		path := filepath.Join(b.dir, format)
		if info, err := os.Stat(path); code != exit.OK || err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("%s: got exit %d, %s, %v, %v, want a file with mode 0600", format, code, stderr, info, err)
		}
		for other := range handover.Extensions {
			mustRun(t, nil, "profile", "convert", path, "--client-format", other, "--client-properties", path+other)
			logsIn(path+other, format)
		}
	}
	b.wantWithout("user set env.app --generate --client-properties DIR/rotated", "password: ")
	logsIn(filepath.Join(b.dir, "rotated"), "env")
	b.wantError("tenant create env --client-properties /dev/stdout", exit.Failed, "no client file to print")
}

func TestNoPasswordIsSetWithoutItsClientFile(t *testing.T) {
	t.Parallel()
	b := startSharedWithTLS(t)
	b.check(os.WriteFile(b.dir+"/taken-ca.pem", []byte("mine"), 0o600))
	for _, c := range []struct{ password, flags, want string }{
		{"a", "DIR/admin.properties", "admin.properties already exists"},
		{"a", "DIR/taken.conf --client-format librdkafka", "taken-ca.pem already exists"},
		{"a", "DIR/no/new", "cannot write the client file"},
		{`a\b`, "DIR/new --client-format librdkafka", "sasl.password contains a backslash"},
		{"a\nb", "DIR/new --client-format env", "control character"},
		{"a", "DIR/new --client-format yaml", "is not java, librdkafka or env"},
		{"a", "DIR/new --client-address SSL://a:1", "is not SASL_SSL"},
		{"a", "DIR/new --client-address SASL_SSL://a:1,SASL_PLAINTEXT://b:1", "excludes"},
		{"a", "DIR/new --client-ca=", "must not be empty"},
		{"a", "- -o json", "both need stdout"},
	} {
		code, _, stderr := b.withInput(c.password, "user add ann --password-stdin --client-properties "+c.flags)
		if code == exit.OK || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: got exit %d and %q, want %q", c.flags, code, stderr, c.want)
		}
	}
	b.wantError("user add ../ann --generate --client-format env", exit.Usage, "cannot be the name of a file")
	b.wantWithout("user list", "ann")
	if entries, _ := os.ReadDir(b.dir); len(entries) != 4 {
		t.Errorf("got %v, want no new file", entries)
	}
}

func TestClientFileForAUserOfTheCredentialsFile(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	edit := func(command string) (int, string, string) {
		return run(nil, append(strings.Fields(command), "--file", b.dir+"/credentials.json", "--http", "http://"+
			strings.TrimPrefix(b.http, "http://"), "--client-properties", b.as("ann").login)...)
	}
	address := " --client-address SASL_PLAINTEXT://" + b.address
	for command, want := range map[string]string{
		"user add ann --generate --client-address a:1": "does not say where clients connect",
		"user add ann --tls-cn ann" + address:          "needs a new password",
		"user add admin --generate" + address:          "already",
	} {
		code, _, stderr := edit(command)
		left, _ := filepath.Glob(b.dir + "/ann*")
		if code != exit.Usage || !strings.Contains(stderr, want) || len(left) > 0 {
			t.Errorf("%s: got exit %d, %q and files %v, want %q", command, code, stderr, left, want)
		}
	}
	if code, _, stderr := edit("user add ann --generate --wait" + address); code != exit.OK {
		t.Fatal(stderr)
	}
	mustRun(t, nil, "topic", "list", "--command-config", b.as("ann").login)
}

func TestConvertLosesNothingInSilence(t *testing.T) {
	const scram = "bootstrap.servers=a:1\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n" +
		"sasl.username=u\nsasl.password=p\n"
	cert, key := certificatetest.NewAuthority(t, "ca").Issue(t, pkix.Name{CommonName: "u"}, nil).Write(t, t.TempDir())
	for extra, want := range map[string]string{
		"":                                       "KAFKA_SASL_MECHANISM=SCRAM-SHA-256\n",
		"ssl.endpoint.identification.algorithm=": "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=none\n",
		"acks=1\nssl.enabled.protocols=TLSv1.3":  "not copied: acks, ssl.enabled.protocols",
		"bootstrap.servers=":                     "has no bootstrap.servers",
		"sasl.mechanism=PLAIN":                   "only a SCRAM user's",
		"security.protocol=SSL":                  "only a SCRAM user's",

		"sasl.jaas.config=M required username=u password=p tokenauth=true;": "only a SCRAM user's",
		"ssl.certificate.location=" + cert + "\nssl.key.location=" + key:    "client certificate",
	} {
		args := strings.Fields("profile convert - --client-format env --client-properties -")
		if _, stdout, stderr := runWithInput(scram+extra, nil, args...); !strings.Contains(stdout+stderr, want) {
			t.Errorf("%s: got %s%s, want %q", extra, stdout, stderr, want)
		}
	}
}

func TestEnvFileWithACABundleGetsAWarning(t *testing.T) {
	const login = "bootstrap.servers=a:1\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\n" +
		"sasl.username=u\nsasl.password=p\n"
	path, _ := certificatetest.NewAuthority(t, "ca").Issue(t, pkix.Name{CommonName: "u"}, nil).Write(t, t.TempDir())
	cert, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		format string
		bytes  int // base64 adds a third
		warns  bool
	}{{"env", 47 << 10, false}, {"env", 50 << 10, true}, {"java", 50 << 10, false}} {
		if err := os.WriteFile(path, []byte(strings.Repeat(string(cert), tt.bytes/len(cert))), 0o600); err != nil {
			t.Fatal(err)
		}
		code, _, stderr := runWithInput(login, nil,
			"profile", "convert", "-", "--client-properties", "-", "--client-format", tt.format, "--client-ca", path)
		if code != exit.OK || strings.Contains(stderr, "warning: KAFKA_SSL_CA_BASE64 takes") != tt.warns {
			t.Errorf("%+v: got exit %d and %q", tt, code, stderr)
		}
	}
}
