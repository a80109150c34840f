package request_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net"
	"strings"
	"testing"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/credstore"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

var (
	sslListener     = server.Listener{Name: "SSL", Protocol: server.SSL, Address: "127.0.0.1:9093", Host: "locked", Port: 9093}
	saslSSLListener = server.Listener{Name: "SASL_SSL", Protocol: server.SASLSSL, Address: "127.0.0.1:9094", Host: "locked", Port: 9094}
)

// clientCertState returns the TLS state of a client with a verified certificate.
func clientCertState(t testing.TB, subject pkix.Name) *tls.ConnectionState {
	t.Helper()
	raw, err := asn1.Marshal(subject.ToRDNSequence())
	if err != nil {
		t.Fatal(err)
	}
	cert := &x509.Certificate{RawSubject: raw, Subject: subject}
	return &tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}, VerifiedChains: [][]*x509.Certificate{{cert}}}
}

// connectTLS opens a connection that has completed its TLS handshake.
func connectTLS(r *Fixture, l server.Listener, state *tls.ConnectionState) (*Peer, error) {
	remote := &net.TCPAddr{IP: net.IPv4(10, 0, 0, 7), Port: 4711}
	session, err := r.Handlers.Connect(server.Conn{ID: 1, Listener: l, Remote: remote, Local: remote, TLS: state})
	return &Peer{T: r.T, Ctx: r.T.Context(), ClientID: "tester", Session: session}, err
}

