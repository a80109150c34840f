package certificate

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"software.sslmate.com/src/go-pkcs12"

	"kaasd/internal/input/textfile"
)

// javaTrustedOID is the attribute with which keytool marks a trusted entry.
const javaTrustedOID = "2.16.840.1.113894.746875.1.1"

var errNoTrustedEntry = errors.New("no separate trusted certificate entry found in the PKCS12 store " +
	"(create a trust store with keytool -importcert, or export PEM with openssl pkcs12 -in FILE -nokeys -out ca.crt)")

func isPKCS12(data []byte) bool { return textfile.Detect(data) == textfile.PKCS12 }

// pkcs12Store is the content of a store that has a private key.
type pkcs12Store struct {
	key    crypto.PrivateKey
	chain  []*x509.Certificate // leaf first
	others []*x509.Certificate
}

// openPKCS12 parses a store with one private key. The certificates are in no
// particular order, and keytool stores an imported CA twice, so the chain is
// rebuilt starting from the key.
func openPKCS12(data []byte, password, setting string) (_ *pkcs12Store, err error) {
	defer recoverPKCS12(&err)
	key, first, rest, err := pkcs12.DecodeChain(data, password)
	if err != nil {
		return nil, pkcs12Error(err, password, setting)
	}
	s := &pkcs12Store{key: key, others: slices.Insert(rest, 0, first)}
	next := slices.IndexFunc(s.others, func(c *x509.Certificate) bool { return keyMatches(key, c) })
	if next < 0 {
		return nil, errors.New("the PKCS12 store holds no certificate for its private key")
	}
	for next >= 0 {
		c := s.others[next]
		s.chain, s.others = append(s.chain, c), slices.Delete(s.others, next, next+1)
		if issuedBy(c, c) {
			break
		}
		next = slices.IndexFunc(s.others, func(issuer *x509.Certificate) bool { return issuedBy(c, issuer) })
	}
	return s, nil
}

func issuedBy(c, issuer *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, issuer.RawSubject) && issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}

// pkcs12Trusted returns the trusted entries of a store and, as in Java, the leaf
// of its key entry. A CA that appears only in the key's chain is not trusted.
func pkcs12Trusted(data []byte, password string) (_ []*x509.Certificate, err error) {
	defer recoverPKCS12(&err)
	if certs, err := pkcs12.DecodeTrustStore(data, password); err == nil && len(certs) > 0 {
		return certs, nil
	}
	s, err := openPKCS12(data, password, trustPasswordSetting)
	switch {
	case errors.Is(err, errStoreWithoutKey):
		return nil, errNoTrustedEntry
	case err != nil:
		return nil, err
	case len(s.chain) == 1 && len(s.others) == 0:
		return s.chain, nil
	case len(s.others) == 0 || !hasTrustedEntry(data, password):
		return nil, errNoTrustedEntry
	}
	// keytool writes a certificate outside the chain only for a trusted entry.
	return append(s.others, s.chain[0]), nil
}

// hasTrustedEntry reports whether a store with a key also has a trusted entry.
// The library exposes the attribute only through this error.
func hasTrustedEntry(data []byte, password string) bool {
	//lint:ignore SA1019 ToPEM is deprecated for its output, which is unused here.
	_, err := pkcs12.ToPEM(data, password)
	return err != nil && strings.Contains(err.Error(), javaTrustedOID)
}

// pkcs12Error translates the library's errors, most of which have no sentinel.
func pkcs12Error(err error, password, setting string) error {
	switch text := err.Error(); {
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return passwordError("PKCS12 store", password, setting)
	case strings.Contains(text, "private key missing"):
		return errStoreWithoutKey
	case strings.Contains(text, "certificate missing"):
		return errEmptyStore
	case strings.Contains(text, "exactly one key bag"):
		return errSeveralKeys
	}
	return fmt.Errorf("cannot read the PKCS12 store (if it is intact, export PEM with openssl pkcs12 -in FILE -nodes): %w", err)
}

// recoverPKCS12 keeps a corrupt store from stopping the broker during a reload:
// crypto/cipher panics on invalid parameters, which come from the file.
func recoverPKCS12(err *error) {
	if recover() != nil {
		*err = errors.New("the PKCS12 store is corrupt")
	}
}
