package integration

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
)

// account is an entry of a credentials file.
type account struct {
	name, password string
	mechanism      kafka.ScramMechanism // ScramUnknown means PLAIN
}

func (a account) entry(t *testing.T) map[string]any {
	t.Helper()
	if a.mechanism == kafka.ScramUnknown {
		return map[string]any{"username": a.name, "authType": "plain", "plainPassword": a.password}
	}
	c, err := credstore.NewScram(a.mechanism, a.password)
	if err != nil {
		t.Fatal(err)
	}
	base := base64.StdEncoding.EncodeToString
	return map[string]any{"username": a.name, "authType": strings.ToLower(a.mechanism.String()), "scram": map[string]any{
		"salt": base(c.Salt), "storedKey": base(c.StoredKey), "serverKey": base(c.ServerKey), "iterations": c.Iterations,
	}}
}

func (a account) saslMechanism() sasl.Mechanism {
	switch a.mechanism {
	case kafka.ScramSHA256:
		return scram.Auth{User: a.name, Pass: a.password}.AsSha256Mechanism()
	case kafka.ScramSHA512:
		return scram.Auth{User: a.name, Pass: a.password}.AsSha512Mechanism()
	}
	return plain.Auth{User: a.name, Pass: a.password}.AsMechanism()
}

// credentials returns the content of a credentials file. Each call generates new SCRAM
// salts.
func credentials(t *testing.T, accounts ...account) string {
	t.Helper()
	users := []any{}
	for _, a := range accounts {
		users = append(users, a.entry(t))
	}
	file, err := json.Marshal(map[string]any{"version": 1, "users": users})
	if err != nil {
		t.Fatal(err)
	}
	return string(file)
}

// Quotas are charged to the authenticated user, even if SCRAM escapes part of the name.
func TestAuthenticatedUserIsCharged(t *testing.T) {
	t.Parallel()
	accounts := []account{
		{"p", "p-secret", kafka.ScramUnknown}, {"s256", "256-secret", kafka.ScramSHA256}, {"s512", "512-secret", kafka.ScramSHA512},
		{"a,b", "p,=x", kafka.ScramSHA512}, {"a=b", "x", kafka.ScramSHA256}, {"a=2Cb", "=2C", kafka.ScramSHA512}, {"\u00fc", "\u00fc", kafka.ScramSHA512},
		{"long", strings.Repeat("p", 200), kafka.ScramSHA512},
	}
	b, _ := startWithCredentials(t, credentials(t, accounts...))
	admin := dial(t, b.Plain)
	for _, a := range accounts {
		admin.alter(a.name, set(kafka.ProducerByteRate, 1e9))
		client := newClient(t, b.SASL, kgo.SASL(a.saslMechanism()))
		produceN(t, client, "t", 1, 10)
		if got := scrape(t, b).sum("kaasd_quota_entity_bytes_total", "quota", "produce", "user", a.name); got == 0 {
			t.Errorf("nothing was charged to %q", a.name)
		}
	}
}

func TestBadLogins(t *testing.T) {
	t.Parallel()
	accounts := []account{{"p", "p-secret", kafka.ScramUnknown}, {"s256", "256-secret", kafka.ScramSHA256}, {"s512", "512-secret", kafka.ScramSHA512}}
	b, _ := startWithCredentials(t, credentials(t, accounts...))
	for _, a := range accounts {
		for _, bad := range []account{{a.name, "wrong", a.mechanism}, {"nobody", a.password, a.mechanism}, {a.name, strings.ToUpper(a.password), a.mechanism}} {
			err := newClient(t, b.SASL, kgo.SASL(bad.saslMechanism())).Ping(t.Context())
			if !errors.Is(err, kerr.SaslAuthenticationFailed) {
				t.Errorf("%s with %q: got %v", bad.name, bad.password, err)
			}
		}
	}
}

// authenticate runs a SASL exchange and calls between after each step but the last. It
// returns all responses and the latency of the last one.
func authenticate(p *rawClient, m sasl.Mechanism, between func()) ([]*message.SaslAuthenticateResponse, time.Duration) {
	p.t.Helper()
	call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: m.Name()})
	exchange, token, err := m.Authenticate(p.t.Context(), "localhost")
	if err != nil {
		p.t.Fatal(err)
	}
	var all []*message.SaslAuthenticateResponse
	for {
		sent := time.Now()
		resp := call[message.SaslAuthenticateResponse](p, 2, &message.SaslAuthenticateRequest{AuthBytes: token})
		took := time.Since(sent)
		all = append(all, resp)
		if resp.ErrorCode != kafka.NoError {
			return all, took
		}
		done, next, err := exchange.Challenge(resp.AuthBytes)
		switch {
		case err != nil:
			p.t.Fatal(err)
		case done:
			return all, took
		}
		token = next
		between()
	}
}

