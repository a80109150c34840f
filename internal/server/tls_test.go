package server

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/limit"
)

// staticTLS is a TLSSource that never changes.
type staticTLS struct{ config *tls.Config }

func (f staticTLS) Config() *tls.Config { return f.config }

// newCertificate creates a self-signed certificate.
func newCertificate(t testing.TB, names ...string) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		Subject:      pkix.Name{CommonName: names[0]},
		DNSNames:     names,
		NotBefore:    time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC), // synctest time starts in 2000
		NotAfter:     time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA:         true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// tlsOptions returns options with a TLS listener for kafka.example and *.pods.example,
// and a matching client configuration.
func tlsOptions(t testing.TB) (Options, *tls.Config) {
	t.Helper()
	pair := newCertificate(t, "kafka.example", "*.pods.example")
	o := testOptions()
	o.Listeners[0] = Listener{
		Name: "SSL", Protocol: SSL, Address: "127.0.0.1:0", Host: "127.0.0.1",
		TLS: staticTLS{&tls.Config{Certificates: []tls.Certificate{pair}}},
	}
	roots := x509.NewCertPool()
	roots.AddCert(pair.Leaf)
	return o, &tls.Config{RootCAs: roots, ServerName: "kafka.example"}
}

// encrypted puts TLS over a client's connection.
func (c *client) encrypted(config *tls.Config) *client {
	return &client{tls.Client(c.Conn, config), c.t}
}

func TestTLSEcho(t *testing.T) {
	for name, version := range map[string]uint16{"1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13} {
		t.Run(name, func(t *testing.T) {
			o, config := tlsOptions(t)
			config.MinVersion, config.MaxVersion = version, version
			r := start(t, o, &handler{serve: echo})
			c := r.dial().encrypted(config)
			for _, size := range []int{0, 4, 508, 4097, 16384, 262145, 5<<20 + 3} {
				body := bytes.Repeat([]byte{byte(size)}, size)
				go c.Write(framed(body))
				if !bytes.Equal(c.receive(), body) {
					t.Errorf("frame of %d bytes was not echoed intact", size)
				}
			}
			if n := r.value("kaasd_tls_handshakes_total", "SSL", "success"); n != 1 {
				t.Errorf("got %v handshakes, want 1", n)
			}
			if got := c.Conn.(*tls.Conn).ConnectionState().Version; got != version {
				t.Errorf("got TLS %x, want %x", got, version)
			}
		})
	}
}

// startObserved is start with captured logs.
func startObserved(t *testing.T, o Options, h Handler) (*testServer, *observer.ObservedLogs) {
	t.Helper()
	core, logs := observer.New(zap.InfoLevel)
	r := prepare(t, o, h, zap.New(core))
	if err := r.Listen(); err != nil {
		t.Fatal(err)
	}
	r.run()
	return r, logs
}

// loggedErrors returns the error fields of the lines with the given message.
func loggedErrors(logs *observer.ObservedLogs, message string) []string {
	var all []string
	for _, e := range logs.FilterMessage(message).All() {
		all = append(all, fmt.Sprint(e.ContextMap()["error"]))
	}
	return all
}

