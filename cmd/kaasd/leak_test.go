package main

import (
	"bytes"
	"context"
	"crypto/pbkdf2"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/crypto/bcrypt"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/test/harness"
)

// leakTest holds a broker, its secrets and all output collected so far.
type leakTest struct {
	t       *testing.T
	dir     string
	process *harness.Process
	address map[string]string // as returned by startBroker
	roots   *x509.CertPool
	secrets map[string]string // by description

	outputs map[string]string // by source
}

// TestSecretsDoNotLeak exercises success and error paths with known secrets, then
// searches for them in logs, HTTP responses, profiles, a goroutine dump, the
// command line and the output of commands.
func TestSecretsDoNotLeak(t *testing.T) {
	t.Parallel()
	l := &leakTest{t: t, dir: t.TempDir(), address: map[string]string{}, secrets: map[string]string{}, outputs: map[string]string{}}
	l.writeFiles()
	l.start()
	l.tryLogins()
	l.requestEndpoints()
	l.badFiles()
	l.commands()
	l.bundle()
	l.dumpGoroutines()
	l.search()
}

func (l *leakTest) path(name string) string { return filepath.Join(l.dir, name) }

func (l *leakTest) write(name, content string) {
	l.t.Helper()
	if err := os.WriteFile(l.path(name), []byte(content), 0o600); err != nil {
		l.t.Fatal(err)
	}
}

// secret registers text and its base64 and hex encodings.
func (l *leakTest) secret(what, text string) string {
	l.secrets[what] = text
	l.secrets[what+" in base64"] = base64.StdEncoding.EncodeToString([]byte(text))
	l.secrets[what+" in hex"] = hex.EncodeToString([]byte(text))
	return text
}

func (l *leakTest) writeFiles() {
	ca := certificatetest.NewAuthority(l.t, "ca")
	l.roots = x509.NewCertPool()
	l.roots.AppendCertsFromPEM(ca.Cert)
	pair := ca.Issue(l.t, pkix.Name{CommonName: "localhost"}, nil)
	pair.Write(l.t, l.dir)
	block, _ := pem.Decode(pair.Key)
	l.secret("the private key", string(block.Bytes))
	l.secrets["a line of the private key"] = strings.Split(string(pair.Key), "\n")[2]

	l.write("scram.txt", l.secret("the SCRAM password", "scram-password-3141"))
	l.command("user add", "user", "add", "alice", "--file", l.path("credentials.json"), "--password-stdin")
	l.addScramKeys("credentials.json")
	file := l.read("credentials.json")
	l.write("credentials.json", strings.Replace(file, `"users": [`,
		`"users": [{"username":"bob","authType":"plain","plainPassword":"`+l.secret("the PLAIN password", "plain-password-2718")+`"},`, 1))
	hash, err := bcrypt.GenerateFromPassword([]byte(l.secret("the HTTP password", "http-password-1618")), bcrypt.MinCost)
	if err != nil {
		l.t.Fatal(err)
	}
	l.secret("the bcrypt hash", string(hash))
	l.write("web.yml", fmt.Sprintf("basic_auth_users:\n  prom: '%s'\n", hash))
}

func (l *leakTest) addScramKeys(name string) {
	var file struct {
		Users []struct{ Scram map[string]any }
	}
	if err := json.Unmarshal([]byte(l.read(name)), &file); err != nil {
		l.t.Fatal(err)
	}
	for _, key := range []string{"salt", "storedKey", "serverKey"} {
		raw, err := base64.StdEncoding.DecodeString(file.Users[0].Scram[key].(string))
		if err != nil {
			l.t.Fatal(err)
		}
		l.secret("the "+key, string(raw))
	}
}

func (l *leakTest) read(name string) string {
	l.t.Helper()
	b, err := os.ReadFile(l.path(name))
	if err != nil {
		l.t.Fatal(err)
	}
	return string(b)
}

func (l *leakTest) start() {
	var err error
	l.process, l.address, err = startBroker(l.dir, "--log-level=debug",
		"--listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0",
		"--sasl-enabled-mechanisms=SCRAM-SHA-512,PLAIN", "--credentials-file="+l.path("credentials.json"),
		"--tls-cert-file="+l.path("tls.crt"), "--tls-key-file="+l.path("tls.key"),
		"--http-listen=127.0.0.1:0", "--http-config-file="+l.path("web.yml"), "--http-enable-pprof", "--http-enable-lifecycle")
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(l.process.Kill)
	for _, file := range []string{"cmdline", "environ"} {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", l.process.PID(), file))
		if err == nil { // only Linux has /proc
			l.outputs[file] = string(b)
		}
	}
}

func (l *leakTest) await(text string) {
	l.t.Helper()
	if err := waitForLog(l.process, text); err != nil {
		l.t.Fatal(err)
	}
}

