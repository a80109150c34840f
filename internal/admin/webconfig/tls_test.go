package webconfig

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/auth"
	"kaasd/internal/auth/certificate"
	"kaasd/internal/auth/certificate/certificatetest"
)

// serial returns the serial number of the certificate served on a new connection.
func serial(t *testing.T, address string, roots *x509.CertPool) (string, error) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "localhost"}, DisableKeepAlives: true}}
	resp, err := client.Get("https://" + address + "/livez")
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	return resp.TLS.PeerCertificates[0].SerialNumber.String(), nil
}

func TestCertificateRotation(t *testing.T) {
	issuer := certificatetest.NewAuthority(t, "ca")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(issuer.Cert)
	dir := t.TempDir()
	first, second := issuer.Issue(t, pkix.Name{}, nil), issuer.Issue(t, pkix.Name{}, nil, certificatetest.Valid(time.Now().Add(-time.Minute), time.Now().Add(30*time.Hour)))
	first.Write(t, dir)
	path := filepath.Join(dir, "web.yml")
	put(t, path, "tls_server_config:\n  cert_file: tls.crt\n  key_file: tls.key\n")
	reg := prometheus.NewRegistry()
	ends := certificate.NotAfter(reg) // already registered, as with a TLS listener
	g, err := Open(path, auth.DefaultFailuresPerIP, zap.NewNop(), reg)
	if err != nil {
		t.Fatal(err)
	}
	address := serving(t, g)
	expect := func(want certificatetest.Pair) {
		t.Helper()
		if got, err := serial(t, address, roots); err != nil || got != want.Serial().String() {
			t.Errorf("got %s, %v, want %v", got, err, want.Serial())
		}
		served, err := x509.ParseCertificate(want.TLS().Certificate[0])
		if err != nil {
			t.Fatal(err)
		}
		end := served.NotAfter
		if got := g.Status().NotAfter; got == nil || !got.Equal(end) {
			t.Errorf("status: got expiry %v, want %v", got, end)
		}
		if got := testutil.ToFloat64(ends.WithLabelValues("http.config.file")); got != float64(end.Unix()) {
			t.Errorf("gauge: got expiry %v, want %v", got, end)
		}
	}
	expect(first)
	put(t, filepath.Join(dir, "tls.crt"), string(second.Cert))
	if _, err := reload(g, "signal"); err == nil {
		t.Error("a certificate without its key was accepted")
	}
	expect(first)
	second.Write(t, dir)
	if line, err := reload(g, "signal"); err != nil {
		t.Errorf("%s: %v", line, err)
	}
	expect(second)
	for content, want := range map[string]error{"": errEmptied, "{}": errTLSToggled} {
		put(t, path, content)
		if _, err := reload(g, "signal"); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", content, err, want)
		}
	}
	expect(second)
	resp, err := http.Get("http://" + address + "/livez")
	if err == nil {
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusBadRequest {
			t.Errorf("plain HTTP: got %d, want 400", resp.StatusCode)
		}
	}
}

