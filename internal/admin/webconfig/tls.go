package webconfig

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	promconfig "github.com/prometheus/common/config"
	"github.com/prometheus/exporter-toolkit/web"
	"go.uber.org/zap"

	"kaasd/internal/certificate"
	"kaasd/internal/textfile"
	"kaasd/internal/watch"
)

// tlsInputs are the certificates and key of tls_server_config.
type tlsInputs struct{ cert, key, clientCAs certificate.Input }

// readInputs reads the TLS files and sets the checksum of the config.
func (c *config) readInputs(read watch.ReadFunc, content []byte, settings *web.TLSConfig) (tlsInputs, error) {
	h := sha256.New()
	h.Write(content)
	var in tlsInputs
	for _, p := range []struct {
		setting, inline, file string
		into                  *certificate.Input
	}{
		{"cert", settings.TLSCert, settings.TLSCertPath, &in.cert},
		{"key", string(settings.TLSKey), settings.TLSKeyPath, &in.key},
		{"client_ca", settings.ClientCAsText, settings.ClientCAs, &in.clientCAs},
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
func (c *config) loadTLS(read watch.ReadFunc, content []byte, settings *web.TLSConfig) error {
	in, err := c.readInputs(read, content, settings)
	if err != nil || !settings.IsEnabled() {
		return err
	}
	if err := validateTLS(settings); err != nil {
		return err
	}
	if c.pair, err = certificate.NewKeyPair(in.cert, in.key); err != nil {
		return err
	}
	tlsConfig, err := toolkitConfig(settings, c.pair)
	if err != nil {
		return err
	}
	if cmp.Or(settings.ClientCAs, settings.ClientCAsText) != "" {
		if c.clientCAs, err = certificate.NewCABundle(in.clientCAs); err != nil {
			return err
		}
		tlsConfig.ClientCAs = c.clientCAs.Pool
	}
	tlsConfig.Certificates, tlsConfig.GetCertificate = []tls.Certificate{c.pair.TLS}, nil
	c.sans = settings.ClientAllowedSans != nil // an empty list rejects every client
	c.tls = verifyOnResume(tlsConfig)
	return nil
}

// validateTLS checks that the settings are complete and consistent.
func validateTLS(settings *web.TLSConfig) error {
	switch {
	case cmp.Or(settings.TLSCertPath, settings.TLSCert) == "":
		return errors.New("tls_server_config: cert_file is required")
	case cmp.Or(settings.TLSKeyPath, string(settings.TLSKey)) == "":
		return errors.New("tls_server_config: key_file is required")
	case cmp.Or(settings.ClientCAs, settings.ClientCAsText) != "" && (settings.ClientAuth == "" || settings.ClientAuth == "NoClientCert"):
		return errors.New("client_ca_file: has no effect without client certificates (set client_auth_type: RequireAndVerifyClientCert)")
	case cmp.Or(settings.ClientCAs, settings.ClientCAsText) != "":
		return nil
	case settings.ClientAuth == "RequireAndVerifyClientCert", settings.ClientAuth == "VerifyClientCertIfGiven":
		return fmt.Errorf("client_auth_type: %s requires client_ca_file (otherwise every public CA would be trusted)", settings.ClientAuth)
	}
	return nil
}

// toolkitConfig has exporter-toolkit translate the TLS settings other than the
// client CAs. The toolkit requires a key pair and gets it inline: it would block
// on a file that is a pipe, and it reads only strict PEM.
func toolkitConfig(settings *web.TLSConfig, pair *certificate.KeyPair) (*tls.Config, error) {
	key, err := x509.MarshalPKCS8PrivateKey(pair.TLS.PrivateKey)
	if err != nil {
		return nil, err
	}
	inline := *settings
	inline.TLSCertPath, inline.TLSKeyPath, inline.ClientCAs, inline.ClientCAsText = "", "", "", ""
	inline.TLSCert = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.TLS.Leaf.Raw}))
	inline.TLSKey = promconfig.Secret(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	return web.ConfigToTLSConfig(&inline)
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
	if c.verifiesClients() {
		c.clientCAs.LogProblems(log.With(zap.String("config", path)), now)
	}
}

var errNoName = errors.New("client_allowed_sans requires a client certificate")

// verifyOnResume makes client_allowed_sans apply to resumed sessions. crypto/tls skips
// VerifyPeerCertificate for them, so a removed name would keep access until its ticket
// expired.
func verifyOnResume(config *tls.Config) *tls.Config {
	verify := config.VerifyPeerCertificate
	config.VerifyPeerCertificate = nil
	if verify == nil || config.ClientAuth == tls.NoClientCert {
		return config
	}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return errNoName
		}
		return verify([][]byte{state.PeerCertificates[0].Raw}, state.VerifiedChains)
	}
	return config
}

// TLSConfig returns a configuration that follows reloads. It requires TLS to be enabled.
func (g *Guard) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return g.current.Load().tls, nil },
	}
}