func (l *leakTest) logIn(listener string, mechanism sasl.Mechanism) error {
	opts := []kgo.Opt{kgo.SeedBrokers(l.address[listener]), kgo.SASL(mechanism), kgo.RetryTimeout(time.Second), kgo.RequestRetries(0)}
	if listener == "SASL_SSL" {
		opts = append(opts, kgo.DialTLSConfig(&tls.Config{RootCAs: l.roots, ServerName: "localhost"}))
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		l.t.Fatal(err)
	}
	defer client.Close()
	err = client.Ping(context.Background())
	if err != nil {
		l.outputs["login error on "+listener] += err.Error() + "\n"
	}
	return err
}

func (l *leakTest) tryLogins() {
	tried := l.secret("a wrong password", "wrong-password-0577")
	misplaced := l.secret("a password typed as a name", "misplaced-password-6931")
	// Failure logs are rate-limited, so try the password in the name field first.
	for _, listener := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		for _, good := range []sasl.Mechanism{
			scram.Auth{User: "alice", Pass: "scram-password-3141"}.AsSha512Mechanism(), plain.Auth{User: "bob", Pass: "plain-password-2718"}.AsMechanism(),
		} {
			if err := l.logIn(listener, good); err != nil {
				l.t.Fatalf("%s at %s: %v", good.Name(), listener, err)
			}
		}
		for _, bad := range []sasl.Mechanism{
			scram.Auth{User: misplaced, Pass: "x"}.AsSha512Mechanism(), plain.Auth{User: misplaced, Pass: "x"}.AsMechanism(),
			scram.Auth{User: "alice", Pass: tried}.AsSha512Mechanism(), plain.Auth{User: "bob", Pass: tried}.AsMechanism(),
			plain.Auth{User: "bob", Pass: "x\x00" + tried}.AsMechanism(),
		} {
			if l.logIn(listener, bad) == nil {
				l.t.Fatalf("invalid %s credentials were accepted on %s", bad.Name(), listener)
			}
		}
	}
	l.await(`"msg":"authentication failed"`)
	l.upsertCredential()
}

func (l *leakTest) upsertCredential() {
	password, salt := l.secret("the password set through the API", "api-password-4142"), l.secret("the API salt", "a-salt-of-the-API-7320")
	salted, err := pbkdf2.Key(sha512.New, password, []byte(salt), 4096, sha512.Size)
	if err != nil {
		l.t.Fatal(err)
	}
	l.secret("the API salted password", string(salted))
	client, err := kgo.NewClient(kgo.SeedBrokers(l.address["PLAINTEXT"]))
	if err != nil {
		l.t.Fatal(err)
	}
	defer client.Close()
	done, err := kadm.NewClient(client).AlterUserSCRAMs(context.Background(), nil, []kadm.UpsertSCRAM{
		{User: "carol", Mechanism: kadm.ScramSha512, Iterations: 4096, Salt: []byte(salt), SaltedPassword: salted},
	})
	if err == nil {
		err = done.Error()
	}
	if err != nil {
		l.t.Fatal(err)
	}
	l.await(`"msg":"SCRAM credentials changed"`)
}

// requestEndpoints requests each endpoint with a correct and a wrong password.
func (l *leakTest) requestEndpoints() {
	wrong := l.secret("a wrong HTTP password", "wrong-http-password-8284")
	for _, password := range []string{"http-password-1618", wrong} {
		for _, path := range []string{"/", "/metrics", "/v1/status", "/v1/quotas", "/readyz?verbose", "/nowhere", "/debug/pprof/goroutine?debug=2", "/debug/pprof/heap?debug=1", "/debug/pprof/cmdline"} {
			request, err := http.NewRequest(http.MethodGet, "http://"+l.address["http"]+path, nil)
			if err != nil {
				l.t.Fatal(err)
			}
			request.SetBasicAuth("prom", password)
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				l.t.Fatal(err)
			}
			body, err := io.ReadAll(response.Body)
			if response.Body.Close(); err != nil {
				l.t.Fatal(err)
			}
			l.outputs["GET "+path] += fmt.Sprint(response.Status, response.Header) + string(body)
		}
	}
	l.await(`"msg":"http login failed"`)
}

