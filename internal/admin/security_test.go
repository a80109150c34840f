package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/sync/semaphore"

	"kaasd/internal/admin/webconfig"
	"kaasd/internal/auth"
	"kaasd/internal/auth/certificate/certificatetest"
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

func mustOpen(t *testing.T, path string, log *zap.Logger) *webconfig.Guard {
	t.Helper()
	g, err := webconfig.Open(path, auth.DefaultFailuresPerIP, log, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// serving starts a server on loopback and returns its address.
func serving(t *testing.T, g *webconfig.Guard) string {
	t.Helper()
	return running(t, New(Options{Listen: "127.0.0.1:0", WebConfig: g}, fakeDeps(), zap.NewNop()))
}

func running(t *testing.T, s *Server) string {
	t.Helper()
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return s.Addr().String()
}

// Same-origin requests are rejected too, because of DNS rebinding.
func TestBrowserPostsAreRejected(t *testing.T) {
	s := New(Options{Lifecycle: true}, fakeDeps(), zap.NewNop())
	for sent, want := range map[string]int{
		"": 200, "Sec-Fetch-Site: none": 200, "Origin: http://example.com": 403, "Origin: http://evil.example": 403, "Origin: null": 403,
		"Sec-Fetch-Site: same-origin": 403, "Sec-Fetch-Site: same-site": 403, "Sec-Fetch-Site: cross-site": 403,
	} {
		r := httptest.NewRequest("POST", "http://example.com/-/reload", nil)
		if name, value, ok := strings.Cut(sent, ": "); ok {
			r.Header.Set(name, value)
		}
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("with %q: got %d, want %d", sent, w.Code, want)
		}
	}
}

func TestSecurityHeaders(t *testing.T) {
	for _, target := range []string{"/", "/metrics", "/v1/status", "/nowhere", "/-/reload"} {
		r := doRequest(t, Options{}, fakeDeps(), "GET", target)
		for name, want := range securityHeaders {
			if got := r.Header.Get(name); got != want {
				t.Errorf("%s of %s is %q", name, target, got)
			}
		}
		if r.Header.Get("Server") != "" || r.Header.Get("Set-Cookie") != "" {
			t.Errorf("%s: unexpected headers in %v", target, r.Header)
		}
	}
}

// OPTIONS * is treated like an unknown path.
func TestOptionsAsterisk(t *testing.T) {
	for _, c := range []struct {
		name  string
		guard *webconfig.Guard
		want  int
	}{
		{"open", nil, 404},
		{"behind passwords", mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "u", "secret")), zap.NewNop()), 401},
	} {
		t.Run(c.name, func(t *testing.T) {
			request := &http.Request{Method: "OPTIONS", Header: http.Header{}, URL: &url.URL{Scheme: "http", Host: serving(t, c.guard), Opaque: "*"}}
			r, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
			if err != nil {
				t.Fatal(err)
			}
			r.Body.Close()
			if r.StatusCode != c.want {
				t.Errorf("got %d, want %d", r.StatusCode, c.want)
			}
			for name, want := range securityHeaders {
				if got := r.Header.Get(name); got != want {
					t.Errorf("%s is %q", name, got)
				}
			}
		})
	}
}

// A client that sends too much without getting a response is disconnected. Many requests
// on one connection are fine.
func TestTLSReadLimit(t *testing.T) {
	issuer := certificatetest.NewAuthority(t, "pages")
	dir := t.TempDir()
	issuer.Issue(t, pkix.Name{}, nil).Write(t, dir)
	path := filepath.Join(dir, "web.yml")
	put(t, path, "tls_server_config:\n  cert_file: tls.crt\n  key_file: tls.key\n")
	address := serving(t, mustOpen(t, path, zap.NewNop()))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(issuer.Cert)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	defer client.CloseIdleConnections()
	for range 20 { // 8 KiB of headers each, over one connection
		r, err := http.NewRequest("GET", "https://"+address+"/livez", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Long", strings.Repeat("x", 8<<10))
		resp, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}

	server := New(Options{Listen: "127.0.0.1:0", WebConfig: mustOpen(t, path, zap.NewNop())}, fakeDeps(), zap.NewNop())
	if err := server.Listen(); err != nil {
		t.Fatal(err)
	}
	defer server.listener.Close()
	conn, err := net.Dial("tcp", server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	accepted, err := server.wrappedListener().Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	if _, ok := accepted.(*tls.Conn).NetConn().(*handshakeConn); !ok {
		t.Error("the connection under TLS has no read limit")
	}
	server.listener.onStateChange(accepted, http.StateActive)
	for g := range server.listener.conns {
		if !g.busy {
			t.Error("the TLS connection is not marked busy")
		}
	}
	near, far := net.Pipe()
	c := &handshakeConn{Conn: near, slots: semaphore.NewWeighted(1)}
	go far.Write(make([]byte, 2*maxPendingBytes))
	n, err := io.Copy(io.Discard, c)
	far.Close()
	if !errors.Is(err, errTooManyBytes) || n < maxPendingBytes || n >= 2*maxPendingBytes {
		t.Errorf("read %d bytes, then %v", n, err)
	}
}

// The server must give the web config its per-connection state.
func TestScrapeSurvivesFailedLoginsFromItsAddress(t *testing.T) {
	address := serving(t, mustOpen(t, configFile(t, "basic_auth_users:\n"+hashed(t, "prom", "right")), zap.NewNop()))
	scraper, other := &http.Client{Transport: &http.Transport{}}, &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	defer scraper.CloseIdleConnections()
	head := func(client *http.Client, password string) int {
		resp, err := client.Head("http://prom:" + password + "@" + address + "/")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	head(scraper, "right")
	for i := 0; head(other, "wrong") != http.StatusTooManyRequests; i++ {
		if i == 1000 {
			t.Fatal("failed logins are not limited")
		}
	}
	if got := head(scraper, "right"); got != http.StatusOK {
		t.Errorf("got %d, want 200", got)
	}
}
