package setup

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"time"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
)

const maxCertificateFile = 16 << 20

func readInput(flag, path string) (certificate.Input, error) {
	data, err := textfile.ReadRaw(path, maxCertificateFile)
	if err != nil {
		return certificate.Input{}, exit.Errorf(exit.Input, "%s: %w", flag, err)
	}
	return certificate.Input{Setting: flag, File: path, Data: data}, nil
}

// trustedCAs checks that a client that connects to host will accept the certificate. It
// returns the CAs for the client file in PEM, or "" without TLS or if the system's will do.
func (o Options) trustedCAs(host string) (string, error) {
	if o.CertFile == "" {
		if o.KeyFile != "" || o.CAFile != "" {
			return "", exit.Usagef("--tls-key and --tls-ca need --tls-cert")
		}
		return "", nil
	}
	pair, err := o.keyPair()
	if err != nil {
		return "", err
	}
	leaf := pair.TLS.Leaf
	if err := leaf.VerifyHostname(host); err != nil {
		return "", exit.Errorf(exit.Input, "--tls-cert: %w (pass a name in its subjectAltName with --advertise)", err)
	}
	cas, err := o.roots(leaf)
	if err != nil {
		return "", err
	}
	intermediates := x509.NewCertPool()
	for _, der := range pair.TLS.Certificate[1:] {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return "", exit.Errorf(exit.Input, "--tls-cert: %w", err)
		}
		intermediates.AddCert(c)
	}
	_, err = leaf.Verify(x509.VerifyOptions{Roots: cas.Pool, Intermediates: intermediates})
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return "", exit.Errorf(exit.Input, "--tls-cert: %w (pass the certificate of its CA with --tls-ca)", err)
	}
	if err != nil {
		return "", exit.Errorf(exit.Input, "--tls-cert: %w", err)
	}
	return cas.PEM(), nil
}

func (o Options) keyPair() (*certificate.KeyPair, error) {
	cert, err := readInput("--tls-cert", o.CertFile)
	if err != nil {
		return nil, err
	}
	key := cert
	if o.KeyFile != "" {
		key, err = readInput("--tls-key", o.KeyFile)
		if err != nil {
			return nil, err
		}
	}
	pair, err := certificate.NewKeyPair(cert, key)
	if err != nil && o.KeyFile == "" {
		return nil, exit.Errorf(exit.Input, "%w (--tls-cert takes PEM; pass a separate key with --tls-key)", err)
	}
	if err == nil {
		err = pair.CheckValidity(time.Now())
	}
	return pair, exit.Wrap(exit.Input, err)
}

// roots returns the CAs of --tls-ca, or else leaf if it is self-signed. An empty bundle
// stands for the system's.
func (o Options) roots(leaf *x509.Certificate) (cas certificate.CABundle, err error) {
	var in certificate.Input
	switch {
	case o.CAFile != "":
		in, err = readInput("--tls-ca", o.CAFile)
		if err != nil {
			return cas, err
		}
	case bytes.Equal(leaf.RawIssuer, leaf.RawSubject):
		in.Data = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw})
	default:
		return cas, nil
	}
	cas, err = certificate.NewCABundle(in)
	return cas, exit.Wrap(exit.Input, err)
}
