package handlers

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// twoUsers defines alice with a PLAIN password and carol with a certificate.
const twoUsers = `{"users":[{"username":"alice","authType":"plain","plainPassword":"alice-secret"},{"username":"carol","authType":"tls","tlsCN":"carol"}]}`

func withUsers(s *setup) { s.credentials = twoUsers }

func handshake(c *peer, version int16, mechanism string) *message.SaslHandshakeResponse {
	c.t.Helper()
	var resp message.SaslHandshakeResponse
	c.get(kafka.KeySASLHandshake, version, &message.SaslHandshakeRequest{Mechanism: mechanism}, &resp)
	return &resp
}

func authenticate(c *peer, version int16, token string) *message.SaslAuthenticateResponse {
	c.t.Helper()
	var resp message.SaslAuthenticateResponse
	c.get(kafka.KeySASLAuthenticate, version, &message.SaslAuthenticateRequest{AuthBytes: []byte(token)}, &resp)
	return &resp
}

// loggedIn returns a connection that is authenticated as alice.
func loggedIn(t *testing.T, r *fixture) *peer {
	t.Helper()
	if r.users.Users["alice"] == nil {
		other := newFixture(t, withUsers)
		r.users, r.Secrets = other.users, other.users
	}
	c := r.connect(saslListener)
	handshake(c, 1, auth.Plain)
	if resp := authenticate(c, 2, "\x00alice\x00alice-secret"); resp.ErrorCode != 0 {
		t.Fatalf("login failed with %d", resp.ErrorCode)
	}
	return c
}

func TestLogin(t *testing.T) {
	r := newFixture(t, withUsers)
	c := r.connect(saslListener)
	if c.session.Established() {
		t.Error("established before the login")
	}
	var versions message.ApiVersionsResponse
	c.get(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{}, &versions)
	if got, want := len(versions.ApiKeys), len(r.Routes.InOrder); got != want {
		t.Errorf("got %d APIs before login, want %d", got, want)
	}
	if diff := cmp.Diff(&message.SaslHandshakeResponse{Mechanisms: []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}}, handshake(c, 1, auth.Plain)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(&message.SaslAuthenticateResponse{ErrorMessage: new(""), AuthBytes: []byte{}}, authenticate(c, 2, "\x00alice\x00alice-secret")); diff != "" {
		t.Error(diff)
	}
	if user, ok := request.LoggedIn(c.session); !ok || user != "alice" || !c.session.Established() || c.last.Delay != 0 || c.last.Close {
		t.Errorf("logged in as %q, %v, response %+v", user, ok, c.last)
	}
	// After login, ApiVersions is allowed again. A second login is rejected without
	// closing the connection.
	c.get(kafka.KeyApiVersions, 4, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, &versions)
	if got, want := len(versions.ApiKeys), len(r.Routes.InOrder); got != want || c.last.Close {
		t.Errorf("got %d APIs after login, want %d", got, want)
	}
	if resp := authenticate(c, 2, "x"); resp.ErrorCode != kafka.IllegalSASLState || c.last.Close {
		t.Errorf("a second login: got %d, closed %v", resp.ErrorCode, c.last.Close)
	}
	if resp := handshake(c, 1, auth.Plain); resp.ErrorCode != kafka.IllegalSASLState || c.last.Close {
		t.Errorf("a second handshake: got %d, closed %v", resp.ErrorCode, c.last.Close)
	}
	if got := testutil.ToFloat64(r.Metrics.Logins.WithLabelValues("OUTSIDE", "PLAIN", "success")); got != 1 {
		t.Errorf("%v logins were counted", got)
	}
}

// A failed login does not reveal whether the user exists.
func TestFailedLoginsLookAlike(t *testing.T) {
	r := newFixture(t, withUsers)
	var responses []*message.SaslAuthenticateResponse
	for _, token := range []string{"\x00alice\x00wrong", "\x00nobody\x00wrong", "\x00carol\x00wrong"} {
		c := r.connect(saslListener)
		handshake(c, 1, auth.Plain)
		responses = append(responses, authenticate(c, 2, token))
		if c.last.Delay != 100*time.Millisecond || !c.last.Close || c.session.Established() {
			t.Errorf("%q: delay %v, closed %v, established %v", token, c.last.Delay, c.last.Close, c.session.Established())
		}
	}
	for _, a := range responses {
		if diff := cmp.Diff(responses[0], a); diff != "" || a.ErrorCode != kafka.SASLAuthenticationFailed || a.AuthBytes == nil {
			t.Errorf("got %+v, differs: %s", a, diff)
		}
	}
	if got := testutil.ToFloat64(r.Metrics.Logins.WithLabelValues("OUTSIDE", "PLAIN", "failure")); got != 3 {
		t.Errorf("%v failures were counted", got)
	}
	for _, line := range r.lines.All() {
		for _, f := range line.Context {
			if strings.Contains(f.String, "wrong\x00") || strings.Contains(f.String, "secret") {
				t.Errorf("a secret was logged: %v", line)
			}
		}
	}
}

func TestUnknownMechanism(t *testing.T) {
	r := newFixture(t, withUsers)
	c := r.connect(saslListener)
	want := &message.SaslHandshakeResponse{ErrorCode: kafka.UnsupportedSASLMechanism, Mechanisms: r.Mechanisms}
	if diff := cmp.Diff(want, handshake(c, 1, "OAUTHBEARER")); diff != "" || !c.last.Close {
		t.Errorf("closed %v: %s", c.last.Close, diff)
	}
}

