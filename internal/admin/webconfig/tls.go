package webconfig

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
)

// tlsInputs are the certificates and key of tls_server_config.
type tlsInputs struct{ cert, key, clientCAs certificate.Input }

// readInputs reads the TLS files and sets the checksum of the config.
func (c *config) readInputs(read watch.ReadFunc, content []byte, settings *tlsSettings) (tlsInputs, error) {
	h := sha256.New()
	h.Write(content)
	var in tlsInputs
	for _, p := range []struct {
		setting, inline, file string
		into                  *certificate.Input
	}{
		{"cert", settings.Cert, settings.CertFile, &in.cert},
		{"key", settings.Key, settings.KeyFile, &in.key},
		{"client_ca", settings.ClientCA, settings.ClientCAFile, &in.clientCAs},
	} {
		if p.file == "" {
			*p.into = certificate.Input{Setting: p.setting, Data: []byte(p.inline)}
			continue
		}
		data, err := read(p.file, maxSize)
		if err != nil {
			return in, fmt.Errorf("%s_file: %w", p.setting, err)
		}
		// The format has no field for a store password.
		if kind := textfile.Detect(data); kind == textfile.JKS || kind == textfile.PKCS12 {
			return in, fmt.Errorf("%s_file: %s: expected PEM, but %s", p.setting, p.file, kind.Hint())
		}
		fmt.Fprintf(h, "%d ", len(data))
		h.Write(data)
		*p.into = certificate.Input{Setting: p.setting + "_file", File: p.file, Data: data}
	}
	h.Sum(c.sum[:0])
	return in, nil
}

// loadTLS builds the TLS configuration, if TLS is enabled. Unlike exporter-toolkit it
// does not reread the key pair for each handshake, so a partly replaced pair breaks
// nothing.
func (c *config) loadTLS(read watch.ReadFunc, content []byte, settings *tlsSettings) error {
	in, err := c.readInputs(read, content, settings)
	if err != nil || !settings.enabled() {
		return err
	}
	if err := validateTLS(settings); err != nil {
		return err
	}
	if c.pair, err = certificate.NewKeyPair(in.cert, in.key); err != nil {
		return err
	}
	tlsConfig, err := newTLSConfig(settings)
	if err != nil {
		return err
	}
	if settings.hasClientCA() {
		if c.clientCAs, err = certificate.NewCABundle(in.clientCAs); err != nil {
			return err
		}
		tlsConfig.ClientCAs = c.clientCAs.Pool
	}
	tlsConfig.Certificates = []tls.Certificate{c.pair.TLS}
	c.sans = settings.AllowedSANs != nil
	for _, name := range settings.AllowedSANs {
		if strings.Contains(name, " - ") { // no kind of SAN has a space
			c.joinedSAN = name
		}
	}
	c.tls = tlsConfig
	return nil
}

// validateTLS checks that the settings are complete and consistent.
func validateTLS(settings *tlsSettings) error {
	switch {
	case cmp.Or(settings.CertFile, settings.Cert) == "":
		return errors.New("tls_server_config: cert_file is required")
	case cmp.Or(settings.KeyFile, settings.Key) == "":
		return errors.New("tls_server_config: key_file is required")
	case settings.hasClientCA() && (settings.ClientAuth == "" || settings.ClientAuth == "NoClientCert"):
		return errors.New("client_ca_file: has no effect without client certificates (set client_auth_type: RequireAndVerifyClientCert)")
	case settings.hasClientCA():
		return nil
	case settings.ClientAuth == "RequireAndVerifyClientCert", settings.ClientAuth == "VerifyClientCertIfGiven":
		return fmt.Errorf("client_auth_type: %s requires client_ca_file (otherwise every public CA would be trusted)", settings.ClientAuth)
	}
	return nil
}

// newTLSConfig translates the settings other than certificates.
func newTLSConfig(settings *tlsSettings) (*tls.Config, error) {
	clientAuth, known := clientAuthTypes[settings.ClientAuth]
	if !known {
		return nil, fmt.Errorf("client_auth_type: %w", &unknownNameError{"type", settings.ClientAuth})
	}
	config := &tls.Config{MinVersion: uint16(settings.MinVersion), MaxVersion: uint16(settings.MaxVersion), ClientAuth: clientAuth}
	for _, suite := range settings.CipherSuites {
		config.CipherSuites = append(config.CipherSuites, uint16(suite))
	}
	for _, id := range settings.Curves {
		config.CurvePreferences = append(config.CurvePreferences, tls.CurveID(id))
	}
	config.VerifyConnection = certificate.CheckClientNames
	if settings.AllowedSANs != nil && clientAuth != tls.NoClientCert {
		// crypto/tls skips VerifyPeerCertificate for resumed sessions, where a removed name
		// would keep access until its ticket expired.
		config.VerifyConnection = func(state tls.ConnectionState) error {
			return cmp.Or(certificate.CheckClientNames(state), verifySANs(state, settings.AllowedSANs))
		}
	}
	return config, nil
}

func verifySANs(state tls.ConnectionState, allowed []string) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("client_allowed_sans requires a client certificate")
	}
	leaf := state.PeerCertificates[0]
	for _, name := range allowed {
		switch {
		case slices.Contains(leaf.DNSNames, name),
			slices.Contains(leaf.EmailAddresses, name),
			slices.ContainsFunc(leaf.IPAddresses, func(ip net.IP) bool { return ip.String() == name }),
			slices.ContainsFunc(leaf.URIs, func(uri *url.URL) bool { return uri.String() == name }):
			return nil
		}
	}
	return errors.New("the client certificate has no name in client_allowed_sans")
}

// checkValidity checks the validity periods of certificates that are not already active.
// Skipping the active ones keeps an expired certificate from blocking other changes.
func (c *config) checkValidity(active *config, now time.Time) error {
	if c.tls == nil { // checkTransition ensures that active.tls is nil too
		return nil
	}
	if !c.pair.Equal(active.pair) {
		if err := c.pair.CheckValidity(now); err != nil {
			return err
		}
	}
	if !c.verifiesClients() || active.verifiesClients() && c.clientCAs.Equal(active.clientCAs) {
		return nil
	}
	return c.clientCAs.CheckValidity(now)
}

// verifiesClients reports whether the client CAs are used.
func (c *config) verifiesClients() bool { return c.tls.ClientAuth >= tls.VerifyClientCertIfGiven }

// notAfter returns the earliest expiry among the certificates in use.
func (c *config) notAfter(loaded time.Time) time.Time {
	notAfter := c.pair.NotAfter
	if !c.verifiesClients() || c.clientCAs.Count() == 0 {
		return notAfter
	}
	if trusted := c.clientCAs.NotAfter(loaded); trusted.Before(notAfter) {
		return trusted
	}
	return notAfter
}

func (c *config) logProblems(log *zap.Logger, path string, now time.Time) {
	if c.tls == nil {
		return
	}
	if err := c.pair.CheckValidity(now); err != nil {
		log.Error("the HTTP endpoints serve a certificate that clients will reject", zap.String("file", path), zap.Error(err))
	}
	if c.joinedSAN != "" {
		log.Warn(`client_allowed_sans: several items are read as one name (give each "-" of the list the same indentation)`,
			zap.String("file", path), zap.String("name", c.joinedSAN))
	}
	if c.verifiesClients() {
		c.clientCAs.LogProblems(log.With(zap.String("config", path)), now)
	}
}

// TLSConfig returns a configuration that follows reloads. It requires TLS to be enabled.
func (g *Guard) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return g.current.Load().tls, nil },
	}
}
