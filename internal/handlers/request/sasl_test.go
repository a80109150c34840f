package request_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

func TestLogin(t *testing.T) {
	r := NewFixture(t, WithUsers)
	c := r.Connect(SASLListener)
	if c.Session.Established() {
		t.Error("established before the login")
	}
	var versions message.ApiVersionsResponse
	c.Get(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{}, &versions)
	if got, want := len(versions.ApiKeys), len(r.Routes()); got != want {
		t.Errorf("got %d APIs before login, want %d", got, want)
	}
	if diff := cmp.Diff(&message.SaslHandshakeResponse{Mechanisms: []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}}, Handshake(c, 1, auth.Plain)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(&message.SaslAuthenticateResponse{ErrorMessage: new(""), AuthBytes: []byte{}}, Authenticate(c, 2, "\x00alice\x00alice-secret")); diff != "" {
		t.Error(diff)
	}
	if user, ok := request.LoggedIn(c.Session); !ok || user != "alice" || !c.Session.Established() || c.Last.Delay != 0 || c.Last.Close {
		t.Errorf("logged in as %q, %v, response %+v", user, ok, c.Last)
	}
	// After login, ApiVersions is allowed again. A second login is rejected without
	// closing the connection.
	c.Get(kafka.KeyApiVersions, 4, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, &versions)
	if got, want := len(versions.ApiKeys), len(r.Routes()); got != want || c.Last.Close {
		t.Errorf("got %d APIs after login, want %d", got, want)
	}
	if resp := Authenticate(c, 2, "x"); resp.ErrorCode != kafka.IllegalSASLState || c.Last.Close {
		t.Errorf("a second login: got %d, closed %v", resp.ErrorCode, c.Last.Close)
	}
	if resp := Handshake(c, 1, auth.Plain); resp.ErrorCode != kafka.IllegalSASLState || c.Last.Close {
		t.Errorf("a second handshake: got %d, closed %v", resp.ErrorCode, c.Last.Close)
	}
	if got := testutil.ToFloat64(r.LoginCounter().WithLabelValues("OUTSIDE", "PLAIN", "success")); got != 1 {
		t.Errorf("%v logins were counted", got)
	}
}

// A failed login does not reveal whether the user exists.
func TestFailedLoginsLookAlike(t *testing.T) {
	r := NewFixture(t, WithUsers)
	var responses []*message.SaslAuthenticateResponse
	for _, token := range []string{"\x00alice\x00wrong", "\x00nobody\x00wrong", "\x00carol\x00wrong"} {
		c := r.Connect(SASLListener)
		Handshake(c, 1, auth.Plain)
		responses = append(responses, Authenticate(c, 2, token))
		if c.Last.Delay != 100*time.Millisecond || !c.Last.Close || c.Session.Established() {
			t.Errorf("%q: delay %v, closed %v, established %v", token, c.Last.Delay, c.Last.Close, c.Session.Established())
		}
	}
	for _, a := range responses {
		if diff := cmp.Diff(responses[0], a); diff != "" || a.ErrorCode != kafka.SASLAuthenticationFailed || a.AuthBytes == nil {
			t.Errorf("got %+v, differs: %s", a, diff)
		}
	}
	if got := testutil.ToFloat64(r.LoginCounter().WithLabelValues("OUTSIDE", "PLAIN", "failure")); got != 3 {
		t.Errorf("%v failures were counted", got)
	}
	for _, line := range r.Lines.All() {
		for _, f := range line.Context {
			if strings.Contains(f.String, "wrong\x00") || strings.Contains(f.String, "secret") {
				t.Errorf("a secret was logged: %v", line)
			}
		}
	}
}

func TestUnknownMechanism(t *testing.T) {
	r := NewFixture(t, WithUsers)
	c := r.Connect(SASLListener)
	want := &message.SaslHandshakeResponse{ErrorCode: kafka.UnsupportedSASLMechanism, Mechanisms: r.Mechanisms}
	if diff := cmp.Diff(want, Handshake(c, 1, "OAUTHBEARER")); diff != "" || !c.Last.Close {
		t.Errorf("closed %v: %s", c.Last.Close, diff)
	}
}