// badFiles loads invalid files that contain secrets.
func (l *leakTest) badFiles() {
	stray := l.secret("a password in a bad file", "stray-password-5772")
	for _, bad := range []struct{ name, content, want string }{
		{"credentials.json", `{"users":[{"username":"a","authType":"scram-sha-512","scram":{"salt":"` + stray + `!","storedKey":"","serverKey":"","iterations":1}}]}`, "credentials not reloaded"},
		{"credentials.json", `{"users":[{"username":"a","authType":"plain","plainPassword":["` + stray + `"]}]}`, "credentials not reloaded"},
		{"credentials.json", `{"users":[` + stray + `]}`, "credentials not reloaded"},
		{"web.yml", "basic_auth_users:\n  prom: " + stray + "\n", "http config not reloaded"},
		{"web.yml", "basic_auth_users: [" + stray + "]\n", "http config not reloaded"},
		{"web.yml", "tls_server_config:\n  cert_file: tls.crt\n  key: " + stray + "\n", "http config not reloaded"},
		{"tls.key", stray, "certificates not reloaded"},
		{"tls.key", "-----BEGIN PRIVATE KEY-----\n" + base64.StdEncoding.EncodeToString([]byte(stray)) + "\n-----END PRIVATE KEY-----\n", "certificates not reloaded"},
	} {
		good := l.read(bad.name)
		l.write(bad.name, bad.content)
		request, err := http.NewRequest(http.MethodPost, "http://"+l.address["http"]+"/-/reload", nil)
		if err != nil {
			l.t.Fatal(err)
		}
		request.SetBasicAuth("prom", "http-password-1618")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			l.t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		if response.Body.Close(); err != nil {
			l.t.Fatal(err)
		}
		if response.StatusCode != http.StatusUnprocessableEntity || !strings.Contains(string(body), bad.want) {
			l.t.Errorf("%s with %q: %s %s", bad.name, bad.content, response.Status, body)
		}
		l.outputs["reload with invalid "+bad.name] += string(body)
		l.outputs["startup with invalid "+bad.name] += l.output("start", "--data-dir=:memory:", "--listeners=SSL://127.0.0.1:0", "--http-listen=127.0.0.1:0",
			"--credentials-file="+l.path("credentials.json"), "--tls-cert-file="+l.path("tls.crt"), "--tls-key-file="+l.path("tls.key"), "--http-config-file="+l.path("web.yml"))
		l.outputs["validate"] += l.output("credentials", "validate", l.path("credentials.json"))
		l.write(bad.name, good)
	}
}

func (l *leakTest) commands() {
	l.write("wrong.txt", "wrong-password-0577")
	l.write("client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=x required username=\"bob\" password=\"wrong-password-0577\";\n")
	l.write("broken.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=x required user=\"bob\" password=\"wrong-password-0577\";\n")
	sasl, endpoint := "--bootstrap-server="+l.address["SASL_PLAINTEXT"], "--http=http://"+l.address["http"]
	for _, args := range [][]string{
		{"quota", "describe", sasl, "--sasl-user=alice", "--sasl-password-file=" + l.path("scram.txt")},
		{"quota", "describe", sasl, "--sasl-user=alice", "--sasl-password-file=" + l.path("wrong.txt")},
		{"quota", "describe", sasl, "--command-config=" + l.path("client.properties")},
		{"quota", "describe", sasl, "--command-config=" + l.path("broken.properties")},
		{"quota", "top", "--once", endpoint, "--http-user=prom", "--http-password-file=" + l.path("wrong.txt")},
		{"quota", "top", "--once", "--http=http://prom:http-password-1618@" + l.address["http"]},
		{"user", "list", "--file=" + l.path("credentials.json"), "-o", "json"},
		{"user", "add", "alice", "--file=" + l.path("credentials.json"), "--password-stdin"},
		{"config", "show", "--tls-key-file=" + l.path("tls.key")},
		{"health", endpoint},
	} {
		l.command(strings.Join(args[:2], " "), args...)
	}
}

// command collects the output of a command that has the SCRAM password on stdin.
func (l *leakTest) command(what string, args ...string) {
	l.outputs["kaasd "+what] += l.output(args...)
}

func (l *leakTest) output(args ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), outputTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "kaasd", args...)
	cmd.Dir, cmd.Stdin = l.dir, strings.NewReader("scram-password-3141")
	cmd.Env = []string{}           // without inherited settings
	out, _ := cmd.CombinedOutput() // many of the commands are expected to fail
	return string(out)
}

func (l *leakTest) dumpGoroutines() {
	if err := syscall.Kill(l.process.PID(), syscall.SIGQUIT); err != nil {
		l.t.Fatal(err)
	}
	_ = l.process.Wait() // SIGQUIT always causes a nonzero exit
	l.await("SIGQUIT: quit")
	l.outputs["log"] = l.process.Output()
}

// search checks that output was collected and that it contains no secret.
func (l *leakTest) search() {
	for where, want := range map[string]string{
		"log": "goroutine ", "GET /metrics": "kaasd_authentications_total", "GET /v1/status": "credentials",
		"GET /debug/pprof/goroutine?debug=2": "goroutine ", "kaasd user list": "alice", "kaasd quota describe": "rejected the login", "kaasd config show": "tls.key.file",
		"startup with invalid tls.key": "tls.key", "startup with invalid web.yml": "web.yml", "validate": "credentials.json",
	} {
		if !strings.Contains(l.outputs[where], want) {
			l.t.Errorf("%s does not contain %q: %.500s", where, want, l.outputs[where])
		}
	}
	for what, secret := range l.secrets {
		for where, output := range l.outputs {
			if i := strings.Index(output, secret); i >= 0 {
				l.t.Errorf("%s is in %s: ...%q", what, where, bytes.ToValidUTF8([]byte(output[max(0, i-100):i]), nil))
			}
		}
	}
}
