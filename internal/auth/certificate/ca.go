package certificate

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/input/watch"
)

// CABundle is an immutable set of trusted certificates. The zero value is empty.
type CABundle struct {
	Pool *x509.CertPool // nil if the bundle is empty

	certs  []*x509.Certificate
	origin Input
}

// NewCABundle parses a PEM bundle, a PKCS12 trust store or a JKS trust store. Its errors name the input.
func NewCABundle(in Input) (CABundle, error) {
	certs, err := trustedCertificates(in.Data, in.Password)
	if err != nil {
		return CABundle{}, in.wrap(err)
	}
	b := CABundle{Pool: x509.NewCertPool(), certs: certs, origin: in.origin()}
	for _, c := range certs {
		b.Pool.AddCert(c)
	}
	return b, nil
}

func trustedCertificates(data []byte, password string) ([]*x509.Certificate, error) {
	switch {
	case isJKS(data):
		return jksTrusted(data, password)
	case isPKCS12(data):
		return pkcs12Trusted(data, password)
	}
	return pemCertificates(data, true)
}

// Count returns the number of certificates.
func (b CABundle) Count() int { return len(b.certs) }

// PEM returns the certificates in PEM, whatever format they were read from.
func (b CABundle) PEM() string {
	var text []byte
	for _, c := range b.certs {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return string(text)
}

// Equal reports whether both bundles hold the same certificates in the same order.
func (b CABundle) Equal(other CABundle) bool {
	return slices.EqualFunc(b.certs, other.certs, (*x509.Certificate).Equal)
}

// CheckValidity returns an error if the bundle has certificates but none is valid
// at now, so that every client would be rejected.
func (b CABundle) CheckValidity(now time.Time) error {
	var from, last time.Time
	for _, c := range b.certs {
		switch {
		case now.After(c.NotAfter):
			last = later(last, c.NotAfter)
		case now.Before(c.NotBefore):
			from = earlier(from, c.NotBefore)
		default:
			return nil
		}
	}
	switch {
	case !from.IsZero():
		return &watch.RetryError{Err: b.origin.wrap(fmt.Errorf("no CA certificate is valid before %s (check the system clock)", formatTime(from))), At: from}
	case !last.IsZero():
		return b.origin.wrap(fmt.Errorf("all CA certificates have expired, the last at %s", formatTime(last)))
	}
	return nil
}

// NotAfter returns the earliest expiry after the load time, so that a retired CA
// left in the bundle does not keep an expiry alert firing. If every certificate
// had already expired, it returns the latest expiry.
func (b CABundle) NotAfter(loaded time.Time) time.Time {
	var first, last time.Time
	for _, c := range b.certs {
		last = later(last, c.NotAfter)
		if !loaded.After(c.NotAfter) {
			first = earlier(first, c.NotAfter)
		}
	}
	if first.IsZero() {
		return last
	}
	return first
}

// LogProblems logs the certificates that have expired or cannot act as a CA.
func (b CABundle) LogProblems(log *zap.Logger, now time.Time) {
	if err := b.CheckValidity(now); err != nil {
		log.Error("no valid client CA; all client certificates are rejected", zap.Error(err))
		return
	}
	var expired, leaves []string
	for _, c := range b.certs {
		switch {
		case now.After(c.NotAfter):
			expired = append(expired, fmt.Sprintf("%s, until %s", displayName(c), formatTime(c.NotAfter)))
		case !canSign(c):
			leaves = append(leaves, displayName(c))
		}
	}
	b.warn(log, "some client CAs have expired; certificates they issued are rejected", expired)
	b.warn(log, "some trusted certificates are not CAs; each authenticates only the client that presents it", leaves)
}

const maxLoggedNames = 10

func (b CABundle) warn(log *zap.Logger, message string, names []string) {
	if len(names) == 0 {
		return
	}
	log.Warn(message, zap.String("setting", b.origin.Setting), zap.String("file", b.origin.File),
		zap.Int("count", len(names)), zap.Strings("certificates", names[:min(len(names), maxLoggedNames)]))
}

// canSign reports whether crypto/x509 accepts c as an issuer. Certificates before
// version 3 have no basic constraints and are accepted.
func canSign(c *x509.Certificate) bool {
	if c.Version >= 3 && !c.BasicConstraintsValid || c.BasicConstraintsValid && !c.IsCA {
		return false
	}
	return c.KeyUsage == 0 || c.KeyUsage&x509.KeyUsageCertSign != 0
}

func displayName(c *x509.Certificate) string {
	if name := c.Subject.String(); name != "" {
		return name
	}
	return "serial " + c.SerialNumber.Text(16)
}
