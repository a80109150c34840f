package certificate

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// The passwords used by testdata/stores/generate.sh.
const (
	storePassword = "store-secret"
	keyPassword   = "key-secret"
)

func readStore(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "stores", name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func wantError(t *testing.T, name string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "-secret") || strings.Contains(err.Error(), "\n") {
		t.Errorf("%s: got error %v, want one line with %q and no password", name, err, want)
	}
}

func TestKeyStores(t *testing.T) {
	cas, err := NewCABundle(Input{Data: readStore(t, "ca.crt")})
	if err != nil {
		t.Fatal(err)
	}
	roots := cas.Pool
	for name, key := range map[string]string{
		"keystore.p12": "", "keystore.jks": keyPassword, "ca-first.p12": storePassword,
		"openssl.p12": "", "openssl-legacy.p12": "", "converted.jks": "",
	} {
		pair, err := ParseKeyPair(readStore(t, name), nil, storePassword, key)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		chains, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: "localhost", Roots: roots})
		if err != nil || len(pair.Certificate) != 2 || !bytes.Equal(pair.Certificate[1], chains[0][1].Raw) {
			t.Errorf("%s: got %d certificates and error %v, want the leaf and its CA", name, len(pair.Certificate), err)
		}
	}
}

func TestTrustStores(t *testing.T) {
	for _, test := range []struct{ file, password, want string }{
		{"truststore.p12", storePassword, "ca"},
		{"truststore.jks", storePassword, "ca"},
		{"truststore.jks", "", "ca"},
		{"keystore.p12", storePassword, "ca localhost"},
		{"keystore.jks", storePassword, "ca localhost"},
		{"ca-first.p12", storePassword, "ca localhost other"},
		{"converted.jks", storePassword, "localhost"}, // the CA is only in the chain
	} {
		certs, err := trustedCertificates(readStore(t, test.file), test.password)
		var names []string
		for _, c := range certs {
			names = append(names, c.Subject.CommonName)
		}
		slices.Sort(names)
		if got := strings.Join(names, " "); err != nil || got != test.want {
			t.Errorf("%s: got %q, %v, want %q", test.file, got, err, test.want)
		}
	}
}

func TestTrustStoreWithoutPasswordMayEndInANewline(t *testing.T) {
	certs, err := trustedCertificates(append(readStore(t, "truststore.jks"), '\n'), "")
	if err != nil || len(certs) != 1 || certs[0].Subject.CommonName != "ca" {
		t.Errorf("got %d certificates, %v, want that of the CA", len(certs), err)
	}
}

func TestKeyStoreErrors(t *testing.T) {
	for _, test := range []struct{ file, password, want string }{
		{"keystore.p12", "", "the PKCS12 store requires a password (set ssl.keystore.password)"},
		{"keystore.jks", "", "the JKS store requires a password (set ssl.keystore.password)"},
		{"keystore.p12", "wrong-secret", "wrong password for the PKCS12 store"},
		{"keystore.jks", "wrong-secret", "wrong password for the JKS store"},
		{"keystore.jks", "\u20ac-secret", "ISO 8859-1"},
		{"keystore.jks", storePassword, "check ssl.key.password"},
		{"truststore.p12", storePassword, "is it the trust store?"},
		{"truststore.jks", storePassword, "is it the trust store?"},
		{"two-keys.p12", storePassword, "more than one private key"},
		{"two-keys.jks", storePassword, "more than one private key"},
	} {
		_, err := ParseKeyPair(readStore(t, test.file), nil, test.password, "")
		wantError(t, test.file, err, test.want)
	}
}

func TestTrustStoreErrors(t *testing.T) {
	for _, test := range []struct{ file, password, want string }{
		{"truststore.p12", "", "set ssl.truststore.password"},
		{"truststore.p12", "wrong-secret", "check ssl.truststore.password"},
		{"truststore.jks", "wrong-secret", "check ssl.truststore.password"},
		// Java trusts none of the CAs in these stores.
		{"openssl-no-key.p12", storePassword, "keytool -importcert"},
		{"openssl.p12", storePassword, "keytool -importcert"},
		{"openssl-legacy.p12", storePassword, "keytool -importcert"},
	} {
		_, err := NewCABundle(Input{Data: readStore(t, test.file), Password: test.password})
		wantError(t, test.file, err, test.want)
	}
}

