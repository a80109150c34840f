package server

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/netip"
	"testing"

	"go.uber.org/zap"
)

func TestAdvertisedHostFollowsConnection(t *testing.T) {
	const gateway, own, sibling, loopback = "192.0.2.1", "192.0.2.2", "192.0.2.3", "127.0.0.1"
	container := []netip.Addr{netip.MustParseAddr(gateway)}
	cert := &tls.Config{Certificates: []tls.Certificate{{Leaf: &x509.Certificate{DNSNames: []string{"localhost", "kafka.example"}}}}}
	for name, tt := range map[string]struct {
		container                []netip.Addr
		tls                      *tls.Config
		sni, local, remote, want string
	}{
		"published port":        {container, nil, "", own, gateway, "localhost"},
		"rootless container":    {container, nil, "", own, own, "localhost"},
		"sibling container":     {container, nil, "", own, sibling, own},
		"pod or machine":        {nil, nil, "", own, gateway, own},
		"port forward":          {nil, nil, "", loopback, loopback, loopback},
		"IPv6":                  {nil, nil, "", "2001:db8::1", "2001:db8::2", "2001:db8::1"},
		"SNI":                   {container, cert, "kafka.example", own, gateway, "kafka.example"},
		"unknown SNI":           {nil, cert, "other.example", own, sibling, own},
		"local TLS without SNI": {nil, cert, "", loopback, loopback, "localhost"},
	} {
		s := &Server{options: Options{ContainerHost: tt.container}, log: zap.NewNop()}
		for pinned, want := range map[bool]string{false: tt.want, true: "configured"} {
			c := Conn{
				Listener: Listener{Host: "configured", PerConnection: true, Pinned: pinned}, TLS: &tls.ConnectionState{ServerName: tt.sni},
				Local: &net.TCPAddr{IP: net.ParseIP(tt.local)}, Remote: &net.TCPAddr{IP: net.ParseIP(tt.remote)},
			}
			if s.advertise(&c, tt.tls); c.Listener.Host != want {
				t.Errorf("%s: got %s, want %s", name, c.Listener.Host, want)
			}
		}
	}
}
