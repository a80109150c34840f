package client

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/cli/exit"
)

const (
	stores     = "../../auth/certificate/testdata/stores/"
	useSSL     = "security.protocol=SSL\n"
	useSCRAM   = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"
	jaasPrefix = "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
	aliceLogin = useSCRAM + jaasPrefix + "username=\"alice\" password=\"secret \u00fc\";\n"
)

func writeFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func withProperties(t *testing.T, content string) Options {
	return Options{CommandConfig: Input{"--command-config", writeFile(t, content)}, Warnf: t.Errorf}
}

func toUTF16(t *testing.T, text string) string {
	t.Helper()
	encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func TestLoginFromProperties(t *testing.T) {
	want := login{mechanisms: []string{"SCRAM-SHA-512"}, user: "alice", password: "secret \u00fc"}
	for name, content := range map[string]string{
		"plain":                aliceLogin,
		"CR":                   strings.ReplaceAll(aliceLogin, "\n", "\r"),
		"BOM and CRLF":         "\ufeff" + strings.ReplaceAll(aliceLogin, "\n", "\r\n"),
		"UTF-16":               toUTF16(t, aliceLogin),
		"Latin-1":              strings.ReplaceAll(aliceLogin, "\u00fc", "\xfc"),
		"single quotes":        strings.ReplaceAll(aliceLogin, `"`, "'"),
		"trailing whitespace":  strings.ReplaceAll(aliceLogin, "\n", " \t\n"),
		"continuation":         strings.ReplaceAll(aliceLogin, " password", " \\\n  password"),
		"duplicate key":        "sasl.mechanism=PLAIN\n" + aliceLogin,
		"shared with a broker": "node.id=1\n" + aliceLogin,
		"librdkafka":           "security.protocol=sasl_plaintext\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=alice\nsasl.password=secret \u00fc",
	} {
		s, err := withProperties(t, content).resolve()
		if diff := cmp.Diff(want, s.login, cmp.AllowUnexported(login{})); err != nil || diff != "" {
			t.Errorf("%s: error %v, diff (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestDelegationTokenLogin(t *testing.T) {
	for option, want := range map[string]bool{`tokenauth="true"`: true, "tokenauth=TRUE": true, `tokenauth="false"`: false, "": false} {
		s, err := withProperties(t, useSCRAM+jaasPrefix+`username="id" password="hmac" `+option+";").resolve()
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{mechanismSCRAM256, mechanismSCRAM512} {
			_, first, err := s.login.mechanism(name).Authenticate(t.Context(), "")
			if got := strings.HasSuffix(string(first), ",tokenauth=true"); err != nil || got != want {
				t.Errorf("%s with %q: got the first message %q and %v, want tokenauth %t", name, option, first, err, want)
			}
		}
	}
}

func TestFlagsUsePlainOnlyOverTLS(t *testing.T) {
	for ca, want := range map[string]string{"": "[SCRAM-SHA-512 SCRAM-SHA-256]", stores + "ca.crt": "[SCRAM-SHA-512 SCRAM-SHA-256 PLAIN]"} {
		s, err := Options{SASLUser: "a", SASLPasswordFile: writeFile(t, "secret"), CAFile: ca}.resolve()
		if got := fmt.Sprint(s.login.mechanisms); err != nil || got != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

func TestBootstrapIgnoresProtocolPrefix(t *testing.T) {
	const list, want = "SASL_PLAINTEXT://a:1 , [::1]:2,", "a:1,[::1]:2"
	for _, o := range []Options{{Bootstrap: Input{Value: list}}, withProperties(t, "bootstrap.servers="+list), withProperties(t, "metadata.broker.list="+list)} {
		if s, err := o.resolve(); err != nil || s.address != want {
			t.Errorf("got %q, %v; want %q", s.address, err, want)
		}
	}
}

func FuzzParseBootstrap(f *testing.F) {
	f.Add("SSL://a:1, [::1]:2,")
	f.Fuzz(func(t *testing.T, list string) {
		if got, err := ParseBootstrap(list); err == nil && (got == "" || strings.ContainsAny(got, "=@")) {
			t.Errorf("accepted %q", got)
		}
	})
}

func TestKeyAndTrustStores(t *testing.T) {
	ca := certificatetest.NewAuthority(t, "ca")
	pair := ca.Issue(t, pkix.Name{CommonName: "carol"}, nil)
	bundle := string(ca.Cert) + string(certificatetest.NewAuthority(t, "other").Cert)
	inline := func(pem []byte) string { return strings.ReplaceAll(strings.TrimSpace(string(pem)), "\n", " \\\n") }
	const locations = "ssl.truststore.location=%s\nssl.keystore.location=%s\n"
	const passwords = "ssl.truststore.password=store-secret\nssl.keystore.password=store-secret\n"
	for name, content := range map[string]string{
		"PKCS12":         fmt.Sprintf(locations+passwords, stores+"truststore.p12", stores+"keystore.p12"),
		"JKS":            fmt.Sprintf(locations+passwords+"ssl.key.password=key-secret", stores+"truststore.jks", stores+"keystore.jks"),
		"BOM and UTF-16": fmt.Sprintf(locations, writeFile(t, "\ufeff"+bundle), writeFile(t, toUTF16(t, string(pair.Cert)+string(pair.Key)))),
		"inline PEM": fmt.Sprintf("ssl.truststore.certificates=%s\nssl.keystore.certificate.chain=%s\nssl.keystore.key=%s",
			inline(ca.Cert), inline(pair.Cert), inline(pair.Key)),
		"librdkafka": fmt.Sprintf("ssl.ca.location=%s\nssl.certificate.location=%s\nssl.key.location=%s",
			writeFile(t, bundle), writeFile(t, string(pair.Cert)), writeFile(t, string(pair.Key))),
	} {
		s, err := withProperties(t, useSSL+content).resolve()
		if err == nil {
			_, err = s.tls.Certificates[0].Leaf.Verify(x509.VerifyOptions{Roots: s.tls.RootCAs, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestObsoleteTLSVersionsAreSkipped(t *testing.T) {
	s, err := withProperties(t, useSSL+"ssl.enabled.protocols=TLSv1.2, TLSv1.1,TLSv1").resolve()
	if err != nil || s.tls.MinVersion != tls.VersionTLS12 || s.tls.MaxVersion != tls.VersionTLS12 {
		t.Errorf("got %+v, %v; want only TLS 1.2", s.tls, err)
	}
}

func TestInvalidProperties(t *testing.T) {
	for content, want := range map[string]string{
		strings.ReplaceAll(aliceLogin, "\n", `\n`):                 "file:1: security.protocol: the value contains other properties",
		strings.ReplaceAll("client.id=a\n"+aliceLogin, "\n", " "):  "file:1: client.id: the value contains other properties",
		strings.ReplaceAll(aliceLogin, "\n", ""):                   "file:1: security.protocol: must be one of",
		"sasl.jaas.config=M required a=b; security.protocol=SSL;":  "file:1: sasl.jaas.config: the value contains other properties",
		"secret sasl.mechanism=a sasl.password=b":                  "file:1: the value contains other properties",
		"bootstrap.servers=a:secret@b:1":                           "file:1: bootstrap.servers: must be",
		"a=b\nc=\\usecret":                                         `file:2: \u must`,
		"node.id=1\nssl.key.password=secret":                       "broker properties",
		"KafkaClient {\n a required password=secret;\n};":          "JAAS",
		`security.protocol="SSL"`:                                  "remove the quotes",
		strings.ReplaceAll(aliceLogin, " ", "\u00a0"):              "no-break space",
		"security.protocol=SASL_SSL":                               "sasl.mechanism is missing",
		useSCRAM:                                                   "sasl.jaas.config is missing",
		useSCRAM + "sasl.mechanism=secret":                         "file:3: sasl.mechanism: unsupported",
		useSCRAM + jaasPrefix + `password="secret`:                 "file:3: sasl.jaas.config: unterminated",
		useSCRAM + jaasPrefix + `password="secret";`:               "username and password are required",
		useSCRAM + jaasPrefix + "; b required;":                    "exactly one login module",
		useSSL + "ssl.enabled.protocols=secret":                    "unknown protocol version",
		useSSL + "ssl.enabled.protocols=SSLv3":                     "must include TLSv1.2",
		useSSL + "ssl.endpoint.identification.algorithm=secret":    "must be https",
		useSSL + "ssl.truststore.location=missing":                 "file:2: ssl.truststore.location: missing: no such file",
		useSSL + "ssl.truststore.location=" + writeFile(t, ""):     "the file is empty",
		useSSL + "ssl.keystore.location=a;ssl.key.password=secret": "ssl.keystore.location: [redacted]: no such file",
		useSSL + "ssl.keystore.location=" + stores + "ca.crt":      "private key",
		useSSL + "ssl.keystore.key=secret":                         "a certificate is required",

		useSSL + "ssl.keystore.password=wrong-secret\nssl.keystore.location=" + stores + "keystore.p12": "ssl.keystore.password",
	} {
		_, err := withProperties(t, content).resolve()
		checkError(t, err, exit.Input, want)
	}
}

func TestIgnoredSecurityPropertiesWarn(t *testing.T) {
	for content, want := range map[string]string{
		useSSL + "ssl.cipher.suites=a":   "ssl.cipher.suites is ignored",
		useSSL + "ssl.ca.location=probe": "ssl.ca.location is ignored",
		useSSL + jaasPrefix:              "sasl.jaas.config is ignored: security.protocol is SSL",
		"ssl.truststore.location=a":      "ssl.truststore.location is ignored: security.protocol is PLAINTEXT",
	} {
		o, got := withProperties(t, content), ""
		o.Warnf = func(format string, args ...any) { got += fmt.Sprintf(format, args...) }
		if _, err := o.resolve(); err != nil || !strings.Contains(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
