package integration

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/admin"
	"kaasd/internal/auth"
	"kaasd/internal/auth/certificate"
	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// testPKI is a CA for a broker and its clients, with a directory for the broker's TLS
// files.
type testPKI struct {
	*certificatetest.Authority
	t   *testing.T
	dir string
}

func newTestPKI(t *testing.T) *testPKI {
	t.Helper()
	pki := &testPKI{certificatetest.NewAuthority(t, "ca"), t, t.TempDir()}
	pki.renew()
	pki.trust(pki.Cert)
	return pki
}

// renew overwrites the broker's certificate and key with a new pair.
func (pki *testPKI) renew(options ...func(*x509.Certificate)) certificatetest.Pair {
	pki.t.Helper()
	p := pki.Issue(pki.t, pkix.Name{CommonName: "kafka"}, []string{"kafka.example"}, options...)
	p.Write(pki.t, pki.dir)
	return p
}

func (pki *testPKI) path(name string) string { return filepath.Join(pki.dir, name) }

// trust replaces the client CA bundle.
func (pki *testPKI) trust(bundle []byte) {
	pki.t.Helper()
	replaceFile(pki.t, pki.path("ca.crt"), string(bundle))
}

// listeners is a broker option that adds an SSL and a SASL_SSL listener.
func (pki *testPKI) listeners(c *broker.Config) {
	c.Listeners = append(c.Listeners,
		server.Listener{Name: "SSL", Protocol: server.SSL, Address: "127.0.0.1:0", Host: "127.0.0.1"},
		server.Listener{Name: "SASL_SSL", Protocol: server.SASLSSL, Address: "127.0.0.1:0", Host: "127.0.0.1"})
	c.TLS.Files = certificate.Files{Certs: []string{pki.path("tls.crt")}, Keys: []string{pki.path("tls.key")}, ClientCA: pki.path("ca.crt")}
}

// client returns a TLS config that trusts the CA, with a client certificate if a subject
// is given.
func (pki *testPKI) client(subject ...pkix.Name) *tls.Config {
	pki.t.Helper()
	c := &tls.Config{RootCAs: certificatetest.Pool(pki.Authority), ServerName: "localhost"}
	for _, s := range subject {
		c.Certificates = []tls.Certificate{pki.Issue(pki.t, s, nil).TLS()}
	}
	return c
}

// dialTLS connects and completes the client side of the handshake. With TLS 1.3, a
// rejected client certificate only fails the first read.
func dialTLS(t *testing.T, address string, config *tls.Config) (*rawClient, error) {
	t.Helper()
	p := dial(t, address)
	conn := tls.Client(p.Conn, config)
	p.Conn = conn
	return p, conn.Handshake()
}