func TestTLSErrors(t *testing.T) {
	encrypted := pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte{1}})
	const required = "RequireAndVerifyClientCert"
	for name, c := range map[string]struct {
		file, content, ca, auth string
		want                    string
	}{
		"good":                  {ca: "ca.crt", auth: required, want: "<nil>"},
		"no certificate":        {file: "tls.crt", want: "web.yml: cert_file: DIR/tls.crt: no certificate found (expected PEM, PKCS12 or JKS)"},
		"no key":                {file: "tls.key", want: "web.yml: key_file: DIR/tls.key: no private key found (expected PEM with BEGIN PRIVATE KEY)"},
		"an encrypted key":      {file: "tls.key", content: string(encrypted), want: "web.yml: key_file: DIR/tls.key: encrypted PEM keys are not supported (decrypt with openssl pkey -in FILE -out tls.key, or use a PKCS12 store)"},
		"another key":           {file: "tls.key", content: string(certificatetest.NewAuthority(t, "x").Issue(t, pkix.Name{}, nil).Key), want: "web.yml: key_file: DIR/tls.key: the private key does not match the first certificate in DIR/tls.crt"},
		"a certificate cut off": {file: "tls.crt", content: "-----BEGIN CERTIFICATE-----\nMIIB", want: "web.yml: cert_file: DIR/tls.crt: line 1: PEM block has no END line (is the file truncated?)"},
		"not there":             {ca: "other.crt", auth: required, want: "web.yml: client_ca_file: DIR/other.crt: no such file or directory"},
		"empty CA file":         {file: "ca.crt", ca: "ca.crt", auth: required, want: "web.yml: client_ca_file: DIR/ca.crt: no certificate found (expected PEM, PKCS12 or JKS)"},
		"required without CA": {auth: required,
			want: "web.yml: client_auth_type: RequireAndVerifyClientCert requires client_ca_file (otherwise every public CA would be trusted)"},
		"optional without CA": {auth: "VerifyClientCertIfGiven",
			want: "web.yml: client_auth_type: VerifyClientCertIfGiven requires client_ca_file (otherwise every public CA would be trusted)"},
	} {
		t.Run(name, func(t *testing.T) {
			path := besideCertificates(t)
			dir := filepath.Dir(path)
			if c.file != "" {
				put(t, filepath.Join(dir, c.file), c.content)
			}
			put(t, path, fmt.Sprintf("tls_server_config: {cert_file: tls.crt, key_file: tls.key, client_ca_file: %q, client_auth_type: %q}\n", c.ca, c.auth))
			_, err := Open(path, auth.DefaultFailuresPerIP, zap.NewNop(), prometheus.NewRegistry())
			got := strings.ReplaceAll(strings.TrimPrefix(fmt.Sprint(err), "http.config.file: "+dir+"/"), dir, "DIR")
			if got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestBOMAndCRLF(t *testing.T) {
	path := besideCertificates(t)
	for _, name := range []string{"tls.crt", "tls.key", "ca.crt"} {
		file := filepath.Join(filepath.Dir(path), name)
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		put(t, file, "\uFEFF"+strings.ReplaceAll(string(content), "\n", "\r\n"))
	}
	put(t, path, "\uFEFFtls_server_config: {cert_file: tls.crt, key_file: tls.key, client_ca_file: ca.crt, client_auth_type: RequireAndVerifyClientCert}\r\n")
	if g := mustOpen(t, path, zap.NewNop()); !g.TLS() {
		t.Error("TLS is disabled")
	}
}

// An expired or future certificate is rejected on reload. At startup it is served, with
// an error in the log.
func TestKeyPairValidity(t *testing.T) {
	issuer := certificatetest.NewAuthority(t, "ca")
	issue := func(from, until time.Duration) certificatetest.Pair {
		return issuer.Issue(t, pkix.Name{}, nil, certificatetest.Valid(time.Now().Add(from), time.Now().Add(until)))
	}
	for want, next := range map[string]certificatetest.Pair{
		"a certificate in the chain expired at": issue(-2*time.Hour, -time.Hour),
		"the certificate is not valid before":   issue(time.Hour, 2*time.Hour),
	} {
		t.Run(want, func(t *testing.T) {
			path := besideCertificates(t)
			dir := filepath.Dir(path)
			const served = "tls_server_config: {cert_file: tls.crt, key_file: tls.key}\n"
			put(t, path, served)
			g := mustOpen(t, path, zap.NewNop())
			active := g.current.Load()
			next.Write(t, dir)
			if _, err := reload(g, "watch"); err == nil || !strings.Contains(err.Error(), "cert_file: "+filepath.Join(dir, "tls.crt")+": "+want) || g.Status().Error == "" {
				t.Errorf("got %v, status %q", err, g.Status().Error)
			}
			if good := testutil.ToFloat64(g.reloads.Successful); g.current.Load() != active || good != 0 {
				t.Errorf("the config was replaced, or the success gauge is %v", good)
			}

			core, lines := observer.New(zap.ErrorLevel)
			g = mustOpen(t, path, zap.New(core))
			if logged := lines.FilterMessage("the HTTP endpoints serve a certificate that clients will reject").All(); len(logged) != 1 || !strings.Contains(fmt.Sprint(logged[0].ContextMap()), want) {
				t.Errorf("logged at startup: %v", lines.All())
			}
			if line, err := reload(g, "signal"); err != nil || line != "http config unchanged" {
				t.Errorf("the same: %q, %v", line, err)
			}
			put(t, path, served+"basic_auth_users:\n"+hashed(t, "prom", "right"))
			if _, err := reload(g, "signal"); err != nil {
				t.Errorf("the active certificate blocks other changes: %v", err)
			}
		})
	}
}

// A bundle without a valid CA is rejected on reload and logged at startup, unless it is
// unused.
func TestClientCAValidity(t *testing.T) {
	newCA := func(name string, from, until time.Duration) string {
		return string(certificatetest.NewAuthority(t, name, certificatetest.Valid(time.Now().Add(from), time.Now().Add(until))).Cert)
	}
	expired, early, good := newCA("expired", -2*time.Hour, -time.Hour), newCA("early", time.Hour, 2*time.Hour), newCA("good", -time.Hour, 2*time.Hour)
	const template = "tls_server_config: {cert_file: tls.crt, key_file: tls.key, client_ca_file: ca.crt, client_auth_type: %s}\n"
	for _, test := range []struct {
		name, trusted, auth string
		wantErr             string // the reload error
		logged              string // at startup
	}{
		{"expired", expired, "RequireAndVerifyClientCert", "all CA certificates have expired, the last at ", "no valid client CA; all client certificates are rejected"},
		{"not yet valid", early, "VerifyClientCertIfGiven", "no CA certificate is valid before ", "no valid client CA; all client certificates are rejected"},
		{"one of two", expired + good, "RequireAndVerifyClientCert", "", "some client CAs have expired; certificates they issued are rejected"},
		{"unused", expired, "RequireAnyClientCert", "", ""},
		{"good", good, "RequireAndVerifyClientCert", "", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			path := besideCertificates(t)
			ca := filepath.Join(filepath.Dir(path), "ca.crt")
			put(t, path, fmt.Sprintf(template, test.auth))
			g := mustOpen(t, path, zap.NewNop())
			active := g.current.Load()
			put(t, ca, test.trusted)
			_, err := reload(g, "watch")
			if got := fmt.Sprint(err); (err != nil) != (test.wantErr != "") || !strings.Contains(got, test.wantErr) || err != nil && !strings.Contains(got, "client_ca_file: "+ca) {
				t.Errorf("got %v, want %q", err, test.wantErr)
			}
			if kept := g.current.Load() == active; kept != (test.wantErr != "") {
				t.Errorf("previous config kept: %t", kept)
			}

			core, lines := observer.New(zap.WarnLevel)
			mustOpen(t, path, zap.New(core))
			var logged []string
			for _, e := range lines.FilterMessageSnippet("client CA").All() {
				logged = append(logged, e.Message)
			}
			if got := strings.Join(logged, "; "); got != test.logged {
				t.Errorf("logged at startup: %q, want %q", got, test.logged)
			}
			put(t, ca, good)
			reload(g, "signal")
			served := g.current.Load()
			first := served.pair.NotAfter
			if served.verifiesClients() {
				first = served.clientCAs.NotAfter(time.Now())
			}
			if got := testutil.ToFloat64(g.notAfter.WithLabelValues("http.config.file")); got != float64(first.Unix()) || !g.Status().NotAfter.Equal(first) || served.verifiesClients() != first.Before(served.pair.NotAfter) {
				t.Errorf("got gauge %v and status %v, want %v", got, g.Status().NotAfter, first)
			}
		})
	}
}

func TestUnusedCAsAreCheckedWhenEnabled(t *testing.T) {
	path := besideCertificates(t)
	const template = "tls_server_config: {cert_file: tls.crt, key_file: tls.key, client_ca_file: ca.crt, client_auth_type: %s}\n"
	expired := certificatetest.NewAuthority(t, "expired", certificatetest.Valid(time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)))
	put(t, filepath.Join(filepath.Dir(path), "ca.crt"), string(expired.Cert))
	put(t, path, fmt.Sprintf(template, "RequestClientCert"))
	g := mustOpen(t, path, zap.NewNop())
	put(t, path, fmt.Sprintf(template, "VerifyClientCertIfGiven"))
	if _, err := reload(g, "watch"); err == nil || !strings.Contains(err.Error(), "all CA certificates have expired") {
		t.Errorf("got %v", err)
	}
}

func TestFutureCertificateIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issuer := certificatetest.NewAuthority(t, "ca")
		dir := t.TempDir()
		issuer.Issue(t, pkix.Name{}, nil).Write(t, dir)
		path := filepath.Join(dir, "web.yml")
		put(t, path, "tls_server_config: {cert_file: tls.crt, key_file: tls.key}\n")
		g := mustOpen(t, path, zap.NewNop())
		validFrom := time.Now().Add(time.Hour).Truncate(time.Second)
		issuer.Issue(t, pkix.Name{}, nil, certificatetest.Valid(validFrom, validFrom.Add(time.Hour))).Write(t, dir)
		if _, err := reload(g, "signal"); err == nil {
			t.Fatal("accepted before it is valid")
		}
		active := g.current.Load()
		go g.Run(t.Context())
		time.Sleep(time.Until(validFrom) - time.Second)
		if g.current.Load() != active {
			t.Error("active before it is valid")
		}
		time.Sleep(3 * time.Second)
		if g.current.Load() == active {
			t.Error("not active although it is valid")
		}
	})
}