func TestWrongKindOfFile(t *testing.T) {
	ca, jks := readStore(t, "ca.crt"), readStore(t, "keystore.jks")
	der, _ := pem.Decode(ca)
	for name, test := range map[string]struct {
		cert, key []byte
		want      string
	}{
		"truncated JKS":    {jks[:900], nil, "truncated or corrupt"},
		"truncated PKCS12": {readStore(t, "keystore.p12")[:900], nil, "cannot read the PKCS12 store"},
		"JCEKS":            {append([]byte(jceksMagic), jks[4:]...), nil, "keytool -importkeystore"},
		"store with a key": {jks, ca, "holds its own key"},
		"store as the key": {ca, jks, "use the store as the certificate file"},
		"DER":              {der.Bytes, nil, "openssl x509 -inform der"},
		"properties":       {[]byte("log.dirs=/data\nssl.key.password=key-secret\n"), nil, "properties"},
		"KafkaUser":        {ca, []byte("apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaUser\n"), "KafkaUser"},
	} {
		_, err := ParseKeyPair(test.cert, test.key, storePassword, "")
		wantError(t, name, err, test.want)
	}
}

func TestStoresReload(t *testing.T) {
	f := newFixture(t)
	f.Keys, f.StorePassword, f.KeyPassword, f.TrustStorePassword = nil, storePassword, keyPassword, storePassword
	f.write(f.Certs[0], readStore(t, "openssl.p12"))
	f.trust(f.ca.Cert)
	s := f.run()
	for _, ext := range []string{".jks", ".p12"} {
		pair, err := ParseKeyPair(readStore(t, "keystore"+ext), nil, storePassword, keyPassword)
		if err != nil {
			t.Fatal(err)
		}
		f.trust(readStore(t, "truststore"+ext))
		f.write(f.Certs[0], readStore(t, "keystore"+ext))
		eventually(t, "reload of "+ext, func() bool { return serial(s) == pair.Leaf.SerialNumber.String() })
		f.truncate(f.Certs[0])
		if r := s.Reload("signal"); r.Err == nil {
			t.Errorf("%s: a truncated store was accepted", ext)
		}
		if !accepts(t, s, pair) || accepts(t, s, clientCert(t, f.ca)) {
			t.Errorf("%s: the trust store is not active", ext)
		}
	}
}

func TestPEMLayouts(t *testing.T) {
	f := newFixture(t)
	pair := f.issue()
	chain := string(pair.Cert) + string(f.ca.Cert)
	newlines := func(with string) func(string) string { return strings.NewReplacer("\n", with).Replace }
	for name, save := range map[string]func(string) string{
		"LF": newlines("\n"), "CRLF": newlines("\r\n"), "CR": newlines("\r"),
		"spaces": newlines(" "), "indented": newlines("\n  "), "joined": newlines(""),
		"BOMs":           strings.NewReplacer(pemBegin, "\uFEFF"+pemBegin).Replace,
		"bag attributes": strings.NewReplacer(pemBegin, "Bag Attributes\n    friendlyName: a\n"+pemBegin).Replace,
		"commented out":  func(s string) string { return "# " + newlines("\n# ")(s) + "\n" + s },
		"UTF-16": func(s string) string {
			encoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s)
			return encoded
		},
	} {
		for _, f.Files = range []Files{
			{CertPEM: save(chain), KeyPEM: save(string(pair.Key))},
			{CertPEM: save(string(pair.Key) + chain)},
			{CertPEM: save(chain + string(pair.Key))},
		} {
			f.ClientCAPEM = save(chain)
			s, err := f.open()
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			got := s.current.Load()
			if certs, cas := len(got.pairs[0].TLS.Certificate), got.clientCAs.Count(); certs != 2 || cas != 2 {
				t.Errorf("%s: got a chain of %d and %d CAs, want 2 and 2", name, certs, cas)
			}
		}
	}
}

func FuzzStores(f *testing.F) {
	for _, name := range []string{"converted.jks", "truststore.jks", "openssl.p12", "truststore.p12", "ca.crt"} {
		f.Add(readStore(f, name))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if pair, err := ParseKeyPair(data, nil, storePassword, ""); err == nil && !keyMatches(pair.PrivateKey, pair.Leaf) {
			t.Error("accepted a key that does not match the certificate")
		}
		if certs, err := trustedCertificates(data, ""); err == nil && len(certs) == 0 {
			t.Error("accepted an empty trust store")
		}
	})
}