// Any out-of-order request closes the connection.
func TestLoginOutOfOrder(t *testing.T) {
	versions := func(c *Peer) (Reply, error) {
		return c.Try(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
	}
	shake := func(c *Peer) (Reply, error) {
		return c.Try(kafka.KeySASLHandshake, 1, &message.SaslHandshakeRequest{Mechanism: auth.Plain})
	}
	login := func(c *Peer) (Reply, error) {
		return c.Try(kafka.KeySASLAuthenticate, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00alice\x00alice-secret")})
	}
	topics := func(c *Peer) (Reply, error) {
		return c.Try(kafka.KeyMetadata, 1, &message.MetadataRequest{})
	}
	type step = func(*Peer) (Reply, error)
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
			conn := NewFixture(t, WithUsers).Connect(SASLListener)
			for _, s := range c.first {
				if got, err := s(conn); got.Message == nil || err != nil || conn.Last.Close {
					t.Fatalf("valid step: got response %v, error %v", got.Message, err)
				}
			}
			got, err := c.last(conn)
			responded := got.Message != nil
			if responded != c.responded || (err == nil) != c.responded || c.responded && !conn.Last.Close {
				t.Errorf("responded = %v, error %v, closed = %v", responded, err, conn.Last.Close)
			}
			if _, ok := request.LoggedIn(conn.Session); ok {
				t.Error("logged in")
			}
		})
	}
}

// An unknown ApiVersions version does not use up the one ApiVersions request allowed
// before login.
func TestVersionsTooNewBeforeLogin(t *testing.T) {
	c := NewFixture(t, WithUsers).Connect(SASLListener)
	if _, err := c.Exchange(VersionsFrame(7, 5)); err != nil {
		t.Fatal(err)
	}
	c.Get(kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, &message.ApiVersionsResponse{})
	Handshake(c, 1, auth.Plain)
	if resp := Authenticate(c, 1, "\x00alice\x00alice-secret"); resp.ErrorCode != 0 {
		t.Errorf("got %d", resp.ErrorCode)
	}
}

func TestRawTokens(t *testing.T) {
	t.Run("success", func(t *testing.T) {
		r := NewFixture(t, WithUsers)
		c := r.Connect(SASLListener)
		Handshake(c, 0, auth.Plain)
		reply, err := c.Exchange([]byte("alice\x00alice\x00alice-secret"))
		if err != nil || len(reply) != 0 || reply == nil {
			t.Fatalf("got %q, %v", reply, err)
		}
		if user, _ := request.LoggedIn(c.Session); user != "alice" {
			t.Errorf("logged in as %q", user)
		}
		c.Get(kafka.KeyMetadata, 1, &message.MetadataRequest{}, &message.MetadataResponse{})
	})
	t.Run("failure", func(t *testing.T) {
		c := NewFixture(t, WithUsers).Connect(SASLListener)
		Handshake(c, 0, auth.Plain)
		reply, err := c.Exchange([]byte("\x00alice\x00wrong"))
		if err != nil || reply != nil || !c.Last.Close || c.Last.Delay != 100*time.Millisecond {
			t.Errorf("got %q, %v, closed %v after %v", reply, err, c.Last.Close, c.Last.Delay)
		}
	})
	t.Run("an empty token", func(t *testing.T) {
		c := NewFixture(t, WithUsers).Connect(SASLListener)
		Handshake(c, 0, auth.Plain)
		if reply, err := c.Exchange(nil); err != nil || reply != nil || !c.Last.Close {
			t.Errorf("got %q, %v, closed %v", reply, err, c.Last.Close)
		}
	})
}

func TestFrameLimits(t *testing.T) {
	r := NewFixture(t, WithUsers)
	open, closed, produce := r.Connect(PlainListener), r.Connect(SASLListener), []byte{0, 0, 0, 9}
	other := []byte{0, 3, 0, 9}
	for _, c := range []struct {
		name string
		conn *Peer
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
			if _, err := c.conn.Session.Admit(c.size, c.head); (err == nil) != c.ok {
				t.Errorf("got %v", err)
			}
		})
	}
}