func TestClientCertificateRequired(t *testing.T) {
	issuer := certificatetest.NewAuthority(t, "ca")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(issuer.Cert)
	dir := t.TempDir()
	issuer.Issue(t, pkix.Name{}, nil).Write(t, dir)
	put(t, filepath.Join(dir, "ca.crt"), string(issuer.Cert))
	path := filepath.Join(dir, "web.yml")
	put(t, path, "tls_server_config:\n  cert_file: tls.crt\n  key_file: tls.key\n  client_ca_file: ca.crt\n  client_auth_type: RequireAndVerifyClientCert\n")
	g := mustOpen(t, path, zap.NewNop())
	if got, err := serial(t, serving(t, g), roots); err == nil {
		t.Errorf("connected without a certificate to server %s", got)
	}
}

func TestClientNameMustConsistOfStrings(t *testing.T) {
	issuer := certificatetest.NewAuthority(t, "ca")
	dir := t.TempDir()
	issuer.Issue(t, pkix.Name{}, nil).Write(t, dir)
	put(t, filepath.Join(dir, "ca.crt"), string(issuer.Cert))
	path := filepath.Join(dir, "web.yml")
	for _, sans := range []string{"", ", client_allowed_sans: [localhost]"} {
		put(t, path, "tls_server_config: {cert_file: tls.crt, key_file: tls.key, client_ca_file: ca.crt, "+
			"client_auth_type: RequireAndVerifyClientCert"+sans+"}\n")
		address := serving(t, mustOpen(t, path, zap.NewNop()))
		for _, value := range []any{"scraper", []byte("scraper")} {
			name := pkix.Name{ExtraNames: []pkix.AttributeTypeAndValue{{Type: []int{2, 5, 4, 3}, Value: value}}}
			client := issuer.Issue(t, name, nil).TLS()
			config := &tls.Config{RootCAs: certificatetest.Pool(issuer), ServerName: "localhost"}
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &client, nil }
			_, err := handshake(address, config)
			if _, want := value.(string); (err == nil) != want {
				t.Errorf("a common name of type %T%s: got %v, want it accepted: %t", value, sans, err, want)
			}
		}
	}
}

