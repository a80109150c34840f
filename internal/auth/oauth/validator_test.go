package oauth_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth/oauth"
	"kaasd/internal/auth/oauth/oauthtest"
)

func open(t *testing.T, o oauth.Options) *oauth.Validator {
	v, err := oauth.Open("A", o, zap.NewNop(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// expect checks for a subject or a part of an error message.
func expect(t *testing.T, v *oauth.Validator, token, want string) {
	t.Helper()
	if got, err := v.Validate(token); !strings.Contains(fmt.Sprint(got.Subject, err), want) {
		t.Errorf("got %q, %v; want %q", got.Subject, err, want)
	}
}

func TestValidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, now := oauthtest.NewSigner(t), time.Now().Unix()
		v := open(t, s.Options)
		for _, tt := range []struct {
			claim string
			value any
			want  string
		}{
			{"aud", []string{"other", "kafka"}, "alice"}, {"aud", "other", "audience"}, {"iss", "other", "issuer"},
			{"exp", now - 29, "alice"}, {"exp", now - 30, "expired"}, {"exp", nil, "no exp"}, {"exp", "soon", "malformed"},
			{"nbf", now + 30, "alice"}, {"nbf", now + 31, "not valid yet"}, {"sub", " ", "no sub"},
		} {
			expect(t, v, s.Token(oauthtest.Claims{tt.claim: tt.value}), tt.want)
		}
		alice, admin := strings.Split(s.Token(nil), "."), strings.Split(s.Token(oauthtest.Claims{"sub": "admin"}), ".")
		expect(t, v, admin[0]+"."+admin[1]+"."+alice[2], "no key")
		expect(t, v, "eyJhbGciOiJub25lIn0."+alice[1]+".", "not a JWT")           // alg none
		expect(t, v, "eyJhbGciOiJIUzI1NiJ9."+alice[1]+"."+alice[2], "not a JWT") // alg HS256

		s.Options.SubjectClaim = "client_id"
		expect(t, open(t, s.Options), s.Token(oauthtest.Claims{"client_id": "billing"}), "billing")
	})
}

func TestKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second, third := oauthtest.NewSigner(t), oauthtest.NewSigner(t), oauthtest.NewSigner(t)
		v := open(t, first.Options)
		publish := func(jwks []byte) {
			if err := os.WriteFile(first.Path, jwks, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		publish(second.JWKS)
		expect(t, v, second.Token(nil), "alice")
		expect(t, v, first.Token(nil), "no key")
		publish(third.JWKS)
		expect(t, v, third.Token(nil), "no key") // one refresh per interval
		time.Sleep(10 * time.Second)
		expect(t, v, third.Token(nil), "alice")

		publish([]byte("{"))
		go v.Run(t.Context())
		synctest.Wait()
		expect(t, v, third.Token(nil), "alice")
		publish(first.JWKS)
		time.Sleep(2 * time.Second)
		expect(t, v, third.Token(nil), "no key")
	})
}

func TestProviderOutageKeepsKeys(t *testing.T) {
	s := oauthtest.NewSigner(t)
	var status atomic.Int32
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
		_, _ = w.Write(s.JWKS)
	}))
	defer provider.Close()
	s.Options.JWKSURL = provider.URL
	v := open(t, s.Options)
	for _, step := range []struct {
		status int32
		want   string
	}{{503, "not been loaded"}, {200, "alice"}, {503, "alice"}} {
		status.Store(step.status)
		if err := v.Reload().Err; (err == nil) != (step.status == 200) {
			t.Errorf("reload with status %d: %v", step.status, err)
		}
		expect(t, v, s.Token(nil), step.want)
	}
}
