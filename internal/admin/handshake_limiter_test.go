package admin

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/limit"
)

// With one slot, a second handshake waits until the first reads, writes, closes or
// starts a request.
func TestHandshakeConcurrencyIsLimited(t *testing.T) {
	buffer := make([]byte, 1)
	for name, end := range map[string]func(c *handshakeConn){
		"reads":                     func(c *handshakeConn) { go c.Read(buffer) },
		"writes":                    func(c *handshakeConn) { go c.Write(buffer) },
		"is closed":                 func(c *handshakeConn) { c.Close() },
		"has a request":             func(c *handshakeConn) { c.markEstablished() },
		"has a request, and closes": func(c *handshakeConn) { c.markEstablished(); c.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				slots := semaphore.NewWeighted(1)
				begin := func() (*handshakeConn, net.Conn, chan struct{}) {
					near, far := net.Pipe()
					c, read := &handshakeConn{Conn: near, slots: slots}, make(chan struct{})
					go func() {
						_, _ = c.Read(make([]byte, 1))
						close(read)
					}()
					_, _ = far.Write([]byte{1})
					synctest.Wait()
					return c, far, read
				}
				first, firstPeer, read := begin()
				<-read
				second, secondPeer, read := begin()
				select {
				case <-read:
					t.Error("both handshakes run at once")
				default:
				}
				end(first)
				<-read // synctest reports a deadlock if the slot is not released
				second.Close()
				if !slots.TryAcquire(1) {
					t.Error("the slot was not released")
				}
				first.Close()
				firstPeer.Close()
				secondPeer.Close()
			})
		})
	}
}

func TestCloseDuringWaitReleasesSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := &handshakeConn{Conn: near, slots: semaphore.NewWeighted(1)}
		c.slots.TryAcquire(1) // held by another connection
		go c.Read(make([]byte, 1))
		_, _ = far.Write([]byte{1})
		synctest.Wait()
		c.Close()
		c.slots.Release(1)
		synctest.Wait()
		if !c.slots.TryAcquire(1) {
			t.Error("the slot was not released")
		}
	})
}

// Handshakes succeed while more requests are in progress than there are slots.
func TestRequestsHoldNoHandshakeSlot(t *testing.T) {
	ca := certificatetest.NewAuthority(t, "test CA")
	dir := t.TempDir()
	ca.Issue(t, pkix.Name{}, nil).Write(t, dir)
	path := filepath.Join(dir, "web.yml")
	put(t, path, "tls_server_config:\n  cert_file: tls.crt\n  key_file: tls.key\n")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.Cert)
	config := &tls.Config{RootCAs: roots, ServerName: "localhost"}
	deps, address, remaining := fakeDeps(), "", limit.CPUSlots()
	post := func() {
		remaining--
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 10 * time.Second}, "tcp", address, config)
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		fmt.Fprint(conn, "POST /-/reload HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\nConnection: close\r\n\r\n") // no body follows, so no read releases a slot
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			t.Error(err)
		}
	}
	deps.Reload = func(context.Context) (string, error) { // each request starts the next before it responds
		if remaining >= 0 {
			post()
		}
		return "", nil
	}
	address = running(t, New(Options{Listen: "127.0.0.1:0", Lifecycle: true, WebConfig: mustOpen(t, path, zap.NewNop())}, deps, zap.NewNop()))
	post()
	if remaining >= 0 {
		t.Errorf("%d requests were not sent", remaining+1)
	}
}