func TestResumedSessionsAreVerified(t *testing.T) {
	issuer, other := certificatetest.NewAuthority(t, "ca"), certificatetest.NewAuthority(t, "other")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(issuer.Cert)
	dir := t.TempDir()
	issuer.Issue(t, pkix.Name{}, nil).Write(t, dir)
	put(t, filepath.Join(dir, "ca.crt"), string(issuer.Cert))
	put(t, filepath.Join(dir, "other.crt"), string(other.Cert))
	client := issuer.Issue(t, pkix.Name{}, []string{"scrape.example"})
	tlsSection := func(ca, auth, more string) string {
		return fmt.Sprintf("tls_server_config: {cert_file: tls.crt, key_file: tls.key, client_ca_file: %s, client_auth_type: %s%s}\n", ca, auth, more)
	}
	const required, sans = "RequireAndVerifyClientCert", ", client_allowed_sans: [scrape.example]"
	const optional = "VerifyClientCertIfGiven"
	path := filepath.Join(dir, "web.yml")
	for name, next := range map[string]string{
		"another name": tlsSection("ca.crt", required, ", client_allowed_sans: [other.example]"),
		"another CA":   tlsSection("other.crt", required, sans),
	} {
		t.Run(name, func(t *testing.T) {
			put(t, path, tlsSection("ca.crt", required, sans))
			g := mustOpen(t, path, zap.NewNop())
			address := serving(t, g)
			config := &tls.Config{RootCAs: roots, ServerName: "localhost", Certificates: []tls.Certificate{client.TLS()}, ClientSessionCache: tls.NewLRUClientSessionCache(1)}
			for _, resumed := range []bool{false, true} {
				if state, err := handshake(address, config); err != nil || state.DidResume != resumed {
					t.Fatalf("resumed %v, %v", state.DidResume, err)
				}
			}
			put(t, path, next)
			if _, err := reload(g, "watch"); err != nil {
				t.Fatal(err)
			}
			if _, err := handshake(address, config); err == nil {
				t.Error("the resumed session was accepted")
			}
		})
	}
	put(t, path, tlsSection("ca.crt", optional, sans))
	address := serving(t, mustOpen(t, path, zap.NewNop()))
	if _, err := handshake(address, &tls.Config{RootCAs: roots, ServerName: "localhost"}); err == nil {
		t.Error("a client without a certificate was accepted")
	}
	if _, err := handshake(address, &tls.Config{RootCAs: roots, ServerName: "localhost", Certificates: []tls.Certificate{client.TLS()}}); err != nil {
		t.Errorf("client with an allowed name: %v", err)
	}
}

// handshake sends a request on a new connection and returns its TLS state.
func handshake(address string, config *tls.Config) (state tls.ConnectionState, err error) {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	resp, err := client.Get("https://" + address + "/livez")
	if err != nil {
		return state, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body) // session tickets arrive after the handshake
	return *resp.TLS, err
}
