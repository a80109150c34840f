package admin

import (
	"context"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/metric"
)

func TestWhoIsServedWithoutAWebConfig(t *testing.T) {
	const own, gateway, other = "192.0.2.5", "192.0.2.1", "192.0.2.9"
	const served, needsPassword, wrongHost = "", "to a file with a password", "use localhost or an IP address"
	const onlyMetrics = "serves only /metrics"
	const sidecar = "127.0.0.6" // unlike other loopback peers, it connects to own
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	gateways := []netip.Addr{netip.MustParseAddr(gateway)}
	open, closed := Access{Names: []string{"kafka.example"}}, Access{LocalOnly: true}
	openContainer, closedContainer := Access{ContainerHost: gateways}, Access{LocalOnly: true, ContainerHost: gateways}
	logins, loginsContainer := Access{MetricsOnly: true}, Access{MetricsOnly: true, ContainerHost: gateways}
	for _, c := range []struct {
		access           Access
		peer, host, want string
	}{
		{open, other, "kaasd:9404", served},
		{open, own, "kaasd:9404", served},
		{open, "127.0.0.1", "LocalHost.:9404", served},
		{open, "127.0.0.1", "127.0.0.1:9404", served},
		{open, "::1", "[::1]:9404", served},
		{open, "127.0.0.1", "", served},
		{open, "127.0.1.1", machine + ":9404", served},
		{open, "127.0.0.1", "kafka.example", served},
		{open, "127.0.0.1", "pages.example:9404", wrongHost},
		{open, "::ffff:127.0.0.1", "localhost.pages.example", wrongHost},
		{open, "::1", machine + ".pages.example", wrongHost},
		{openContainer, other, "kaasd:9404", served},
		{openContainer, gateway, "localhost:9404", served},
		{openContainer, gateway, "host.docker.internal:9404", served},
		{openContainer, gateway, "pages.example:9404", wrongHost},
		{openContainer, own, "pages.example:9404", wrongHost},
		{logins, "127.0.0.1", "localhost:9404", served},
		{logins, own, own + ":9404", served},
		{logins, other, "kaasd:9404", onlyMetrics},
		{loginsContainer, gateway, "localhost:9404", served},
		{loginsContainer, own, "localhost:9404", served},
		{loginsContainer, gateway, "pages.example:9404", wrongHost},
		{loginsContainer, other, "kaasd:9404", onlyMetrics},
		{closed, "127.0.0.1", "localhost:9404", served},
		{closed, "127.0.0.1", "pages.example:9404", wrongHost},
		{closed, own, own + ":9404", served},
		{closed, own, "pages.example:9404", wrongHost},
		{closed, other, "localhost:9404", needsPassword},
		{closed, sidecar, "localhost:9404", needsPassword},
		{logins, sidecar, "localhost:9404", onlyMetrics},
		{open, sidecar, "kaasd:9404", served},
		{closedContainer, "127.0.0.1", "localhost:9404", served},
		{closedContainer, gateway, "localhost:9404", needsPassword},
		{closedContainer, own, "localhost:9404", needsPassword},
		{closedContainer, other, "kaasd:9404", needsPassword},
	} {
		core, logs := observer.New(zap.WarnLevel)
		deps := Deps{Metrics: metric.NewRegistry(), Alive: func() error { return nil }, Checks: func() []Check { return nil }}
		s := New(Options{Access: c.access}, deps, zap.New(core))
		local := net.ParseIP(own)
		if peer := net.ParseIP(c.peer); peer.IsLoopback() && c.peer != sidecar {
			local = peer
		}
		get := func(path string) *httptest.ResponseRecorder {
			ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: local, Port: 9404})
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
			r.RemoteAddr = net.JoinHostPort(c.peer, "50000")
			r.Host = c.host
			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			return w
		}
		for _, probe := range []string{"/livez", "/healthz", "/readyz"} {
			if w := get(probe); w.Code != http.StatusOK {
				t.Errorf("%+v: %s: got %d, want 200", c, probe, w.Code)
			}
		}
		if c.want == served {
			if w := get("/"); w.Code != http.StatusOK {
				t.Errorf("%+v: got %d %s, want 200", c, w.Code, w.Body)
			}
			continue
		}
		for _, path := range []string{"/", "/metrics", "/v1/users", "/ui/", "/readyz?verbose"} {
			if path == "/metrics" && c.want == onlyMetrics {
				if w := get(path); w.Code != http.StatusOK {
					t.Errorf("%+v: %s: got %d %s, want 200", c, path, w.Code, w.Body)
				}
				continue
			}
			if w := get(path); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), c.want) {
				t.Errorf("%+v: %s: got %d %s, want 403", c, path, w.Code, w.Body)
			}
		}
		if logs.Len() != 1 {
			t.Errorf("%+v: got %v, want one warning", c, logs.All())
		}
	}
}

func TestOnlyALoginOrAnEmptyWebConfigOpensThePort(t *testing.T) {
	const own, other = "127.0.0.1:1", "192.0.2.9:1"
	cert, key := certificatetest.NewAuthority(t, "ca").Issue(t, pkix.Name{}, []string{"kafka.example"}).Write(t, t.TempDir())
	withTLS := fmt.Sprintf("tls_server_config:\n  cert_file: %s\n  key_file: %s\n", cert, key)
	withCA := withTLS + "  client_ca_file: " + cert + "\n  client_auth_type: "
	for content, want := range map[string]int{
		"":                                    http.StatusOK,
		"# basic_auth_users:\n":               http.StatusForbidden,
		withTLS:                               http.StatusForbidden,
		withCA + "VerifyClientCertIfGiven":    http.StatusForbidden,
		withCA + "RequireAndVerifyClientCert": http.StatusOK,
		withTLS + "  client_auth_type: RequireAnyClientCert":                http.StatusForbidden,
		withTLS + "basic_auth_users:\n" + hashed(t, "prometheus", "secret"): http.StatusOK,
	} {
		guard := mustOpen(t, configFile(t, content), zap.NewNop())
		s := New(Options{Access: Access{LocalOnly: true}, WebConfig: guard}, Deps{}, zap.NewNop())
		for peer, want := range map[string]int{own: http.StatusOK, other: want} {
			ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			target := "http://localhost/"
			if guard.TLS() {
				target = "https://kafka.example/"
			}
			r := httptest.NewRequestWithContext(ctx, http.MethodGet, target, nil)
			r.RemoteAddr = peer
			r.SetBasicAuth("prometheus", "secret")
			w := httptest.NewRecorder()
			s.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("%q from %s: got %d %s, want %d", content, peer, w.Code, w.Body, want)
			}
		}
	}
}