// Known and unknown users fail with the same steps, response and minimum delay.
func TestFailedLoginsAreIndistinguishable(t *testing.T) {
	t.Parallel()
	accounts := []account{{"p", "p-secret", kafka.ScramUnknown}, {"s256", "256-secret", kafka.ScramSHA256}, {"s512", "512-secret", kafka.ScramSHA512}}
	b, _ := startWithCredentials(t, credentials(t, accounts...))
	for _, a := range accounts {
		var last []*message.SaslAuthenticateResponse
		for _, name := range []string{a.name, "nobody", "somebody"} {
			p := dial(t, b.SASL)
			all, took := authenticate(p, account{name, "wrong", a.mechanism}.saslMechanism(), func() {})
			if end := all[len(all)-1]; end.ErrorCode != kafka.SASLAuthenticationFailed || took < 100*ms {
				t.Errorf("%s: %s after %v", name, end.ErrorCode, took)
			}
			p.expectClosed()
			if last != nil && len(last) != len(all) {
				t.Errorf("%s: %d responses, want %d as for the previous user", name, len(all), len(last))
			}
			if last != nil {
				if diff := cmp.Diff(last[len(last)-1], all[len(all)-1]); diff != "" {
					t.Errorf("%s: %s", name, diff)
				}
			}
			last = all
		}
	}
	if got := scrape(t, b).sum("kaasd_authentications_total", "result", "failure"); got != 9 {
		t.Errorf("%v failures were counted, want 9", got)
	}
}

// A malformed token fails in the same way as a wrong password.
func TestMalformedTokens(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, account{"s512", "512-secret", kafka.ScramSHA512}, account{"p", "p-secret", kafka.ScramUnknown}))
	for _, c := range []struct{ mechanism, token string }{
		{"PLAIN", ""}, {"PLAIN", "p"}, {"PLAIN", "\x00p"}, {"PLAIN", "\x00p\x00"}, {"PLAIN", "\x00\x00p-secret"}, {"PLAIN", "q\x00p\x00p-secret"},
		{"PLAIN", "\x00p\x00p-secret\x00"}, {"SCRAM-SHA-512", ""}, {"SCRAM-SHA-512", "n,,n=a=XXb,r=abc"}, {"SCRAM-SHA-512", "n,,n=a=,r=abc"},
		{"SCRAM-SHA-512", "n,,n=,r=abc"}, {"SCRAM-SHA-512", "p=tls-unique,,n=s512,r=abc"}, {"SCRAM-SHA-512", "n,,m=x,n=s512,r=abc"},
		{"SCRAM-SHA-512", "n,,n=s512"}, {"SCRAM-SHA-512", "n,,n=s512,r=\xff"}, {"SCRAM-SHA-512", strings.Repeat("n", 100_000)},
	} {
		p := dial(t, b.SASL)
		call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: c.mechanism})
		resp := call[message.SaslAuthenticateResponse](p, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte(c.token)})
		if resp.ErrorCode != kafka.SASLAuthenticationFailed || resp.ErrorMessage == nil {
			t.Errorf("%s %.20q: %s", c.mechanism, c.token, resp.ErrorCode)
		}
		p.expectClosed()
	}
}

// The error response lists the enabled mechanisms.
func TestUnsupportedSASLMechanism(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	for version := range int16(2) {
		p := dial(t, b.SASL)
		resp := call[message.SaslHandshakeResponse](p, version, &message.SaslHandshakeRequest{Mechanism: "OAUTHBEARER"})
		if diff := cmp.Diff(&message.SaslHandshakeResponse{
			ErrorCode: kafka.UnsupportedSASLMechanism, Mechanisms: []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"},
		}, resp); diff != "" {
			t.Error(diff)
		}
		p.expectClosed()
	}
}

// After SaslHandshake v0, tokens have no request header and a failure gets no response.
func TestRawTokens(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, account{"p", "p-secret", kafka.ScramUnknown}))
	handshake := func() *rawClient {
		p := dial(t, b.SASL)
		if resp := call[message.SaslHandshakeResponse](p, 0, &message.SaslHandshakeRequest{Mechanism: "PLAIN"}); resp.ErrorCode != kafka.NoError {
			t.Fatal(resp.ErrorCode)
		}
		return p
	}
	p := handshake()
	p.writeRaw(framed([]byte("\x00p\x00p-secret")))
	if got := p.readFrame(); len(got) != 0 {
		t.Errorf("got %x, want an empty frame", got)
	}
	p.mustProduce("t", batch(10))
	p = handshake()
	p.writeRaw(framed([]byte("\x00p\x00wrong")))
	p.expectClosed()
}

// ApiVersions works before and after authentication. A second handshake, or a token
// without a handshake, is an error.
func TestSASLRequestOrder(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, account{"p", "p-secret", kafka.ScramUnknown}))
	p := dial(t, b.SASL)
	before := p.versions()
	if code := p.login("p", "p-secret"); code != kafka.NoError {
		t.Fatal(code)
	}
	if diff := cmp.Diff(before, p.versions()); diff != "" {
		t.Error(diff)
	}
	if code := call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: "PLAIN"}).ErrorCode; code != kafka.IllegalSASLState {
		t.Errorf("a second handshake: %s", code)
	}
	p.versions()
	p = dial(t, b.SASL)
	p.send(1, &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00p\x00p-secret")})
	p.expectClosed()
}