func TestInvalidHandshakesAreLogged(t *testing.T) {
	const failed, foreign = "TLS handshake failed", "non-TLS data on a TLS listener, connection closed"
	tests := map[string]struct{ sent, message, reason string }{
		"plain client":     {"\x00\x00\x00\x14\x00\x12\x00\x00\x00\x00\x00\x01", foreign, "plaintext client on a TLS listener (check the client's security.protocol): tls: first record does not look like a TLS handshake"},
		"HTTP":             {"GET / HTTP/1.1\r\n\r\n", foreign, "HTTP request on a Kafka listener (use the http.listen address): tls: first record does not look like a TLS handshake"},
		"noise":            {"\xffhello world", foreign, "unknown protocol: tls: first record does not look like a TLS handshake"},
		"oversized record": {"\x16\x03\x01\xff\xff\x01\x00", failed, "invalid TLS record: tls: oversized record received with length 65535"},
		"cut off":          {"\x16\x03\x01\x00", failed, "client disconnected during the handshake"},
		"long hello":       {"\x16\x03\x01\x00\x04\x01\xff\xff\xff", failed, "tls: handshake message of length 16777215 bytes exceeds maximum of 65536 bytes"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			o, _ := tlsOptions(t)
			r, logs := startObserved(t, o, &handler{serve: echo})
			c := r.dial()
			c.send([]byte(test.sent))
			c.Conn.(*net.TCPConn).CloseWrite()
			io.Copy(io.Discard, c)
			eventually(t, "the error is logged", func() bool { return logs.Len() > 1 }) // the first line is "listening"
			if n := r.value("kaasd_tls_handshakes_total", "SSL", "failure"); n != 1 {
				t.Errorf("got %v failures, want 1", n)
			}
			if diff := cmp.Diff([]string{test.reason}, loggedErrors(logs, test.message)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestTCPProbeIsNotHandshakeFailure(t *testing.T) {
	o, _ := tlsOptions(t)
	r, logs := startObserved(t, o, &handler{serve: echo})
	r.dial().Close()
	eventually(t, "the connection is accepted and closed", func() bool {
		return r.value("kaasd_connections_accepted_total", "SSL") == 1 && r.Connections() == 0
	})
	if n := r.value("kaasd_tls_handshakes_total", "SSL", "failure"); n != 0 {
		t.Errorf("got %v failures, want 0", n)
	}
	if got := loggedErrors(logs, "TLS handshake failed"); got != nil {
		t.Errorf("got %q in the log", got)
	}
}

func TestTLSOnAPlainPort(t *testing.T) {
	r, logs := startObserved(t, testOptions(), &handler{serve: echo})
	if err := tls.Client(r.dial().Conn, &tls.Config{InsecureSkipVerify: true}).Handshake(); err == nil {
		t.Error("handshake succeeded, want an error")
	}
	eventually(t, "the error is logged", func() bool { return logs.Len() > 1 })
	if diff := cmp.Diff([]string{"TLS client on a plaintext listener (check the client's security.protocol)"}, loggedErrors(logs, "invalid request frame, connection closed")); diff != "" {
		t.Error(diff)
	}
}

func TestHandshakeTimesOut(t *testing.T) {
	o, _ := tlsOptions(t)
	bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
		began := time.Now()
		c := r.pipe()
		c.send([]byte("\x16\x03\x01\x01\x00")) // announces 256 bytes, which then arrive one per second
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() {
			for {
				time.Sleep(time.Second)
				if _, err := c.Write([]byte{1}); err != nil {
					return
				}
			}
		})
		c.expectClosed()
		if took := time.Since(began); took != o.LoginTimeout {
			t.Errorf("closed after %v, want %v", took, o.LoginTimeout)
		}
		if n := r.value("kaasd_tls_handshakes_total", "SSL", "failure"); n != 1 {
			t.Errorf("got %v failures, want 1", n)
		}
	})
}

func TestHandshakeHoldsCPUSlotOnlyWhileComputing(t *testing.T) {
	for name, version := range map[string]uint16{"1.2": tls.VersionTLS12, "1.3": tls.VersionTLS13} {
		t.Run(name, func(t *testing.T) {
			o, config := tlsOptions(t)
			config.MaxVersion = version
			bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
				for range 2 * limit.CPUSlots() {
					r.pipe().send([]byte("\x16\x03\x01\x01\x00")) // then stalls
				}
				synctest.Wait()
				if n := slotsInUse(r.handshakes.cpu); n != 0 {
					t.Errorf("%d CPU slots held by handshakes that wait for the peer, want 0", n)
				}
				for range limit.CPUSlots() {
					acquireCPU(r.handshakes.cpu)
				}
				c := r.pipe().encrypted(config)
				responded := make(chan string, 1)
				go func() {
					c.Write(framed([]byte("secret")))
					responded <- string(c.receive())
				}()
				synctest.Wait()
				if n := r.value("kaasd_tls_handshakes_total", "SSL", "success"); n != 0 {
					t.Errorf("%v handshakes finished without a CPU slot", n)
				}
				for range limit.CPUSlots() {
					r.handshakes.cpu.Release(1)
				}
				if got := <-responded; got != "secret" || slotsInUse(r.handshakes.cpu) != 0 {
					t.Errorf("got %q with %d CPU slots in use", got, slotsInUse(r.handshakes.cpu))
				}
			})
		})
	}
}

