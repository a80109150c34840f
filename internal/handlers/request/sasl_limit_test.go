package request_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// lookups counts credential lookups.
type lookups struct {
	auth.Secrets
	n int
}

func (a *lookups) Scram(user string, m kafka.ScramMechanism) (kafka.ScramCredential, bool) {
	a.n++
	return a.Secrets.Scram(user, m)
}

func (a *lookups) Plain(user string) (func(string) bool, bool) {
	a.n++
	return a.Secrets.Plain(user)
}

func withPlainUsers(s *Setup) {
	s.Credentials = `{"users":[
		{"username":"alice","authType":"plain","plainPassword":"right"},
		{"username":"bob","authType":"plain","plainPassword":"right"}]}`
}

// tryPlain attempts a PLAIN login on a new connection.
func tryPlain(r *Fixture, user, password string) *message.SaslAuthenticateResponse {
	r.T.Helper()
	c := r.Connect(SASLListener)
	Handshake(c, 1, auth.Plain)
	resp := Authenticate(c, 2, "\x00"+user+"\x00"+password)
	if (resp.ErrorCode != kafka.NoError) != c.Last.Close {
		r.T.Errorf("%s: code %s, closed %v", user, resp.ErrorCode, c.Last.Close)
	}
	return resp
}

// After 20 failures, a user's logins are rejected without checking the password until
// the limiter refills. Other users are not affected.
func TestTooManyFailedLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, withPlainUsers)
		count := &lookups{Secrets: r.Secrets}
		r.Secrets = count
		for range 20 {
			if got := tryPlain(r, "alice", "wrong"); got.ErrorCode != kafka.SASLAuthenticationFailed || *got.ErrorMessage == request.ErrTooManyFailures.Message {
				t.Fatalf("a failure: %s %s", got.ErrorCode, *got.ErrorMessage)
			}
		}
		before := count.n
		for _, password := range []string{"wrong", "right"} {
			if got := tryPlain(r, "alice", password); got.ErrorCode != kafka.SASLAuthenticationFailed || *got.ErrorMessage != request.ErrTooManyFailures.Message {
				t.Errorf("%s after twenty failures: %s %s", password, got.ErrorCode, Deref(got.ErrorMessage))
			}
		}
		if count.n != before {
			t.Errorf("got %d credential lookups for rate-limited logins, want 0", count.n-before)
		}
		if got := tryPlain(r, "bob", "right"); got.ErrorCode != kafka.NoError {
			t.Errorf("bob: %s", got.ErrorCode)
		}
		time.Sleep(3 * time.Second)
		if got := tryPlain(r, "alice", "right"); got.ErrorCode != kafka.NoError {
			t.Errorf("three seconds later: %s", got.ErrorCode)
		}
	})
}

// The limit is checked before the SCRAM proof, so it also stops exchanges in progress.
func TestTooManyFailuresDuringALogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithUsers)
		c := r.Connect(SASLListener)
		Handshake(c, 1, auth.ScramSHA256)
		first := Authenticate(c, 2, "n,,n=alice,r=abc")
		if first.ErrorCode != kafka.NoError {
			t.Fatalf("the first step: %s", first.ErrorCode)
		}
		nonce, _, _ := strings.Cut(string(first.AuthBytes), ",")
		for range 20 {
			tryPlain(r, "alice", "wrong")
		}
		resp := Authenticate(c, 2, "c=biws,"+nonce+",p="+strings.Repeat("A", 43)+"=")
		if *resp.ErrorMessage != request.ErrTooManyFailures.Message {
			t.Errorf("got %s", *resp.ErrorMessage)
		}
	})
}

// Failures across many names block an address, except for users who have logged in from
// it. The errors do not reveal who those users are.
func TestAddressLimitExemptsKnownUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, withPlainUsers)
		if got := tryPlain(r, "alice", "right"); got.ErrorCode != kafka.NoError {
			t.Fatalf("alice: %s", got.ErrorCode)
		}
		time.Sleep(time.Hour)
		for i := range auth.DefaultFailuresPerIP {
			if got := tryPlain(r, fmt.Sprintf("u%d", i), "guess"); *got.ErrorMessage == request.ErrTooManyFailures.Message {
				t.Fatalf("failure %d was rate-limited", i)
			}
		}
		if got := tryPlain(r, "alice", "right"); got.ErrorCode != kafka.NoError {
			t.Errorf("alice: %s", *got.ErrorMessage)
		}
		for _, name := range []string{"bob", "nobody", "alice"} {
			if got := tryPlain(r, name, "wrong"); Deref(got.ErrorMessage) != request.ErrTooManyFailures.Message {
				t.Errorf("%s: %s", name, Deref(got.ErrorMessage))
			}
			c := r.Connect(SASLListener)
			Handshake(c, 1, auth.ScramSHA512)
			if got := Authenticate(c, 2, "n,,n="+name+",r=abc"); got.ErrorCode != kafka.NoError {
				t.Errorf("the first step of %s: %s", name, *got.ErrorMessage)
			}
		}
		time.Sleep(time.Minute)
		if got := tryPlain(r, "bob", "right"); got.ErrorCode != kafka.NoError {
			t.Errorf("bob, a minute later: %s", *got.ErrorMessage)
		}
	})
}

