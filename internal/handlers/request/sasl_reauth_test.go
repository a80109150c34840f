package request_test

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

const lifetime = 3 * time.Second

func withLifetime(s *Setup) {
	s.SessionLifetime = lifetime
	s.Credentials = `{"users":[{"username":"alice","authType":"plain","plainPassword":"alice-secret"},{"username":"bob","authType":"plain","plainPassword":"bob-secret"}]}`
}

// startReauth returns a connection of alice after a re-authentication handshake.
func startReauth(t *testing.T, r *Fixture) *Peer {
	t.Helper()
	c := r.ConnectAs("alice")
	time.Sleep(2 * time.Second)
	if resp := Handshake(c, 1, auth.Plain); resp.ErrorCode != kafka.NoError || c.Last.Close {
		t.Fatalf("the new handshake: %s", resp.ErrorCode)
	}
	return c
}

func metadataOf(c *Peer) error {
	_, err := c.Try(kafka.KeyMetadata, 1, &message.MetadataRequest{})
	return err
}

func TestReauthenticationExtendsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewFixture(t, withLifetime).ConnectAs("alice")
		for range 5 {
			time.Sleep(lifetime - time.Second)
			if err := metadataOf(c); err != nil {
				t.Fatal(err)
			}
			Handshake(c, 1, auth.Plain)
			resp := Authenticate(c, 2, "\x00alice\x00alice-secret")
			if resp.ErrorCode != kafka.NoError || resp.SessionLifetimeMs != lifetime.Milliseconds() {
				t.Fatalf("got %s, %d ms", resp.ErrorCode, resp.SessionLifetimeMs)
			}
		}
	})
}

func TestExpiredSessionAllowsOnlyHandshake(t *testing.T) {
	for _, c := range []struct {
		name    string
		request func(*Peer) error
	}{
		{"metadata", metadataOf},
		{"versions", func(p *Peer) error {
			_, err := p.Try(kafka.KeyApiVersions, 0, &message.ApiVersionsRequest{})
			return err
		}},
		{"unknown ApiVersions version", func(p *Peer) error { _, err := p.Exchange(VersionsFrame(7, 5)); return err }},
		{"a token", func(p *Peer) error {
			_, err := p.Try(kafka.KeySASLAuthenticate, 1, &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00alice\x00alice-secret")})
			return err
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := NewFixture(t, withLifetime)
				over, late := r.ConnectAs("alice"), r.ConnectAs("alice")
				time.Sleep(lifetime)
				if err := c.request(over); err == nil {
					t.Error("request succeeded, want an error")
				}
				Handshake(late, 1, auth.Plain)
				if resp := Authenticate(late, 2, "\x00alice\x00alice-secret"); resp.ErrorCode != kafka.NoError {
					t.Errorf("re-authentication after expiry: got %s", resp.ErrorCode)
				}
				if err := metadataOf(late); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A session from a v0 handshake expires too, although the client never learns its
// lifetime.
func TestRawLoginExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewFixture(t, withLifetime).Connect(SASLListener)
		Handshake(c, 0, auth.Plain)
		if _, err := c.Exchange([]byte("\x00alice\x00alice-secret")); err != nil {
			t.Fatal(err)
		}
		if err := metadataOf(c); err != nil {
			t.Fatal(err)
		}
		time.Sleep(lifetime)
		if err := metadataOf(c); err == nil {
			t.Error("request succeeded, want an error")
		}
	})
}

func TestFailedReauthenticationClosesConnection(t *testing.T) {
	for _, c := range []struct {
		name    string
		request func(*Peer) kafka.Code
		want    kafka.Code
	}{
		{"another user", func(p *Peer) kafka.Code { return Authenticate(p, 2, "\x00bob\x00bob-secret").ErrorCode }, kafka.SASLAuthenticationFailed},
		{"a wrong password", func(p *Peer) kafka.Code { return Authenticate(p, 2, "\x00alice\x00x").ErrorCode }, kafka.SASLAuthenticationFailed},
		{"a second handshake", func(p *Peer) kafka.Code { return Handshake(p, 1, auth.Plain).ErrorCode }, kafka.IllegalSASLState},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := startReauth(t, NewFixture(t, withLifetime))
				if got := c.request(p); got != c.want || !p.Last.Close {
					t.Errorf("got %s, closed %v", got, p.Last.Close)
				}
			})
		})
	}
	t.Run("another request", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			if err := metadataOf(startReauth(t, NewFixture(t, withLifetime))); err == nil {
				t.Error("request succeeded, want an error")
			}
		})
	})
	t.Run("another mechanism", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			p := NewFixture(t, withLifetime).ConnectAs("alice")
			time.Sleep(time.Second)
			if got := Handshake(p, 1, auth.ScramSHA512).ErrorCode; got != kafka.IllegalSASLState || !p.Last.Close {
				t.Errorf("got %s, closed %v", got, p.Last.Close)
			}
		})
	})
}

// The first re-authentication may start immediately, as in Kafka. Later handshakes must
// be a second apart.
func TestReauthenticationIsRateLimited(t *testing.T) {
	const loggingIn = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		c := NewFixture(t, withLifetime).ConnectAs("alice")
		for i, step := range []struct {
			after time.Duration
			want  kafka.Code
		}{
			{0, kafka.NoError},
			{time.Second - loggingIn - 1, kafka.IllegalSASLState},
			{1, kafka.NoError},
			{time.Second - loggingIn - 1, kafka.IllegalSASLState},
		} {
			time.Sleep(step.after)
			if got := Handshake(c, 1, auth.Plain).ErrorCode; got != step.want || c.Last.Close {
				t.Fatalf("handshake %d: %s, closed %v", i, got, c.Last.Close)
			}
			if step.want != kafka.NoError {
				if err := metadataOf(c); err != nil {
					t.Fatalf("handshake %d: %v", i, err)
				}
				continue
			}
			time.Sleep(loggingIn)
			if resp := Authenticate(c, 2, "\x00alice\x00alice-secret"); resp.ErrorCode != kafka.NoError {
				t.Fatalf("login %d: %s", i, resp.ErrorCode)
			}
		}
	})
}

// Re-authentication needs handshake v1 and a session lifetime. Otherwise it is rejected,
// and the connection stays open.
func TestReauthenticationUnavailable(t *testing.T) {
	for _, c := range []struct {
		name    string
		life    time.Duration
		after   time.Duration
		version int16
	}{
		{"version 0", lifetime, 2 * time.Second, 0},
		{"no session lifetime", 0, time.Hour, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := NewFixture(t, withLifetime, func(s *Setup) { s.SessionLifetime = c.life }).ConnectAs("alice")
				time.Sleep(c.after)
				if got := Handshake(p, c.version, auth.Plain).ErrorCode; got != kafka.IllegalSASLState || p.Last.Close {
					t.Errorf("got %s, closed %v", got, p.Last.Close)
				}
				if err := metadataOf(p); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
