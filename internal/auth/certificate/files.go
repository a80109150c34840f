package certificate

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"kaasd/internal/input/watch"
)

// maxSize is the file size limit in bytes, about four times a bundle of all public CAs.
const maxSize = 1 << 20

// ErrKeyRequired is a configuration error that Validate cannot detect: no key is
// set, and the certificate file turns out not to hold one.
var ErrKeyRequired = errors.New("tls.key.file: required")

// Files locates the key pairs and client CAs. A file is PEM, PKCS12 or JKS,
// recognized by content. File contents are reloaded; the fields are not.
type Files struct {
	Certs    []string // PEM chains, leaf first, or key stores (tls.cert.file)
	Keys     []string // one PEM key for each of Certs; empty if those hold their keys (tls.key.file)
	ClientCA string   // PEM bundle or trust store for client certificates (tls.client.ca.file)

	CertPEM     string // inline alternative to Certs (ssl.keystore.certificate.chain)
	KeyPEM      string // inline alternative to Keys (ssl.keystore.key)
	ClientCAPEM string // inline alternative to ClientCA (ssl.truststore.certificates)

	StorePassword      string // ssl.keystore.password
	KeyPassword        string // ssl.key.password; JKS only, defaults to StorePassword
	TrustStorePassword string // ssl.truststore.password
}

// HasClientCA reports whether CAs for client certificates are configured.
func (f Files) HasClientCA() bool { return f.ClientCA != "" || f.ClientCAPEM != "" }

// Validate checks that the fields are consistent. It reads no files.
func (f Files) Validate() error {
	certs, keys := len(f.certs(nil)), len(f.keys(nil))
	switch {
	case f.CertPEM != "" && len(f.Certs) > 0:
		return errors.New("tls.cert.file: cannot be combined with ssl.keystore.certificate.chain")
	case f.KeyPEM != "" && len(f.Keys) > 0:
		return errors.New("tls.key.file: cannot be combined with ssl.keystore.key")
	case f.ClientCAPEM != "" && f.ClientCA != "":
		return errors.New("tls.client.ca.file: cannot be combined with ssl.truststore.certificates")
	case certs == 0 && keys == 0:
		return errors.New("tls.cert.file: a TLS listener requires a certificate (PEM with tls.key.file, or a PKCS12 or JKS store)")
	case certs == 0:
		return errors.New("tls.cert.file: required when a private key is set")
	case keys != 0 && keys != certs:
		return fmt.Errorf("tls.key.file: %d keys for %d certificates (list one key per certificate, in the same order)", keys, certs)
	}
	return nil
}

// content maps each path to the bytes of its file.
type content map[string][]byte

func (f Files) certs(c content) []Input {
	return c.inputs("tls.cert.file", f.Certs, "ssl.keystore.certificate.chain", f.CertPEM, f.StorePassword)
}

func (f Files) keys(c content) []Input {
	return c.inputs("tls.key.file", f.Keys, "ssl.keystore.key", f.KeyPEM, f.KeyPassword)
}

// clientCAs returns at most one input.
func (f Files) clientCAs(c content) []Input {
	return c.inputs("tls.client.ca.file", []string{f.ClientCA}, "ssl.truststore.certificates", f.ClientCAPEM, f.TrustStorePassword)
}

// inputs returns the inline PEM if it is set, and otherwise one input per path.
func (c content) inputs(fileSetting string, paths []string, inlineSetting, inline, password string) []Input {
	if inline != "" {
		return []Input{{Setting: inlineSetting, Data: []byte(inline)}}
	}
	var all []Input
	for _, path := range paths {
		if path != "" {
			all = append(all, Input{Setting: fileSetting, File: path, Data: c[path], Password: password})
		}
	}
	return all
}

// onDisk returns the inputs that are files, without their data.
func (f Files) onDisk() []Input {
	all := slices.Concat(f.certs(nil), f.keys(nil), f.clientCAs(nil))
	return slices.DeleteFunc(all, func(in Input) bool { return in.File == "" })
}

// paths returns the distinct file paths, sorted.
func (f Files) paths() []string {
	var all []string
	for _, in := range f.onDisk() {
		all = append(all, in.File)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// read reads each file once and reports every file that cannot be read.
func (f Files) read(readFile watch.ReadFunc) (content, error) {
	c := content{}
	var errs readErrors
	for _, in := range f.onDisk() {
		if _, ok := c[in.File]; ok {
			continue
		}
		data, err := readFile(in.File, maxSize)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", in.Setting, err))
			continue
		}
		c[in.File] = data
	}
	if errs != nil {
		return nil, errs
	}
	return c, nil
}

// readErrors is like errors.Join, but its text is a single line.
type readErrors []error

func (e readErrors) Error() string {
	return strings.ReplaceAll(errors.Join(e...).Error(), "\n", "; ")
}

func (e readErrors) Unwrap() []error { return e }

// sum hashes the files to detect changes.
func (f Files) sum(c content) [sha256.Size]byte {
	h := sha256.New()
	for _, path := range f.paths() {
		fmt.Fprintf(h, "%d ", len(c[path]))
		h.Write(c[path])
	}
	return [sha256.Size]byte(h.Sum(nil))
}

func (f Files) keyPairs(c content) ([]*KeyPair, error) {
	var pairs []*KeyPair
	keys := f.keys(c)
	for i, cert := range f.certs(c) {
		key := cert
		key.Password = f.KeyPassword
		if i < len(keys) {
			key = keys[i]
		}
		pair, err := NewKeyPair(cert, key)
		if len(keys) == 0 && errors.Is(err, errNoKey) {
			return nil, fmt.Errorf("%w: %s holds no private key", ErrKeyRequired, cert.name())
		}
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, pair)
	}
	return pairs, nil
}