// With all slots taken, a TLS client waits for an eviction. Plaintext listeners are
// unaffected.
func TestConcurrentHandshakesAreLimited(t *testing.T) {
	o, config := tlsOptions(t)
	o.Listeners = append(o.Listeners, testOptions().Listeners[0])
	synctest.Test(t, func(t *testing.T) {
		r := prepare(t, o, &handler{serve: echo}, zap.NewNop())
		acceptors := make([]*pipeListener, 2)
		for i := range acceptors {
			acceptors[i] = &pipeListener{conns: make(chan net.Conn), done: make(chan struct{})}
			r.acceptors[i].setSocket(acceptors[i])
		}
		r.run()
		for i := range o.Handshakes {
			r.pipeFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}))
		}
		began := time.Now()
		near, far := net.Pipe()
		c := &client{near, t}
		went := make(chan time.Duration, 1)
		go func() {
			acceptors[0].conns <- &addrConn{far, netip.AddrFrom4([4]byte{10, 1, 0, 0})}
			went <- time.Since(began)
		}()
		synctest.Wait()
		if got := r.value("kaasd_connections_accepted_total", "SSL"); got != 512 || len(went) > 0 {
			t.Errorf("%v connections are accepted, want 512 and the next one not", got)
		}
		plain, there := net.Pipe()
		acceptors[1].conns <- there
		p := &client{plain, t}
		p.send(framed([]byte("plain")))
		if got := string(p.receive()); got != "plain" || time.Since(began) != 0 {
			t.Errorf("got %q after %v, want an immediate response", got, time.Since(began))
		}
		if waited := <-went; waited < handshakeGrace || waited > handshakeGrace+2*evictInterval {
			t.Errorf("accepted after %v, want about %v", waited, handshakeGrace)
		}
		tlsClient := c.encrypted(config)
		tlsClient.send(framed([]byte("secret")))
		if got := string(tlsClient.receive()); got != "secret" {
			t.Errorf("got %q", got)
		}
		near.Close()
		plain.Close()
		r.end()
	})
}

// blockedReader is a connection that never reads.
type blockedReader struct {
	net.Conn
	until chan struct{}
}

func (d *blockedReader) Read([]byte) (int, error) {
	<-d.until
	return 0, io.EOF
}

func TestBlockedHandshakeWriteHoldsNoCPUSlot(t *testing.T) {
	o, config := tlsOptions(t)
	bubble(t, o, &handler{serve: echo}, func(t *testing.T, r *testServer) {
		var peers sync.WaitGroup
		defer peers.Wait()
		until := make(chan struct{})
		defer close(until)
		for range limit.CPUSlots() {
			d := &blockedReader{r.pipe(), until}
			peers.Go(func() { _ = tls.Client(d, config).Handshake() })
			synctest.Wait()
		}
		began := time.Now()
		c := r.pipe().encrypted(config)
		c.send(framed([]byte("a")))
		c.receive()
		if took := time.Since(began); took != 0 {
			t.Errorf("got a response after %v, want no delay", took)
		}
	})
}

func TestHandshakeSlotsAreReleased(t *testing.T) {
	o, config := tlsOptions(t)
	o.Handshakes, o.MaxConnectionsPerIP = 1, 1
	r := start(t, o, &handler{serve: echo})
	for range 3 {
		c := r.dial().encrypted(config)
		c.send(framed([]byte("a")))
		c.receive()
		r.dial().expectClosed() // one too many
		c.Close()
		eventually(t, "the connection is closed", func() bool { return r.Connections() == 0 })
		r.dial().Close()
		eventually(t, "the connection is closed", func() bool { return r.Connections() == 0 })
		bad := r.dial()
		bad.send([]byte("GET / HTTP"))
		io.Copy(io.Discard, bad)
		eventually(t, "the connection is closed", func() bool { return r.Connections() == 0 })
	}
}