func parseUsers(t testing.TB, file string) *credstore.Snapshot {
	t.Helper()
	users, _, err := credstore.Parse([]byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return users
}

func withRules(rules string) func(*Setup) {
	return func(s *Setup) {
		m, err := auth.ParseMappingRules(rules)
		if err != nil {
			panic(err)
		}
		s.CertificateNames = m
	}
}

const carolByCN = `{"users":[{"username":"carol","authType":"tls","tlsCN":"carol.example"},
	{"username":"scram","authType":"scram-sha-512","tlsCN":"scram.example"}]}`

// The mapped name takes precedence over the common name, and is the principal if no user
// matches.
func TestPrincipalOfACertificate(t *testing.T) {
	unit := []string{"Unit"}
	for _, c := range []struct {
		name, rules, users string
		subject            pkix.Name
		want               string // empty if the client is rejected
	}{
		{"the subject", "DEFAULT", carolByCN, pkix.Name{CommonName: "dave", OrganizationalUnit: unit}, "CN=dave,OU=Unit"},
		{"by the common name", "DEFAULT", carolByCN, pkix.Name{CommonName: "carol.example"}, "carol"},
		{"a longer subject", "DEFAULT", carolByCN, pkix.Name{CommonName: "carol.example", OrganizationalUnit: unit}, "CN=carol.example,OU=Unit"},
		{"by the mapped name", "RULE:^CN=(.*)$/$1.example/", carolByCN, pkix.Name{CommonName: "carol"}, "carol"},
		{"by the whole subject", "DEFAULT", `{"users":[{"username":"x","authType":"tls","tlsCN":"CN=a,OU=Unit"}]}`, pkix.Name{CommonName: "a", OrganizationalUnit: unit}, "x"},
		{"mapped name matches no user", "RULE:^CN=(.*)$/$1/U", carolByCN, pkix.Name{CommonName: "dave"}, "DAVE"},
		{"user with another authType", "DEFAULT", carolByCN, pkix.Name{CommonName: "scram.example"}, "CN=scram.example"},
		{"the mapped name wins", "RULE:^CN=(.*)$/other/", `{"users":[{"username":"x","authType":"tls","tlsCN":"a"},{"username":"y","authType":"tls","tlsCN":"other"}]}`, pkix.Name{CommonName: "a"}, "y"},
		{"no rule", "RULE:^CN=(.*),OU=Services$/$1/", carolByCN, pkix.Name{CommonName: "carol.example"}, ""},
		{"no name", "DEFAULT", carolByCN, pkix.Name{}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewFixture(t, withRules(c.rules), func(s *Setup) { s.Credentials = c.users })
			p, err := connectTLS(r, sslListener, clientCertState(t, c.subject))
			if c.want == "" {
				if err == nil {
					t.Errorf("client was accepted as %s, want an error", p.Principal())
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := p.Principal(); got != c.want || !p.Session.Established() {
				t.Errorf("got %q, established %v", got, p.Session.Established())
			}
			if _, ok := request.LoggedIn(p.Session); ok {
				t.Error("LoggedIn reports a certificate as a SASL login")
			}
			p.Get(kafka.KeyMetadata, 1, &message.MetadataRequest{}, &message.MetadataResponse{})
		})
	}
}

func TestLongerSubjects(t *testing.T) {
	const users = `{"users":[{"username":"alice","authType":"tls","tlsCN":"alice"},
		{"username":"bob","authType":"tls","tlsCN":"CN=bob,O=Shop"}]}`
	longer := pkix.Name{CommonName: "alice", Organization: []string{"Other"}}
	bob := pkix.Name{CommonName: "bob", Organization: []string{"Shop"}}
	for _, tt := range []struct {
		match   string
		subject pkix.Name
		want    string
	}{
		{request.MatchCommonName, longer, "alice"},
		{request.MatchCommonName, bob, "bob"},
		{request.MatchSubject, longer, "CN=alice,O=Other"},
		{request.MatchSubject, pkix.Name{CommonName: "alice"}, "alice"},
		{request.MatchSubject, bob, "bob"},
		{request.MatchSubject, pkix.Name{CommonName: "CN=bob,O=Shop"}, `CN=CN\=bob\,O\=Shop`},
	} {
		r := NewFixture(t, func(s *Setup) { s.Credentials, s.CertificateMatch = users, tt.match })
		p, err := connectTLS(r, sslListener, clientCertState(t, tt.subject))
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Principal(); got != tt.want {
			t.Errorf("%s, %v: got %q, want %q", tt.match, tt.subject, got, tt.want)
		}
	}
}

func TestRejectionOfALongerSubjectNamesBothRemedies(t *testing.T) {
	r := NewFixture(t, func(s *Setup) { s.Credentials, s.EntryRequiredFor = carolByCN, []string{request.CertificateLogin} })
	_, err := connectTLS(r, sslListener, clientCertState(t, pkix.Name{CommonName: "carol.example", Organization: []string{"Other"}}))
	for _, want := range []string{`subject "CN=carol.example,O=Other"`, `set that tlsCN to "CN=carol.example,O=Other"`, "tls.client.match=common-name"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}

func TestMappingErrorMentionsTLSCN(t *testing.T) {
	r := NewFixture(t, withRules("RULE:^CN=(.*),OU=Services$/$1/"), func(s *Setup) { s.Credentials = carolByCN })
	for name, hint := range map[string]bool{"carol.example": true, "dave": false} {
		_, err := connectTLS(r, sslListener, clientCertState(t, pkix.Name{CommonName: name}))
		if err == nil || !strings.Contains(err.Error(), "no rule of") || strings.Contains(err.Error(), `the tlsCN of user "carol"`) != hint {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestWithoutACertificate(t *testing.T) {
	r := NewFixture(t)
	p, err := connectTLS(r, sslListener, &tls.ConnectionState{})
	if err != nil || p.Principal() != "ANONYMOUS" || !p.Session.Established() {
		t.Errorf("got %q, %v", p.Principal(), err)
	}
	unverified := clientCertState(t, pkix.Name{CommonName: "a"})
	unverified.VerifiedChains = nil
	if _, err := connectTLS(r, sslListener, unverified); err == nil || !strings.Contains(err.Error(), "not verified") {
		t.Errorf("unverified certificate: got %v", err)
	}
}

func TestSASLOverridesCertificate(t *testing.T) {
	r := NewFixture(t, WithUsers, withRules("RULE:never/x/"))
	p, err := connectTLS(r, saslSSLListener, clientCertState(t, pkix.Name{CommonName: "carol"}))
	if err != nil || p.Session.Established() {
		t.Fatalf("session is established before SASL, or connecting failed: %v", err)
	}
	Handshake(p, 1, auth.Plain)
	if resp := Authenticate(p, 2, "\x00alice\x00alice-secret"); resp.ErrorCode != 0 {
		t.Fatalf("login failed with %d", resp.ErrorCode)
	}
	if user, ok := request.LoggedIn(p.Session); !ok || user != "alice" {
		t.Errorf("logged in as %q", user)
	}
}

func TestReloadRevokesRemappedCertificates(t *testing.T) {
	const other = `{"username":"other","authType":"tls","tlsCN":"other.example"}`
	for _, c := range []struct {
		name, file string
		ends       bool
	}{
		{"unchanged", carolByCN, false},
		{"user added", `{"users":[{"username":"carol","authType":"tls","tlsCN":"carol.example"},` + other + `]}`, false},
		{"other quotas", `{"users":[{"username":"carol","authType":"tls","tlsCN":"carol.example","quotas":{"requestPercentage":5}}]}`, false},
		{"removed", `{"users":[` + other + `]}`, true},
		{"another authType", `{"users":[{"username":"carol","authType":"plain","plainPassword":"p","tlsCN":"carol.example"}]}`, true},
		{"another tlsCN", `{"users":[{"username":"carol","authType":"tls","tlsCN":"caroline.example"}]}`, true},
		{"tlsCN moved to another user", `{"users":[{"username":"eve","authType":"tls","tlsCN":"carol.example"},{"username":"carol","authType":"tls"}]}`, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewFixture(t, func(s *Setup) { s.Credentials = carolByCN })
			carol, err := connectTLS(r, sslListener, clientCertState(t, pkix.Name{CommonName: "carol.example"}))
			if err != nil {
				t.Fatal(err)
			}
			nobody, err := connectTLS(r, sslListener, &tls.ConnectionState{})
			if err != nil {
				t.Fatal(err)
			}
			next := parseUsers(t, c.file)
			match := r.RevokedSessions(r.Users, next)
			if got := match(carol.Session); got != c.ends {
				t.Errorf("revoked = %v", got)
			}
			if match(nobody.Session) {
				t.Error("an anonymous session was revoked")
			}
		})
	}
}

// A reload right after the handshake misses the session, so its first request must fail.
func TestReloadBeforeFirstRequest(t *testing.T) {
	r := NewFixture(t, func(s *Setup) { s.Credentials = carolByCN })
	early, err := connectTLS(r, sslListener, clientCertState(t, pkix.Name{CommonName: "carol.example"}))
	if err != nil {
		t.Fatal(err)
	}
	late, err := connectTLS(r, sslListener, clientCertState(t, pkix.Name{CommonName: "carol.example"}))
	if err != nil {
		t.Fatal(err)
	}
	late.Get(kafka.KeyMetadata, 1, &message.MetadataRequest{}, &message.MetadataResponse{})
	r.Users = parseUsers(t, `{"users":[]}`)
	if _, err := early.Try(kafka.KeyMetadata, 1, &message.MetadataRequest{}); err == nil {
		t.Error("the first request succeeded, want an error")
	}
	late.Get(kafka.KeyMetadata, 1, &message.MetadataRequest{}, &message.MetadataResponse{})
}
