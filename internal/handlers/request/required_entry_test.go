package request_test

import (
	"crypto/x509/pkix"
	"strings"
	"testing"

	"kaasd/internal/auth"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
)

func TestRequiredEntryRevokesCertificate(t *testing.T) {
	// With this rule, the principal is the same with and without the entry.
	r := NewFixture(t, withRules("RULE:^CN=(.*)$/$1/"), func(s *Setup) {
		s.Credentials, s.EntryRequiredFor = carolByCN, []string{request.CertificateLogin}
	})
	if _, err := connectTLS(r, sslListener, clientCertState(t, pkix.Name{CommonName: "dave"})); err == nil || !strings.Contains(err.Error(), "credentials.required.for") {
		t.Errorf("certificate without an entry: got %v, want an error that names the setting", err)
	}
	p, err := connectTLS(r, sslListener, clientCertState(t, pkix.Name{CommonName: "carol"}))
	if err != nil {
		t.Fatal(err)
	}
	for next, want := range map[string]bool{carolByCN: false, `{"users":[]}`: true} {
		if got := r.RevokedSessions(parseUsers(t, carolByCN), parseUsers(t, next))(p.Session); got != want {
			t.Errorf("reload to %s: revoked = %t, want %t", next, got, want)
		}
	}
}

func TestEntryIsRequiredOnlyForListedLogins(t *testing.T) {
	logins := map[string]*request.Login{
		"anonymous":                  nil,
		"password":                   {SASL: true},
		request.CertificateLogin:     {},
		request.BearerTokenLogin:     {SASL: true, Token: &auth.Token{}},
		request.DelegationTokenLogin: {SASL: true, Token: &auth.Token{ID: "id"}},
	}
	for _, required := range request.ExternalLogins {
		r := NewFixture(t, func(s *Setup) { s.EntryRequiredFor = []string{required} })
		for kind, l := range logins {
			if err := r.CheckEntry(l, parseUsers(t, carolByCN)); (err != nil) != (kind == required) {
				t.Errorf("entry required for %s, %s login: got %v", required, kind, err)
			}
		}
	}
}
