package client

import (
	"path/filepath"
	"strings"
	"testing"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
)

func TestLoginFileIsReadBack(t *testing.T) {
	first, second := certificatetest.NewAuthority(t, "first"), certificatetest.NewAuthority(t, "second")
	for _, user := range []string{"shop", `a"b\c`, "two\nlines", "caf\u00e9 \U0001f600", `x" password="y`, "a=b;c:d#"} {
		f := clientfile.Login{
			Bootstrap: "[::1]:9094,kafka.example:9094", Mechanism: kafka.ScramSHA256, User: user, Password: "secret",
			TLS: true, CAs: string(first.Cert) + string(second.Cert),
		}
		path := filepath.Join(t.TempDir(), "client.properties")
		if err := textfile.Create(path, f.Text()); err != nil {
			t.Fatal(err)
		}
		s, err := Options{CommandConfig: Input{Value: path}}.resolve()
		if err != nil {
			t.Fatalf("user %q: %v", user, err)
		}
		if s.login.user != user || s.login.password != "secret" || s.login.mechanisms[0] != mechanismSCRAM256 || s.address != f.Bootstrap {
			t.Errorf("user %q: got %+v at %s", user, s.login, s.address)
		}
		if !s.tls.RootCAs.Equal(certificatetest.Pool(first, second)) {
			t.Errorf("user %q: the file does not trust exactly the two CAs", user)
		}
	}
}

func TestProfileKeepsThePasswordOfVariables(t *testing.T) {
	const variables = "KAFKA_SECURITY_PROTOCOL=SASL_SSL\nKAFKA_SASL_MECHANISM=SCRAM-SHA-512\nKAFKA_SASL_USERNAME=a\n"
	_, err := NewDraft(withProperties(t, variables), HTTPOptions{})
	if err == nil || !strings.Contains(err.Error(), "KAFKA_SASL_PASSWORD is missing") {
		t.Errorf("got %v, want the missing variable", err)
	}
	draft, err := NewDraft(withProperties(t, variables+"KAFKA_SASL_PASSWORD=' b '"), HTTPOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := ParseLogin("profile", []byte(draft.Text()), t.Errorf); err != nil || got.Password != " b " {
		t.Errorf("got %q, %v, want the password with its spaces", got.Password, err)
	}
}
