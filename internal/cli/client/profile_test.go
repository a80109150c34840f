package client

import (
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/auth/certificate/certificatetest"
)

func mustParseProfile(t *testing.T, dir, text string) *Profile {
	t.Helper()
	p, err := ParseProfile("prod", filepath.Join(dir, "prod.properties"), []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// writeKeyPair writes client.pem and ca.pem to a new directory.
func writeKeyPair(t *testing.T) (dir string) {
	dir = t.TempDir()
	ca := certificatetest.NewAuthority(t, "ca")
	pair := ca.Issue(t, pkix.Name{CommonName: "carol"}, nil)
	for name, data := range map[string][]byte{"ca.pem": ca.Cert, "client.pem": slices.Concat(pair.Cert, pair.Key)} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

const oauthProperties = "sasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=https://127.0.0.1:1/token\n"

func TestProfileLoginStaysWithItsBrokers(t *testing.T) {
	dir := writeKeyPair(t)
	for _, login := range []string{
		"sasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=secret",
		"sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=M required username=id password=hmac tokenauth=true;",
		oauthProperties + "sasl.jaas.config=M required clientId=app clientSecret=secret;",
	} {
		p := mustParseProfile(t, dir, "bootstrap.servers=a:1,b:2\nsecurity.protocol=SASL_SSL\nssl.keystore.location=client.pem\n"+login)
		for bootstrap, want := range map[string]bool{
			"": true, "b:2": true, "SSL://B:2, a:1": true, "c:1": false, "a:2": false, "a:1,c:1": false, "a:11": false,
		} {
			s, err := Options{Profile: p, Bootstrap: Input{Value: bootstrap}, CAFile: filepath.Join(dir, "ca.pem")}.resolve()
			if err != nil {
				t.Fatal(err)
			}
			if sasl, certificate := s.login.user != "", len(s.tls.Certificates) > 0; sasl != want || certificate != want {
				t.Errorf("%q: got SASL login %t and certificate %t, want %t", bootstrap, sasl, certificate, want)
			}
		}
	}
}

func TestProfileLoginStaysWithItsEndpoint(t *testing.T) {
	p := mustParseProfile(t, "/", "bootstrap.servers=a:1\nkaasd.http.url=https://a:2\nkaasd.http.username=alice\nkaasd.http.password=secret")
	for url, want := range map[string]string{"https://a:2/": "secret", "http://a:2": "", "https://a:22": "", "https://b:2": "", "https://a:2/b": ""} {
		if h, err := NewHTTP(HTTPOptions{URL: url, Profile: p}); err != nil || h.password != want {
			t.Errorf("%s: got %+v, %v, want password %q", url, h, err, want)
		}
	}
}

func TestProfileRejectsReadableKeys(t *testing.T) {
	dir := writeKeyPair(t)
	if err := os.Chmod(filepath.Join(dir, "client.pem"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"ssl.keystore.location=client.pem", "ssl.certificate.location=client.pem", "ssl.certificate.location=ca.pem\nssl.key.location=client.pem",
		"sasl.jaas.config=M required ssl.keystore.location=client.pem;",
	} {
		_, err := mustParseProfile(t, dir, "bootstrap.servers=a:1\nsecurity.protocol=SSL\n"+line).Summary()
		if err == nil || !strings.Contains(err.Error(), "chmod 600") {
			t.Errorf("%s: got %v, want an error about the mode", line, err)
		}
	}
}

func TestDraftWorksFromAnotherDirectory(t *testing.T) {
	t.Chdir(writeKeyPair(t))
	text := "security.protocol=SASL_SSL\nssl.keystore.location=client.pem\n" + oauthProperties +
		`sasl.jaas.config=M required clientId=app clientSecret="a\\"b" ssl.truststore.location=ca.pem;`
	if err := os.WriteFile("client.properties", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := NewDraft(Options{CommandConfig: Input{Value: "client.properties"}, CAFile: "ca.pem"}, HTTPOptions{URL: "https://a:2", CAFile: "ca.pem"})
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	p := mustParseProfile(t, t.TempDir(), d.Text())
	want := ProfileSummary{Bootstrap: "localhost:9092", Protocol: "SASL_SSL", Mechanism: "OAUTHBEARER", User: "app", Certificate: true, HTTPURL: "https://a:2"}
	if got, err := p.Summary(); err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	if _, err := NewHTTP(HTTPOptions{URL: p.HTTPURL, Profile: p}); err != nil {
		t.Error(err)
	}
}

func TestInvalidProfiles(t *testing.T) {
	const start = "bootstrap.servers=a:1\n"
	for text, want := range map[string]string{
		"":                                   "bootstrap.servers is missing",
		start + "kaasd.htp.url=http://a":     "unknown property",
		start + "kaasd.http.password=secret": "kaasd.http.url is missing",
		start + "kaasd.http.url=http://alice:secret@a":                "without credentials",
		start + "kaasd.http.url=http://a\nkaasd.http.username=alice":  "kaasd.http.password is missing",
		start + "kaasd.http.url=http://a\nkaasd.http.password=secret": "kaasd.http.username is missing",
	} {
		_, err := ParseProfile("prod", "/prod.properties", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want an error with %q and no secret", text, err, want)
		}
	}
}

// A saved profile must hold exactly what was typed, or be rejected.
func FuzzProfileKeepsValues(f *testing.F) {
	f.Add("alice", " p\\a\"s\ns\u00e9\U0001f600 ", "odd\\ key\\:\\n=a\\n  b\n\\#x=1")
	f.Add("a=b", "\t", "kaasd.http.url=http://a\nsasl.jaas.config=M required x.location=y;")
	f.Fuzz(func(t *testing.T, user, password, text string) {
		original, err := ParseProfile("p", "/p", []byte("bootstrap.servers=a:1\n"+text))
		if err != nil {
			return
		}
		d := &Draft{props: original.props}
		d.setLogin(login{mechanisms: []string{mechanismPlain}, user: user, password: password})
		if d.validate() != nil {
			return
		}
		saved, err := ParseProfile("p", "/p", []byte(d.Text()))
		if err != nil {
			return
		}
		for key, want := range d.props.byKey {
			if got := saved.props.byKey[key]; got.value != want.value {
				t.Errorf("%q: got %q, want %q", key, got.value, want.value)
			}
		}
		if l, err := loginFromProperties(saved.props); err == nil && (l.user != user || l.password != password) {
			t.Errorf("got login %q, %q, want %q, %q", l.user, l.password, user, password)
		}
	})
}
