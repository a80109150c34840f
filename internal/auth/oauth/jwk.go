package oauth

import (
	"bytes"
	"cmp"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/go-jose/go-jose/v4"
	josejson "github.com/go-jose/go-jose/v4/json" // matches member names case-sensitively
)

const (
	minRSABits = 2048 // RFC 7518, section 3.3

	maxSkippedKeys = 10 // that are described
)

// keySet is a parsed JWKS.
type keySet struct {
	keys    []jose.JSONWebKey // public signing keys
	skipped string            // the IDs of the unusable signing keys, with the causes
}

// parseKeys parses a JWKS. It skips keys that it cannot use (RFC 7517, section 5), and fails
// if none is left.
func parseKeys(data []byte) (keySet, error) {
	var document struct{ Keys []json.RawMessage }
	if json.Unmarshal(data, &document) != nil || document.Keys == nil {
		return keySet{}, errors.New(`not a JWKS: expected a JSON object with a "keys" array (use the provider's jwks_uri)`)
	}
	var set keySet
	var skipped []string
	for i, raw := range document.Keys {
		var members jwk
		err := josejson.Unmarshal(raw, &members)
		if members.Use != "" && members.Use != "sig" {
			continue
		}
		var key jose.JSONWebKey
		if err == nil {
			key, err = members.publicKey()
		}
		switch {
		case err == nil:
			set.keys = append(set.keys, key)
		case len(skipped) < maxSkippedKeys:
			skipped = append(skipped, fmt.Sprintf("key %d with ID %.100q: %.200v", i+1, members.ID, err))
		}
	}
	set.skipped = strings.Join(skipped, "; ")
	if len(set.keys) == 0 {
		return keySet{}, fmt.Errorf("the JWKS has no usable signing key (%s)", cmp.Or(set.skipped, "it lists none"))
	}
	return set, nil
}

// jwk holds the members of a key that verification needs. Providers publish others, such
// as x5c and x5t, in forms that go-jose rejects.
type jwk struct {
	Type      string `json:"kty"`
	ID        string `json:"kid,omitempty"`
	Use       string `json:"use,omitempty"`
	Algorithm string `json:"alg,omitempty"`
	Curve     string `json:"crv,omitempty"`
	N         string `json:"n,omitempty"`
	E         string `json:"e,omitempty"`
	X         string `json:"x,omitempty"`
	Y         string `json:"y,omitempty"`
}

// coordinateBytes is the size of x and y on each elliptic curve (RFC 7518, section 6.2.1).
var coordinateBytes = map[string]int{"P-256": 32, "P-384": 48, "P-521": 66}

func (k jwk) publicKey() (key jose.JSONWebKey, err error) {
	if k.Type != "RSA" && k.Type != "EC" && k.Type != "OKP" {
		return key, fmt.Errorf("the type %.20q is not RSA, EC or OKP", k.Type)
	}
	size := coordinateBytes[k.Curve]
	if err := errors.Join(normalize("n", &k.N, 0), normalize("e", &k.E, 0), normalize("x", &k.X, size), normalize("y", &k.Y, size)); err != nil {
		return key, err
	}
	data, _ := json.Marshal(k) // cannot fail for strings
	if err := key.UnmarshalJSON(data); err != nil {
		return key, err
	}
	if public, isRSA := key.Key.(*rsa.PublicKey); isRSA && public.N.BitLen() < minRSABits {
		return key, fmt.Errorf("the RSA key has %d bits, and needs at least %d", public.N.BitLen(), minRSABits)
	}
	if !key.Valid() {
		return key, errors.New("the key is invalid")
	}
	return key, nil
}

var toURLAlphabet = strings.NewReplacer("+", "-", "/", "_")

// normalize rewrites a member, which may be padded or in the standard alphabet, as
// base64url. Unless size is 0, it is a number that gets leading zeros up to that many bytes.
func normalize(name string, member *string, size int) error {
	if *member == "" {
		return nil
	}
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(toURLAlphabet.Replace(*member), "="))
	if err != nil {
		return fmt.Errorf("%s is not base64", name)
	}
	if size > 0 {
		data = bytes.TrimLeft(data, "\x00")
		data = append(make([]byte, max(size-len(data), 0)), data...)
	}
	*member = base64.RawURLEncoding.EncodeToString(data)
	return nil
}