func mustDialTLS(t *testing.T, address string, config *tls.Config) *rawClient {
	t.Helper()
	p, err := dialTLS(t, address, config)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// serverCertSerial returns the serial number of the certificate that the broker
// presents.
func serverCertSerial(t *testing.T, b *brokertest.Broker, config *tls.Config) string {
	t.Helper()
	p := mustDialTLS(t, b.SSL, config)
	defer p.Close()
	return p.Conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.String()
}

func TestRealClientsOverTLS(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	bob := account{"bob", "b-secret", kafka.ScramSHA512}
	b, _ := startWithCredentials(t, credentials(t, bob), pki.listeners)
	for name, version := range map[string]uint16{"1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13} {
		config := pki.client()
		config.MinVersion, config.MaxVersion = version, version
		t.Run("SSL "+name, func(t *testing.T) {
			topic := "ssl-" + name
			produceN(t, newClient(t, b.SSL, kgo.DialTLSConfig(config)), topic, repetitions(200, 2000), 2000)
			consumeN(t, b.SSL, topic, repetitions(200, 2000), kgo.DialTLSConfig(config))
		})
		t.Run("SASL_SSL "+name, func(t *testing.T) {
			topic := "sasl-" + name
			produceN(t, newClient(t, b.SASLSSL, kgo.DialTLSConfig(config), kgo.SASL(bob.saslMechanism())), topic, repetitions(200, 2000), 2000)
			consumeN(t, b.SASLSSL, topic, repetitions(200, 2000), kgo.DialTLSConfig(config), kgo.SASL(bob.saslMechanism()))
		})
	}
	all := scrape(t, b)
	if good, bad := all.sum("kaasd_tls_handshakes_total", "result", "success"), all.sum("kaasd_tls_handshakes_total", "result", "failure"); good < 8 || bad != 0 {
		t.Errorf("got %v handshakes and %v failures", good, bad)
	}
}

func TestTLSMinVersion(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	b := brokertest.Start(t, pki.listeners, func(c *broker.Config) { c.TLS.MinVersion = "1.3" })
	old := pki.client()
	old.MaxVersion = tls.VersionTLS12
	if _, err := dialTLS(t, b.SSL, old); err == nil {
		t.Error("a TLS 1.2 handshake succeeded")
	}
	mustDialTLS(t, b.SSL, pki.client()).versions()
}

func TestClientsRejectInvalidServerCertificate(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	var unknown x509.UnknownAuthorityError
	b := brokertest.Start(t, pki.listeners)
	untrusted := newTestPKI(t)
	if _, err := dialTLS(t, b.SSL, untrusted.client()); !errors.As(err, &unknown) {
		t.Errorf("got %v, want an unknown authority", err)
	}
	other := pki.client()
	other.ServerName = "other.example"
	var wrongName x509.HostnameError
	if _, err := dialTLS(t, b.SSL, other); !errors.As(err, &wrongName) {
		t.Errorf("got %v, want a hostname error", err)
	}
	eventually(t, "both failures are counted", func() bool {
		return scrape(t, b).sum("kaasd_tls_handshakes_total", "listener", "SSL", "result", "failure") == 2
	})
	pki.renew(certificatetest.Valid(time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour)))
	expired := brokertest.Start(t, pki.listeners)
	var invalid x509.CertificateInvalidError
	if _, err := dialTLS(t, expired.SSL, pki.client()); !errors.As(err, &invalid) || invalid.Reason != x509.Expired {
		t.Errorf("got %v, want an expired certificate", err)
	}
}

// principal returns the principal of a connection, or "rejected". It alters a quota and
// reads the principal from the log.
func principal(t *testing.T, p *rawClient, lines *observer.ObservedLogs) string {
	t.Helper()
	before := lines.FilterMessage("quota changed").Len()
	p.t = t
	frame := p.frame(1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{entry(fmt.Sprint("u", before), set(kafka.ProducerByteRate, 1e9))}})
	if _, err := p.Write(frame); err != nil {
		return "rejected"
	}
	if err := p.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
		t.Fatal(err)
	}
	if _, err := p.tryReadFrame(); err != nil {
		return "rejected"
	}
	return fmt.Sprint(lines.FilterMessage("quota changed").All()[before].ContextMap()["principal"])
}

