package cli

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"net"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

// terminateTLS starts a proxy for a plaintext address. It returns its own address and its CA file.
func terminateTLS(t *testing.T, backend string) (address, caFile string) {
	issuer := httptest.NewTLSServer(nil) // has a certificate for 127.0.0.1
	issuer.Close()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: issuer.TLS.Certificates})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for front, err := listener.Accept(); err == nil; front, err = listener.Accept() {
			go forwardTo(backend, front)
		}
	}()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: issuer.Certificate().Raw})
	return listener.Addr().String(), writeFile(t, string(ca))
}

func forwardTo(backend string, front net.Conn) {
	defer front.Close()
	back, err := net.Dial("tcp", backend)
	if err != nil {
		return
	}
	defer back.Close()
	go func() { _, _ = io.Copy(front, back) }()
	_, _ = io.Copy(back, front)
}

func TestBrokerThatAdvertisesItsOwnPortBehindTLSIsNamed(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	proxy, ca := terminateTLS(t, b.Plain)
	awaitMatch(t, "no connection to "+regexp.QuoteMeta(b.Plain)+`: check advertised\.listeners`, func() string {
		code, _, stderr := runWithInput("", nil, strings.Fields("group list --bootstrap-server "+proxy+" --tls-ca "+ca)...)
		if code != exit.Unreachable {
			t.Fatalf("got exit %d, want %d: %s", code, exit.Unreachable, stderr)
		}
		return stderr
	})
}