// Early write deadlines must not break TLS, and a stalled client is disconnected.
func TestSlowReaderOverTLS(t *testing.T) {
	o, config := tlsOptions(t)
	body := bytes.Repeat([]byte("x"), 100<<10)
	response := func(context.Context, *Request) (Response, error) { return reply(body), nil }
	bubble(t, o, &handler{serve: response}, func(t *testing.T, r *testServer) {
		c := r.pipe().encrypted(config)
		c.send(framed(nil))
		got := make([]byte, 4+len(body))
		for at := 0; at < len(got)/2; {
			time.Sleep(o.WriteTimeout - time.Second)
			n, err := c.Read(got[at:min(at+16<<10, len(got))])
			if err != nil {
				t.Fatalf("after %d bytes: %v", at, err)
			}
			at += n
		}
		began := time.Now()
		time.Sleep(o.WriteTimeout + lingerTime + time.Second)
		synctest.Wait()
		if n := r.Connections(); n != 0 {
			t.Errorf("still open %v after the last read", time.Since(began))
		}
	})
}

func TestAdvertisedHostFollowsSNI(t *testing.T) {
	tests := map[string]struct {
		serverName string
		pinned     bool
		want       string
	}{
		"the name of the certificate":   {"kafka.example", false, "kafka.example"},
		"a name that a wildcard covers": {"a.pods.example", false, "a.pods.example"},
		"another name":                  {"other.example", false, "127.0.0.1"},
		"no name":                       {"", false, "127.0.0.1"},
		"pinned host":                   {"kafka.example", true, "127.0.0.1"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			o, config := tlsOptions(t)
			o.Listeners[0].Pinned = test.pinned
			config.ServerName, config.InsecureSkipVerify = test.serverName, true
			info := make(chan Conn, 1)
			r := start(t, o, &connectHandler{handler{serve: echo}, info, nil})
			c := r.dial().encrypted(config)
			c.send(framed(nil))
			c.receive()
			got := <-info
			if got.Listener.Host != test.want || got.TLS == nil || got.TLS.ServerName != test.serverName {
				t.Errorf("advertised %s for %v, want %s", got.Listener.Host, got.TLS, test.want)
			}
		})
	}
}

// connectHandler reports connections and optionally rejects them.
type connectHandler struct {
	handler
	info   chan Conn
	reject error
}

func (m *connectHandler) Connect(c Conn) (Session, error) {
	if m.info != nil {
		m.info <- c
	}
	if m.reject != nil {
		return nil, m.reject
	}
	return m.handler.Connect(c)
}

func TestConnectErrorClosesConnection(t *testing.T) {
	o, config := tlsOptions(t)
	r, logs := startObserved(t, o, &connectHandler{reject: errors.New("no rule matches")})
	c := r.dial().encrypted(config)
	c.expectClosed()
	eventually(t, "the error is logged", func() bool { return logs.Len() > 1 })
	if n := r.value("kaasd_tls_handshakes_total", "SSL", "success"); n != 1 {
		t.Errorf("got %v handshakes, want 1", n)
	}
	if diff := cmp.Diff([]string{"no rule matches"}, loggedErrors(logs, "connection rejected")); diff != "" {
		t.Error(diff)
	}
}

func TestPeerGoneWhileParkedOverTLS(t *testing.T) {
	o, config := tlsOptions(t)
	ended := make(chan error, 1)
	r := start(t, o, parking(ended))
	c := r.dial().encrypted(config)
	c.send(framed([]byte("park")))
	eventually(t, "it is parked", func() bool { return len(r.pausedConns(nil, nil)) == 1 })
	c.send(framed([]byte("more"))) // unread data must not hide the EOF
	c.Close()
	if err := <-ended; err == nil {
		t.Error("the request was not ended")
	}
}

func TestShutdownSendsCloseNotify(t *testing.T) {
	o, config := tlsOptions(t)
	r := start(t, o, &handler{serve: echo})
	c := r.dial().encrypted(config)
	c.send(framed(nil))
	c.receive()
	go r.end()
	if n, err := c.Read(make([]byte, 1)); n != 0 || err != io.EOF {
		t.Errorf("got %d bytes and %v, want EOF", n, err)
	}
}
