// Package oauthtest issues signed tokens for tests.
package oauthtest

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"kaasd/internal/auth/oauth"
)

// Claims are the claims of a token.
type Claims = map[string]any

// Signer is a signing key.
type Signer struct {
	JWKS    []byte
	Path    string        // of a file with the JWKS
	Options oauth.Options // accepts the signer's tokens

	t      testing.TB
	signer jose.Signer
}

// NewSigner generates a key.
func NewSigner(t testing.TB) *Signer {
	s := &Signer{t: t, Path: filepath.Join(t.TempDir(), "jwks.json"), Options: oauth.DefaultOptions()}
	s.Options.JWKSURL, s.Options.Issuer, s.Options.Audiences = "file://"+s.Path, "issuer", []string{"kafka"}
	_, private, err := ed25519.GenerateKey(nil)
	s.must(err)
	key := jose.JSONWebKey{Key: private, KeyID: rand.Text()}
	s.signer, err = jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: key}, nil)
	s.must(err)
	s.JWKS, err = json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{key.Public()}})
	s.must(err)
	s.must(os.WriteFile(s.Path, s.JWKS, 0o600))
	return s
}

// Token returns a token for alice that is valid for an hour, unless overrides change that.
func (s *Signer) Token(overrides Claims) string {
	defaults := Claims{"sub": "alice", "iss": "issuer", "aud": "kafka", "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.Signed(s.signer).Claims(defaults).Claims(overrides).Serialize()
	s.must(err)
	return token
}

func (s *Signer) must(err error) {
	if err != nil {
		s.t.Fatal(err)
	}
}
