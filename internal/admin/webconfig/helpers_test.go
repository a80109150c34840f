package webconfig

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"

	"kaasd/internal/auth"
	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/input/watch"
)

// hashed returns an entry of basic_auth_users.
func hashed(t *testing.T, user, password string) string {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("  %s: '%s'\n", user, hash)
}

// configFile writes a web config and returns its path.
func configFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "web.yml")
	put(t, path, content)
	return path
}

func put(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func mustOpen(t *testing.T, path string, log *zap.Logger) *Guard {
	t.Helper()
	g, err := open(path, auth.DefaultFailuresPerIP, watch.Options{PollInterval: time.Second, PollOnly: true}, log, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// request sends one request. An empty user omits basic authentication.
func request(g *Guard, method, target, user, password string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r := httptest.NewRequest(method, target, nil)
	if user != "" {
		r.SetBasicAuth(user, password)
	}
	handler(g).ServeHTTP(w, r)
	return w
}

// besideCertificates creates tls.crt, tls.key and ca.crt, and returns the path for a
// web.yml next to them.
func besideCertificates(t *testing.T) string {
	t.Helper()
	issuer := certificatetest.NewAuthority(t, "ca")
	dir := t.TempDir()
	issuer.Issue(t, pkix.Name{}, nil).Write(t, dir)
	put(t, filepath.Join(dir, "ca.crt"), string(issuer.Cert))
	return filepath.Join(dir, "web.yml")
}

// handler responds with 200 to every request that g authorizes.
func handler(g *Guard) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if g.Authorize(w, r) {
			w.WriteHeader(http.StatusOK)
		} else if w.Header().Get("Content-Type") == "" {
			w.WriteHeader(http.StatusRequestTimeout)
		}
	})
}

// serving starts a server on loopback and returns its address.
func serving(t *testing.T, g *Guard) string {
	s := httptest.NewUnstartedServer(handler(g))
	s.Config.ConnContext, s.Config.ErrorLog = ConnContext, zap.NewStdLog(zap.NewNop())
	if g.TLS() {
		s.Listener = tls.NewListener(s.Listener, g.TLSConfig())
	}
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func reload(g *Guard, t watch.Trigger) (summary string, err error) {
	r := g.Reload(t)
	return r.Summary, r.Err
}