// Any out-of-order request closes the connection.
func TestLoginOutOfOrder(t *testing.T) {
	versions := func(c *peer) (reply, error) {
		return c.try(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	}
	shake := func(c *peer) (reply, error) {
		return c.try(kafka.KeySASLHandshake, 1, &message.SaslHandshakeRequest{Mechanism: auth.Plain})
	}
	login := func(c *peer) (reply, error) {
		return c.try(kafka.KeySASLAuthenticate, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00alice\x00alice-secret")})
	}
	topics := func(c *peer) (reply, error) {
		return c.try(kafka.KeyMetadata, 1, &message.MetadataRequest{})
	}
	type step = func(*peer) (reply, error)
	for _, c := range []struct {
		name      string
		first     []step
		last      step
		responded bool // the error is reported before the connection closes
	}{
		{"metadata first", nil, topics, false},
		{"authenticate first", nil, login, false},
		{"authenticate after versions", []step{versions}, login, false},
		{"versions twice", []step{versions}, versions, false},
		{"metadata after versions", []step{versions}, topics, false},
		{"metadata after the handshake", []step{versions, shake}, topics, false},
		{"handshake twice", []step{versions, shake}, shake, true},
		{"versions after the handshake", []step{shake}, versions, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn := newFixture(t, withUsers).connect(saslListener)
			for _, s := range c.first {
				if got, err := s(conn); got.message == nil || err != nil || conn.last.Close {
					t.Fatalf("valid step: got response %v, error %v", got.message, err)
				}
			}
			got, err := c.last(conn)
			responded := got.message != nil
			if responded != c.responded || (err == nil) != c.responded || c.responded && !conn.last.Close {
				t.Errorf("responded = %v, error %v, closed = %v", responded, err, conn.last.Close)
			}
			if _, ok := request.LoggedIn(conn.session); ok {
				t.Error("logged in")
			}
		})
	}
}

// An unknown ApiVersions version does not use up the one ApiVersions request allowed
// before login.
func TestVersionsTooNewBeforeLogin(t *testing.T) {
	c := newFixture(t, withUsers).connect(saslListener)
	if _, err := c.exchange(versionsFrame(7, 5)); err != nil {
		t.Fatal(err)
	}
	c.get(kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, &message.ApiVersionsResponse{})
	handshake(c, 1, auth.Plain)
	if resp := authenticate(c, 1, "\x00alice\x00alice-secret"); resp.ErrorCode != 0 {
		t.Errorf("got %d", resp.ErrorCode)
	}
}

func TestRawTokens(t *testing.T) {
	t.Run("success", func(t *testing.T) {
		r := newFixture(t, withUsers)
		c := r.connect(saslListener)
		handshake(c, 0, auth.Plain)
		reply, err := c.exchange([]byte("alice\x00alice\x00alice-secret"))
		if err != nil || len(reply) != 0 || reply == nil {
			t.Fatalf("got %q, %v", reply, err)
		}
		if user, _ := request.LoggedIn(c.session); user != "alice" {
			t.Errorf("logged in as %q", user)
		}
		c.get(kafka.KeyMetadata, 1, &message.MetadataRequest{}, &message.MetadataResponse{})
	})
	t.Run("failure", func(t *testing.T) {
		c := newFixture(t, withUsers).connect(saslListener)
		handshake(c, 0, auth.Plain)
		reply, err := c.exchange([]byte("\x00alice\x00wrong"))
		if err != nil || reply != nil || !c.last.Close || c.last.Delay != 100*time.Millisecond {
			t.Errorf("got %q, %v, closed %v after %v", reply, err, c.last.Close, c.last.Delay)
		}
	})
	t.Run("an empty token", func(t *testing.T) {
		c := newFixture(t, withUsers).connect(saslListener)
		handshake(c, 0, auth.Plain)
		if reply, err := c.exchange(nil); err != nil || reply != nil || !c.last.Close {
			t.Errorf("got %q, %v, closed %v", reply, err, c.last.Close)
		}
	})
}

func TestFrameLimits(t *testing.T) {
	r := newFixture(t, withUsers)
	open, closed, produce := r.connect(plainListener), r.connect(saslListener), []byte{0, 0, 0, 9}
	other := []byte{0, 3, 0, 9}
	for _, c := range []struct {
		name string
		conn *peer
		size int
		head []byte
		ok   bool
	}{
		{"512 KiB before the login", closed, 512 << 10, other, true},
		{"over 512 KiB before login", closed, 512<<10 + 1, other, false},
		{"Produce over 512 KiB before login", closed, 600 << 10, produce, false},
		{"2 GiB before the login", closed, 1<<31 - 1, other, false},
		{"8 MiB", open, 8 << 20, other, true},
		{"more than 8 MiB", open, 8<<20 + 1, other, false},
		{"100 MiB by Produce", open, 100 << 20, produce, true},
		{"Produce over 100 MiB", open, 100<<20 + 1, produce, false},
		{"no header", open, 3, []byte{0, 0, 0}, false},
		{"nothing", open, 0, nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := c.conn.session.Admit(c.size, c.head); (err == nil) != c.ok {
				t.Errorf("got %v", err)
			}
		})
	}
}

// versionsFrame returns an ApiVersions request with an undecodable body.
func versionsFrame(version int16, correlation int32) []byte {
	frame := []byte{0, 18}
	frame = binary.BigEndian.AppendUint16(frame, uint16(version))
	frame = binary.BigEndian.AppendUint32(frame, uint32(correlation))
	frame = append(frame, 0, 1, 'c', 0) // client id, no tags
	return append(frame, "\xff\xfe\xfd unknown layout"...)
}
