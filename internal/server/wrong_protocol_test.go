package server

import (
	"fmt"
	"strings"
	"testing"
)

func TestProxyProtocolHeaderIsNamedInTheLog(t *testing.T) {
	for version, header := range map[int]string{
		1: "PROXY TCP4 192.0.2.1 192.0.2.2 50000 9092\r\n",
		2: "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00",
	} {
		withTLS, _ := tlsOptions(t)
		for transport, options := range map[string]Options{"plaintext": testOptions(), "TLS": withTLS} {
			t.Run(fmt.Sprintf("version %d, %s", version, transport), func(t *testing.T) {
				s, logs := startObserved(t, options, &handler{serve: echo})
				c := s.dial()
				c.send([]byte(header))
				c.expectClosed()
				s.end()
				got := logs.FilterMessageSnippet("connection closed").All()
				if len(got) != 1 || !strings.HasPrefix(fmt.Sprint(got[0].ContextMap()["error"]), "PROXY protocol") {
					t.Errorf("got the lines %v, want one that names the PROXY protocol", got)
				}
			})
		}
	}
}

func TestAllowedFrameSizeIsNotTakenForAProxyHeader(t *testing.T) {
	if got := wrongProtocol([sizeBytes]byte{'\r', '\n', '\r', '\n'}, 0x0d0a0d0a); got != "" {
		t.Errorf("got the hint %q, want none", got)
	}
}