func TestClientCertificates(t *testing.T) {
	t.Parallel()
	pki, untrusted := newTestPKI(t), newTestPKI(t)
	alice := pkix.Name{CommonName: "alice", OrganizationalUnit: []string{"dev"}, Organization: []string{"example"}}
	foreign := pki.client()
	foreign.Certificates = untrusted.client(alice).Certificates
	expired := pki.client()
	expired.Certificates = []tls.Certificate{pki.Issue(t, alice, nil, certificatetest.Valid(time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))).TLS()}
	serverOnly := pki.client()
	serverOnly.Certificates = []tls.Certificate{pki.Issue(t, alice, nil, func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }).TLS()}
	// GetClientCertificate makes the client send a certificate even if the server does
	// not list its CA.
	for _, c := range []*tls.Config{foreign, expired, serverOnly} {
		cert := c.Certificates[0]
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil }
	}
	const dn = "User:CN=alice,OU=dev,O=example"
	const anon = "User:ANONYMOUS"
	clients := []struct {
		name   string
		config *tls.Config
		want   map[certificate.ClientAuth]string
	}{
		{"none", pki.client(), map[certificate.ClientAuth]string{certificate.None: anon, certificate.Requested: anon, certificate.Required: "rejected"}},
		{"good", pki.client(alice), map[certificate.ClientAuth]string{certificate.None: anon, certificate.Requested: dn, certificate.Required: dn}},
		{"untrusted CA", foreign, map[certificate.ClientAuth]string{certificate.None: anon, certificate.Requested: "rejected", certificate.Required: "rejected"}},
		{"expired", expired, map[certificate.ClientAuth]string{certificate.None: anon, certificate.Requested: "rejected", certificate.Required: "rejected"}},
		{"server-only key usage", serverOnly, map[certificate.ClientAuth]string{certificate.None: anon, certificate.Requested: "rejected", certificate.Required: "rejected"}},
	}
	for _, mode := range []certificate.ClientAuth{certificate.None, certificate.Requested, certificate.Required} {
		t.Run(string(mode), func(t *testing.T) {
			core, lines := observer.New(zapcore.InfoLevel)
			b := brokertest.StartLogged(t, zap.New(core), pki.listeners, allowEveryone, func(c *broker.Config) { c.TLS.ClientAuth = mode })
			for _, client := range clients {
				for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
					config := client.config.Clone()
					config.MinVersion, config.MaxVersion = version, version
					p, err := dialTLS(t, b.SSL, config)
					got := "rejected"
					if err == nil {
						got = principal(t, p, lines)
					}
					if got != client.want[mode] {
						t.Errorf("%s, TLS %x: got %s, want %s", client.name, version, got, client.want[mode])
					}
				}
			}
		})
	}
}

// A tlsCN in the credentials file takes precedence over the mapping rules.
func TestPrincipalMapping(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	rules, err := auth.ParseMappingRules("RULE:^CN=([a-z]+),OU=dev$/$1/U,RULE:^CN=(robot-[0-9]+)$/$1/")
	if err != nil {
		t.Fatal(err)
	}
	core, lines := observer.New(zapcore.InfoLevel)
	b := brokertest.StartLogged(t, zap.New(core), pki.listeners, func(c *broker.Config) { c.TLS.ClientAuth, c.TLS.Names = certificate.Required, rules },
		allowEveryone, withCredentials(t, `{"users":[{"username":"carol","authType":"tls","tlsCN":"robot-7"}]}`))
	for subject, want := range map[string]string{"bob dev": "User:BOB", "robot-1": "User:robot-1", "robot-7": "User:carol", "nobody": "rejected"} {
		cn, ou, ok := strings.Cut(subject, " ")
		name := pkix.Name{CommonName: cn}
		if ok {
			name.OrganizationalUnit = []string{ou}
		}
		if got := principal(t, mustDialTLS(t, b.SSL, pki.client(name)), lines); got != want {
			t.Errorf("%s: got %s, want %s", subject, got, want)
		}
	}
	eventually(t, "the rejection is logged", func() bool { return lines.FilterMessage("connection rejected").Len() == 1 })
}

// As in Kafka, a SASL_SSL listener requires client certificates only through its own
// ssl.client.auth setting (KIP-684).
func TestClientAuthOnSASLListener(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	perListener := func(c *broker.Config) {
		c.TLS.ListenerClientAuth = map[string]certificate.ClientAuth{"SASL_SSL": certificate.Required}
	}
	everywhere := func(c *broker.Config) { c.TLS.ClientAuth = certificate.Required }
	own, _ := startWithCredentials(t, credentials(t, alice), pki.listeners, perListener)
	all, _ := startWithCredentials(t, credentials(t, alice), pki.listeners, everywhere)
	if code := mustDialTLS(t, all.SASLSSL, pki.client()).login("alice", "a-secret"); code != kafka.NoError {
		t.Errorf("without a certificate: %s", code)
	}
	if code := mustDialTLS(t, own.SASLSSL, pki.client(pkix.Name{CommonName: "bob"})).login("alice", "a-secret"); code != kafka.NoError {
		t.Errorf("with a certificate: %s", code)
	}
	p, err := dialTLS(t, own.SASLSSL, pki.client())
	if err == nil {
		_, err = p.Read(make([]byte, 1))
	}
	if err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("got %v, want a certificate required alert", err)
	}
}