// A malformed login is no guess. It blocks neither its user nor the others at its address.
func TestMalformedLoginsBlockNobody(t *testing.T) {
	for name, tt := range map[string]struct {
		mechanism string
		tokens    []string
	}{
		"empty password":    {auth.Plain, []string{"\x00alice\x00"}},
		"empty name":        {auth.Plain, []string{"\x00\x00right"}},
		"another user's ID": {auth.Plain, []string{"bob\x00alice\x00right"}},
		"no SCRAM name":     {auth.ScramSHA256, []string{"n,,n=,r=abc"}},
		"no SCRAM proof":    {auth.ScramSHA256, []string{"n,,n=alice,r=abc", "c=biws"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t, withPlainUsers)
				for range 2 * auth.DefaultFailuresPerIP {
					c := r.Connect(SASLListener)
					Handshake(c, 1, tt.mechanism)
					var got *message.SaslAuthenticateResponse
					for _, token := range tt.tokens {
						got = Authenticate(c, 2, token)
					}
					if got.ErrorCode != kafka.SASLAuthenticationFailed || *got.ErrorMessage == request.ErrTooManyFailures.Message {
						t.Fatalf("got %s %q, want a failure with its own cause", got.ErrorCode, Deref(got.ErrorMessage))
					}
				}
				for _, user := range []string{"alice", "bob"} {
					if got := tryPlain(r, user, "right"); got.ErrorCode != kafka.NoError {
						t.Errorf("%s: %s", user, *got.ErrorMessage)
					}
				}
			})
		})
	}
}

func TestWrongScramProofsCountAsFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithUsers)
		for _, user := range []string{"alice", "nobody"} {
			for failures := range 21 {
				c := r.Connect(SASLListener)
				Handshake(c, 1, auth.ScramSHA256)
				nonce, _, _ := strings.Cut(string(Authenticate(c, 2, "n,,n="+user+",r=abc").AuthBytes), ",")
				got := *Authenticate(c, 2, "c=biws,"+nonce+",p="+strings.Repeat("A", 43)+"=").ErrorMessage
				if limited := got == request.ErrTooManyFailures.Message; limited != (failures == 20) {
					t.Errorf("%s after %d failures: %s", user, failures, got)
				}
			}
		}
	})
}

// In 10 s, an address gets one line for each existing user, and one for all unknown names.
func TestFailedLoginsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, withPlainUsers)
		warned := func() []map[string]any {
			var all []map[string]any
			for _, line := range r.Lines.TakeAll() {
				if line.Message == "authentication failed" && line.Level == zap.WarnLevel {
					all = append(all, line.ContextMap())
				}
			}
			return all
		}
		tryPlain(r, "alice", "wrong")
		tryPlain(r, "alice", "wrong")
		if got := warned(); len(got) != 1 || got[0]["user"] != "alice" || got[0]["mechanism"] != "PLAIN" || got[0]["peer"] != "10.0.0.7:4711" {
			t.Errorf("got %v", got)
		}
		tryPlain(r, "bob", "")
		tryPlain(r, "nobody", "wrong")
		tryPlain(r, "nobody-else", "wrong")
		if got := warned(); len(got) != 2 || got[0]["user"] != "bob" || got[1]["unknown_user"] != true {
			t.Errorf("got %v, want a line for bob and one for the unknown names", got)
		}
		time.Sleep(10 * time.Second)
		tryPlain(r, "hunter2-typed-in-the-wrong-place", "alice")
		if got := warned(); len(got) != 1 || got[0]["unknown_user"] != true || got[0]["suppressed"] != int64(1) || got[0]["user"] != nil {
			t.Errorf("got %v", got)
		}
	})
}

// An unknown user name may be a password, so it is not logged at any level.
func TestUnknownNamesAreNotLogged(t *testing.T) {
	r := NewFixture(t, WithUsers)
	tryPlain(r, "hunter2", "")
	for range 25 {
		tryPlain(r, "hunter2", "x")
	}
	c := r.Connect(SASLListener)
	Handshake(c, 1, auth.ScramSHA512)
	Authenticate(c, 2, "n,,n=hunter2,r=abc")
	c = r.Connect(SASLListener)
	Handshake(c, 0, auth.Plain)
	if _, err := c.Exchange([]byte("\x00hunter2\x00x")); err != nil {
		t.Fatal(err)
	}
	for _, line := range r.Lines.All() {
		for k, v := range line.ContextMap() {
			if text, ok := v.(string); ok && strings.Contains(text, "hunter2") {
				t.Errorf("%s: %s = %s", line.Message, k, text)
			}
		}
	}
}
