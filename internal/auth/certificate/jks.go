package certificate

import (
	"bytes"
	"crypto"
	"crypto/sha1"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/pavlo-v-chernykh/keystore-go/v4"

	"kaasd/internal/input/textfile"
)

const (
	jceksMagic = "\xce\xce\xce\xce"

	// The digest that ends a store is of the password, this text and all bytes before it.
	jksDigestSalt = "Mighty Aphrodite"

	convertToPKCS12 = "convert with keytool -importkeystore -srckeystore FILE -destkeystore store.p12 -deststoretype PKCS12"
)

// isJKS also matches JCEKS, so that openJKS can explain how to convert it.
func isJKS(data []byte) bool { return textfile.Detect(data) == textfile.JKS }

// jksPassword encodes a password for the library, which treats each byte as one
// Java char.
func jksPassword(password string) ([]byte, error) {
	var encoded []byte
	for _, r := range password {
		if r > 0xff {
			return nil, errors.New("JKS passwords must consist of ISO 8859-1 characters (change with keytool -storepasswd or -keypasswd)")
		}
		encoded = append(encoded, byte(r))
	}
	return encoded, nil
}

// openJKS parses a store. As in Java, an empty password skips the integrity
// check; certificates in a JKS store are not encrypted.
func openJKS(data []byte, password, setting string) (keystore.KeyStore, error) {
	store := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases())
	if bytes.HasPrefix(data, []byte(jceksMagic)) {
		return store, errors.New("JCEKS stores are not supported (" + convertToPKCS12 + ")")
	}
	encoded, err := jksPassword(password)
	if err != nil {
		return store, err
	}
	rest := bytes.NewReader(data)
	switch err := store.Load(rest, encoded); {
	case err == nil:
		return store, nil
	case err.Error() != "got invalid digest": // the library has no sentinel error
		return store, fmt.Errorf("the JKS store is truncated or corrupt: %w", err)
	case password != "":
		return store, passwordError("JKS store", password, setting)
	}
	// The library cannot skip the check, so it gets the digest of an empty password.
	entries := data[:len(data)-rest.Len()-sha1.Size]
	digest := sha1.Sum(slices.Concat([]byte(jksDigestSalt), entries))
	return store, store.Load(bytes.NewReader(slices.Concat(entries, digest[:])), nil)
}

// jksKeyPair returns the only private key of a store and its chain.
func jksKeyPair(data []byte, storePassword, keyPassword string) (crypto.PrivateKey, []*x509.Certificate, error) {
	store, err := openJKS(data, storePassword, storePasswordSetting)
	if err != nil {
		return nil, nil, err
	}
	aliases := slices.DeleteFunc(store.Aliases(), store.IsTrustedCertificateEntry)
	switch {
	case len(aliases) == 0:
		return nil, nil, errStoreWithoutKey
	case len(aliases) > 1:
		return nil, nil, errSeveralKeys
	}
	encoded, err := jksPassword(keyPassword)
	if err != nil {
		return nil, nil, err
	}
	entry, err := store.GetPrivateKeyEntry(aliases[0], encoded)
	switch {
	case err != nil && keyPassword == "":
		return nil, nil, passwordError("JKS store", "", storePasswordSetting)
	case err != nil:
		return nil, nil, passwordError("key in the JKS store", keyPassword, keyPasswordSetting)
	}
	key, err := parseKey(entry.PrivateKey)
	if err != nil {
		return nil, nil, err
	}
	chain, err := parseJKSCertificates(entry.CertificateChain)
	return key, chain, err
}

// jksTrusted returns the certificates that Java trusts: the trusted entries and
// the leaf of each key entry.
func jksTrusted(data []byte, password string) ([]*x509.Certificate, error) {
	store, err := openJKS(data, password, trustPasswordSetting)
	if err != nil {
		return nil, err
	}
	var trusted []keystore.Certificate
	for _, alias := range store.Aliases() {
		if entry, err := store.GetTrustedCertificateEntry(alias); err == nil {
			trusted = append(trusted, entry.Certificate)
		} else if chain, err := store.GetPrivateKeyEntryCertificateChain(alias); err == nil && len(chain) > 0 {
			trusted = append(trusted, chain[0])
		}
	}
	return parseJKSCertificates(trusted)
}

func parseJKSCertificates(entries []keystore.Certificate) ([]*x509.Certificate, error) {
	if len(entries) == 0 {
		return nil, errEmptyStore
	}
	var certs []*x509.Certificate
	for i, entry := range entries {
		c, err := x509.ParseCertificate(entry.Content)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", i+1, err)
		}
		certs = append(certs, c)
	}
	return certs, nil
}