// Each trigger reloads the certificate, and existing connections stay open.
func TestCertificateReload(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	b := brokertest.Start(t, pki.listeners, func(c *broker.Config) { c.HTTP.Lifecycle = true })
	existing := mustDialTLS(t, b.SSL, pki.client())
	post := func() {
		resp, err := http.Post("http://"+b.HTTP+"/-/reload", "", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(body), "certificates ") {
			t.Errorf("got %d %s", resp.StatusCode, body)
		}
	}
	signal := func() {
		if line, err := b.ReloadFiles(watch.TriggerSignal); err != nil {
			t.Errorf("got %s, %v", line, err)
		}
	}
	for name, trigger := range map[string]func(){"file watch": func() {}, "POST": post, "SIGHUP": signal} {
		next := pki.renew()
		trigger()
		eventually(t, name, func() bool { return serverCertSerial(t, b, pki.client()) == next.Serial().String() })
	}
	existing.versions()
}

// The old pair stays active while the new certificate and key do not match.
func TestReloadRejectsMismatchedKey(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	b := brokertest.Start(t, pki.listeners)
	before := serverCertSerial(t, b, pki.client())
	next := pki.Issue(t, pkix.Name{CommonName: "kafka"}, nil)
	replaceFile(t, pki.path("tls.crt"), string(next.Cert))
	text, err := b.ReloadFiles(watch.TriggerSignal)
	if err == nil || !strings.Contains(err.Error(), "the private key does not match the first certificate") {
		t.Errorf("got %v", err)
	}
	if want := "certificates not reloaded, the previous version stays active: "; !strings.Contains(text, want) || !strings.HasPrefix(text, "credentials ") {
		t.Errorf("got %q, want a line for each file", text)
	}
	if got := serverCertSerial(t, b, pki.client()); got != before {
		t.Errorf("serial = %s, want %s", got, before)
	}
	if got := scrape(t, b).sum("kaasd_tls_last_reload_successful"); got != 0 {
		t.Errorf("reload gauge = %v, want 0", got)
	}
	if status, body := httpGet(t, b, "/readyz?verbose"); status != http.StatusOK || !strings.Contains(body, "the private key does not match") {
		t.Errorf("ready: %d %s", status, body)
	}
	if got := getJSON[admin.Status](t, b, "/v1/status").Certificates; got == nil || !strings.Contains(got.Error, "the private key does not match") || got.NotAfter.Before(time.Now()) {
		t.Errorf("certificate status = %+v, want the key mismatch", got)
	}
	replaceFile(t, pki.path("tls.key"), string(next.Key))
	eventually(t, "the new pair is served", func() bool { return serverCertSerial(t, b, pki.client()) == next.Serial().String() })
}

func TestHandshakesWhileCertificatesChange(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	b := brokertest.Start(t, pki.listeners)
	done := make(chan struct{})
	var clients sync.WaitGroup
	for range 4 {
		config := pki.client()
		clients.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				p, err := dialTLS(t, b.SSL, config)
				if err != nil {
					t.Errorf("a handshake failed: %v", err)
					return
				}
				p.Close()
			}
		})
	}
	var last certificatetest.Pair
	for range repetitions(10, 50) {
		last = pki.renew()
		_, _ = b.ReloadFiles(watch.TriggerSignal) // races with the file watcher
	}
	eventually(t, "the last pair is served", func() bool { return serverCertSerial(t, b, pki.client()) == last.Serial().String() })
	close(done)
	clients.Wait()
	if got := scrape(t, b).sum("kaasd_tls_handshakes_total", "result", "failure"); got != 0 {
		t.Errorf("got %v failures", got)
	}
}

