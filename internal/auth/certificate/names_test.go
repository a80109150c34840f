package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
)

func TestClientNamesConsistOfStrings(t *testing.T) {
	name := func(value any) pkix.Name {
		cn := []int{2, 5, 4, 3}
		return pkix.Name{Names: []pkix.AttributeTypeAndValue{{Type: cn, Value: "alice"}, {Type: cn, Value: value}}}
	}
	usual := &x509.Certificate{Subject: name("a"), Issuer: name("ca")}
	for _, c := range []struct {
		name     string
		chain    []*x509.Certificate
		accepted bool
	}{
		{"no certificate", nil, true},
		{"strings", []*x509.Certificate{usual, usual}, true},
		{"subject", []*x509.Certificate{{Subject: name([]byte("a")), Issuer: name("ca")}}, false},
		{"issuer", []*x509.Certificate{{Subject: name("a"), Issuer: name(nil)}}, false},
		{"intermediate", []*x509.Certificate{usual, {Subject: name(int64(1))}}, false},
	} {
		if err := CheckClientNames(tls.ConnectionState{PeerCertificates: c.chain}); (err == nil) != c.accepted {
			t.Errorf("%s: got %v, want it accepted: %t", c.name, err, c.accepted)
		}
	}
}
