package webconfig

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"slices"
	"testing"
)

func TestTLSSettingsReachTheServer(t *testing.T) {
	f, err := decode("web.yml", []byte(`tls_server_config:
  client_auth_type: RequireClientCert
  max_version: TLS12
  cipher_suites: [TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256]
  curve_preferences: [X25519, CurveP384]
  client_allowed_sans: [a.example, a@example.org, 10.0.0.1, "spiffe://example/a"]`))
	if err != nil {
		t.Fatal(err)
	}
	c, err := newTLSConfig(&f.TLS)
	if err != nil {
		t.Fatal(err)
	}
	if c.ClientAuth != tls.RequireAnyClientCert || c.MinVersion != tls.VersionTLS12 || c.MaxVersion != tls.VersionTLS12 ||
		!slices.Equal(c.CipherSuites, []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}) ||
		!slices.Equal(c.CurvePreferences, []tls.CurveID{tls.X25519, tls.CurveP384}) {
		t.Errorf("got %+v", c)
	}
	for leaf, want := range map[*x509.Certificate]bool{
		{DNSNames: []string{"b.example", "a.example"}}:                      true,
		{EmailAddresses: []string{"a@example.org"}}:                         true,
		{IPAddresses: []net.IP{net.IPv4(10, 0, 0, 1)}}:                      true,
		{URIs: []*url.URL{{Scheme: "spiffe", Host: "example", Path: "/a"}}}: true,
		{DNSNames: []string{"*.example"}}:                                   false,
		{IPAddresses: []net.IP{net.IPv4(10, 0, 0, 2)}}:                      false,
	} {
		if err := c.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}}); (err == nil) != want {
			t.Errorf("%v %v %v %v: got %v, want allowed: %t", leaf.DNSNames, leaf.EmailAddresses, leaf.IPAddresses, leaf.URIs, err, want)
		}
	}
	f.TLS.ClientAuth = "Required"
	if _, err := newTLSConfig(&f.TLS); err == nil {
		t.Error("an unknown client_auth_type was accepted")
	}
}