// A session ticket must not let a client bypass a changed client CA bundle.
func TestClientCAChangeInvalidatesTickets(t *testing.T) {
	t.Parallel()
	pki, next := newTestPKI(t), certificatetest.NewAuthority(t, "next")
	b := brokertest.Start(t, pki.listeners, func(c *broker.Config) { c.TLS.ClientAuth = certificate.Required })
	config := pki.client(pkix.Name{CommonName: "alice"})
	config.ClientSessionCache = tls.NewLRUClientSessionCache(8)
	for i, resumed := range []bool{false, true} {
		p := mustDialTLS(t, b.SSL, config)
		p.versions() // reading also receives the session ticket
		if got := p.Conn.(*tls.Conn).ConnectionState().DidResume; got != resumed {
			t.Errorf("connection %d: resumed %v, want %v", i, got, resumed)
		}
	}
	pki.trust(next.Cert)
	if text, err := b.ReloadFiles(watch.TriggerSignal); err != nil {
		t.Fatal(text, err)
	}
	p, err := dialTLS(t, b.SSL, config)
	if err == nil {
		_, err = p.Read(make([]byte, 1))
	}
	if err == nil {
		t.Error("the old session ticket was accepted")
	}
}

// SNI selects the certificate, and the advertised host unless the listener pins one.
func TestSNI(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	inside := pki.Issue(t, pkix.Name{CommonName: "inside"}, []string{"*.inside.example"})
	for name, data := range map[string][]byte{"in.crt": inside.Cert, "in.key": inside.Key} {
		if err := os.WriteFile(pki.path(name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b := brokertest.Start(t, pki.listeners, func(c *broker.Config) {
		c.TLS.Files.Certs = append(c.TLS.Files.Certs, pki.path("in.crt"))
		c.TLS.Files.Keys = append(c.TLS.Files.Keys, pki.path("in.key"))
		pinned := c.Listeners[2]
		pinned.Name, pinned.Host, pinned.Port, pinned.Pinned = "PINNED", "pinned.example", 19092, true
		c.Listeners = append(c.Listeners, pinned)
	})
	all := b.Listeners()
	for _, c := range []struct{ address, serverName, wantCN, wantHost string }{
		{all[2].Address, "kafka.example", "kafka", "kafka.example"},
		{all[2].Address, "kafka-0.inside.example", "inside", "kafka-0.inside.example"},
		{all[2].Address, "localhost", "kafka", "localhost"},
		{all[4].Address, "kafka.example", "kafka", "pinned.example"},
	} {
		config := pki.client()
		config.ServerName = c.serverName
		p := mustDialTLS(t, c.address, config)
		if got := p.Conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Subject.CommonName; got != c.wantCN {
			t.Errorf("%s: certificate CN = %s, want %s", c.serverName, got, c.wantCN)
		}
		meta := call[message.MetadataResponse](p, 12, &message.MetadataRequest{})
		if got := meta.Brokers[0].Host; got != c.wantHost {
			t.Errorf("%s: advertised host = %s, want %s", c.serverName, got, c.wantHost)
		}
	}
}

func TestStartupRequiresTLSFiles(t *testing.T) {
	t.Parallel()
	pki := newTestPKI(t)
	required := func(c *broker.Config) { c.TLS.ClientAuth, c.TLS.Files.ClientCA = certificate.Required, "" }
	unnamed := func(c *broker.Config) { c.TLS.Files = certificate.Files{} }
	for want, change := range map[string]func(*broker.Config){
		"tls.client.ca.file: required because listener SSL has ssl.client.auth=required":                         required,
		"tls.cert.file: a TLS listener requires a certificate (PEM with tls.key.file, or a PKCS12 or JKS store)": unnamed,
	} {
		if err := startError(t, pki.listeners, change); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	replaceFile(t, pki.path("tls.key"), "none")
	var bad *broker.BadFile
	if err := startError(t, pki.listeners); !errors.As(err, &bad) {
		t.Errorf("got %v, want a bad file", err)
	}
}
