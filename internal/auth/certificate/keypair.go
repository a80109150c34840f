package certificate

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"kaasd/internal/input/watch"
)

// KeyPair is an immutable certificate chain with its private key.
type KeyPair struct {
	TLS      tls.Certificate
	NotAfter time.Time // the earliest expiry in the chain

	origin Input
}

// ParseKeyPair parses a PEM chain and key, a PKCS12 store or a JKS store. An
// empty key means that cert holds the key too. keyPassword applies only to JKS
// and defaults to storePassword.
func ParseKeyPair(cert, key []byte, storePassword, keyPassword string) (tls.Certificate, error) {
	if len(key) == 0 {
		key = cert
	}
	p, err := NewKeyPair(Input{Data: cert, Password: storePassword}, Input{Data: key, Password: keyPassword})
	if err != nil {
		return tls.Certificate{}, err
	}
	return p.TLS, nil
}

// NewKeyPair is like ParseKeyPair, but its errors name the input at fault. If one
// file holds both the chain and the key, pass its data in both inputs.
func NewKeyPair(cert, key Input) (*KeyPair, error) {
	private, chain, err := decodeKeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	if !keyMatches(private, chain[0]) {
		return nil, key.wrap(fmt.Errorf("the private key does not match the first certificate in %s", cmp.Or(cert.name(), "the chain")))
	}
	p := &KeyPair{TLS: tls.Certificate{PrivateKey: private, Leaf: chain[0]}, origin: cert.origin()}
	for _, c := range chain {
		p.TLS.Certificate = append(p.TLS.Certificate, c.Raw)
		p.NotAfter = earlier(p.NotAfter, c.NotAfter)
	}
	return p, nil
}

// decodeKeyPair returns the private key and a chain of at least one certificate.
func decodeKeyPair(cert, key Input) (crypto.PrivateKey, []*x509.Certificate, error) {
	switch {
	case isStore(cert.Data) && !bytes.Equal(cert.Data, key.Data):
		return nil, nil, cert.wrap(errors.New("a PKCS12 or JKS store holds its own key " +
			"(remove the separate key, and set " + storePasswordSetting + " to the password used with keytool or openssl)"))
	case isJKS(cert.Data):
		private, chain, err := jksKeyPair(cert.Data, cert.Password, cmp.Or(key.Password, cert.Password))
		if err != nil {
			return nil, nil, cert.wrap(err)
		}
		return private, chain, nil
	case isPKCS12(cert.Data):
		store, err := openPKCS12(cert.Data, cert.Password, storePasswordSetting)
		if err != nil {
			return nil, nil, cert.wrap(err)
		}
		return store.key, store.chain, nil
	}
	chain, err := pemCertificates(cert.Data, false)
	if err != nil {
		return nil, nil, cert.wrap(err)
	}
	private, err := pemKey(key.Data)
	if err != nil {
		return nil, nil, key.wrap(err)
	}
	return private, chain, nil
}

func keyMatches(key crypto.PrivateKey, c *x509.Certificate) bool {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return false
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(c.PublicKey)
}

// Equal reports whether both pairs have the same chain.
func (p *KeyPair) Equal(other *KeyPair) bool {
	return slices.EqualFunc(p.TLS.Certificate, other.TLS.Certificate, slices.Equal)
}

// CheckValidity returns an error if the chain has expired or is not yet valid.
func (p *KeyPair) CheckValidity(now time.Time) error {
	if from := p.TLS.Leaf.NotBefore; now.Before(from) {
		return &watch.RetryError{Err: p.origin.wrap(fmt.Errorf("the certificate is not valid before %s (check the system clock)", formatTime(from))), At: from}
	}
	if now.After(p.NotAfter) {
		return p.origin.wrap(fmt.Errorf("a certificate in the chain expired at %s", formatTime(p.NotAfter)))
	}
	return nil
}
