package certificate

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"testing"

	"kaasd/internal/auth/certificate/certificatetest"
)

// Any input yields a usable set or an error.
func FuzzSet(f *testing.F) {
	ca := certificatetest.NewAuthority(f, "ca")
	cert, key := ca.Issue(f, pkix.Name{CommonName: "kafka"}, []string{"kafka.example"}).Write(f, f.TempDir())
	good := content{}
	for _, path := range []string{cert, key} {
		data, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		good[path] = data
	}
	f.Add(good[cert], good[key], good[cert])
	f.Add(good[key], good[cert], []byte{})
	f.Add(append(good[cert], good[cert]...), good[key], []byte("no PEM"))
	f.Add([]byte{}, good[key], pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("no DER")}))
	f.Fuzz(func(t *testing.T, cert, key, cas []byte) {
		files := Files{Certs: []string{"cert"}, Keys: []string{"key"}}
		if len(cas) > 0 {
			files.ClientCA = "ca"
		}
		s, err := parse(files, content{"cert": cert, "key": key, "ca": cas}, tls.VersionTLS12, 0)
		if err != nil {
			return
		}
		if s.configs[None] == nil || len(s.pairs) != 1 || s.pairs[0].TLS.Leaf == nil || s.pairs[0].NotAfter.IsZero() {
			t.Errorf("a set that cannot be used: %+v", s)
		}
		if (s.configs[Required] != nil) != (s.clientCAs.Count() > 0) {
			t.Errorf("%d CAs, has a client auth configuration: %t", s.clientCAs.Count(), s.configs[Required] != nil)
		}
	})
}
