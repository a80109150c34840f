package oauth

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

var modulus = bytes.Repeat([]byte{0xfb}, 256) // its base64 has padding, '+' and '/'

func rsaJWK(id string, encoding *base64.Encoding, n []byte, more string) string {
	return fmt.Sprintf(`{"kty":"RSA","kid":%q,"n":%q,"e":"AQAB"%s}`, id, encoding.EncodeToString(n), more)
}

func TestKeysAreReadAsProvidersWriteThem(t *testing.T) {
	want := &rsa.PublicKey{N: new(big.Int).SetBytes(modulus), E: 65537}
	for name, text := range map[string]string{
		"padded":            rsaJWK("a", base64.URLEncoding, modulus, ""),
		"standard alphabet": rsaJWK("a", base64.StdEncoding, modulus, ""),
		"sign byte":         rsaJWK("a", base64.RawURLEncoding, append([]byte{0}, modulus...), ""),
		"unparsable x5c":    rsaJWK("a", base64.RawURLEncoding, modulus, `,"x5c":["AAAA"]`),
		"hex x5t":           rsaJWK("a", base64.RawURLEncoding, modulus, `,"x5t":"`+strings.Repeat("ab", 20)+`","x5t#S256":"?"`),
		"invalid x5u":       rsaJWK("a", base64.RawURLEncoding, modulus, `,"x5u":"%","key_ops":1`),
	} {
		set, err := parseKeys([]byte(`{"keys":[` + text + `]}`))
		if err != nil || !want.Equal(set.keys[0].Key) || set.keys[0].KeyID != "a" {
			t.Errorf("%s: got %+v, %v; want the key", name, set, err)
		}
	}
}

func TestCoordinatesMayHaveAnyLeadingZeros(t *testing.T) {
	for {
		private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		point, _ := private.PublicKey.Bytes()
		if point[1] != 0 {
			continue
		}
		x, y := point[2:33], append([]byte{0}, point[33:]...)
		encode := base64.StdEncoding.EncodeToString
		set, err := parseKeys(fmt.Appendf(nil, `{"keys":[{"kty":"EC","crv":"P-256","x":%q,"y":%q}]}`, encode(x), encode(y)))
		if err != nil || !private.PublicKey.Equal(set.keys[0].Key) {
			t.Errorf("got %+v, %v; want the key", set, err)
		}
		return
	}
}

func TestSkippedKeysAreReportedOnce(t *testing.T) {
	unusable := rsaJWK("short", base64.RawURLEncoding, modulus[:128], "") + `,{"kty":"RSA","kid":"garbled","n":"!","e":"AQAB"},` +
		`{"kty":"oct","kid":"hmac","k":"aHVudGVyMg"},{"kty":"RSA","kid":"encryption","use":"enc"}`
	const want = `key 1 with ID "short": the RSA key has 1024 bits, and needs at least 2048; key 2 with ID "garbled": n is not base64; ` +
		`key 3 with ID "hmac": the type "oct" is not RSA, EC or OKP`
	if _, err := parseKeys([]byte(`{"keys":[` + unusable + `]}`)); err == nil || !strings.Contains(err.Error(), "("+want+")") {
		t.Errorf("got %v, want %s", err, want)
	}

	path := filepath.Join(t.TempDir(), "jwks.json")
	if err := os.WriteFile(path, []byte(`{"keys":[`+unusable+","+rsaJWK("a", base64.RawURLEncoding, modulus, "")+`]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	core, logs := observer.New(zap.WarnLevel)
	c := &keyCache{options: Options{JWKSURL: "file://" + path}, log: zap.New(core)}
	if err := c.open(); err != nil || c.Reload().Err != nil {
		t.Fatalf("the usable key was not loaded: %v", err)
	}
	if logs.Len() != 1 || logs.FilterField(zap.String("error", want)).Len() != 1 {
		t.Errorf("got %v, want one warning with %s", logs.All(), want)
	}
}

func FuzzParseKeys(f *testing.F) {
	f.Add(`{"keys":[{"kty":"oct","k":"c2VjcmV0"},null,{"kty":"RSA","n":"AQAB","e":"AQAB"}]}`)
	f.Add(`{"keys":[{"kty":"new"},{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		set, err := parseKeys([]byte(text))
		keys := set.keys
		if (err == nil) != (len(keys) > 0) {
			t.Errorf("got %d keys and the error %v", len(keys), err)
		}
		for _, key := range keys {
			if !key.IsPublic() {
				t.Errorf("got a %T, want a public key", key.Key)
			}
		}
	})
}
