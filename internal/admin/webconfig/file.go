package webconfig

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"kaasd/internal/input/textfile"
)

// file is the content of a web config, with the keys of exporter-toolkit. That library is
// not used, because it would add nine modules for these types.
type file struct {
	TLS   tlsSettings  `yaml:"tls_server_config"`
	HTTP  httpSettings `yaml:"http_server_config"`
	Users passwords    `yaml:"basic_auth_users"`
}

// passwords maps usernames to bcrypt hashes.
type passwords map[string]string

type httpSettings struct {
	HTTP2   bool              `yaml:"http2"` // ignored
	Headers map[string]string `yaml:"headers"`
}

// tlsSettings takes the certificate, key and CAs inline or from a file. The file wins.
type tlsSettings struct {
	Cert         string `yaml:"cert"`
	CertFile     string `yaml:"cert_file"`
	Key          string `yaml:"key"`
	KeyFile      string `yaml:"key_file"`
	ClientCA     string `yaml:"client_ca"`
	ClientCAFile string `yaml:"client_ca_file"`

	ClientAuth  string   `yaml:"client_auth_type"`
	AllowedSANs []string `yaml:"client_allowed_sans"` // nil allows every name, and an empty list none

	MinVersion   tlsVersion    `yaml:"min_version"`
	MaxVersion   tlsVersion    `yaml:"max_version"`
	CipherSuites []cipherSuite `yaml:"cipher_suites"`
	Curves       []curve       `yaml:"curve_preferences"`
	PreferServer bool          `yaml:"prefer_server_cipher_suites"` // ignored, as by crypto/tls
}

func (s *tlsSettings) enabled() bool {
	return s.hasClientCA() || cmp.Or(s.Cert, s.CertFile, s.Key, s.KeyFile, s.ClientAuth) != ""
}

func (s *tlsSettings) hasClientCA() bool { return s.ClientCA != "" || s.ClientCAFile != "" }

// resolvePaths makes the relative paths start at dir.
func (s *tlsSettings) resolvePaths(dir string) {
	for _, path := range []*string{&s.CertFile, &s.KeyFile, &s.ClientCAFile} {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(dir, *path)
		}
	}
}

var clientAuthTypes = map[string]tls.ClientAuthType{
	"":                           tls.NoClientCert,
	"NoClientCert":               tls.NoClientCert,
	"RequestClientCert":          tls.RequestClientCert,
	"RequireClientCert":          tls.RequireAnyClientCert, // the former name
	"RequireAnyClientCert":       tls.RequireAnyClientCert,
	"VerifyClientCertIfGiven":    tls.VerifyClientCertIfGiven,
	"RequireAndVerifyClientCert": tls.RequireAndVerifyClientCert,
}

// These types are written as names.
type (
	tlsVersion  uint16
	cipherSuite uint16
	curve       tls.CurveID
)

func (v *tlsVersion) UnmarshalYAML(n *yaml.Node) error {
	return decodeName(n, v, "TLS version", map[string]tlsVersion{
		"TLS10": tls.VersionTLS10, "TLS11": tls.VersionTLS11, "TLS12": tls.VersionTLS12, "TLS13": tls.VersionTLS13,
	})
}

func (c *cipherSuite) UnmarshalYAML(n *yaml.Node) error {
	names := map[string]cipherSuite{}
	for _, suite := range tls.CipherSuites() {
		names[suite.Name] = cipherSuite(suite.ID)
	}
	return decodeName(n, c, "cipher", names)
}

func (c *curve) UnmarshalYAML(n *yaml.Node) error {
	names := map[string]curve{}
	for _, id := range []tls.CurveID{tls.CurveP256, tls.CurveP384, tls.CurveP521, tls.X25519} {
		names[id.String()] = curve(id)
	}
	return decodeName(n, c, "curve", names)
}

// unknownNameError is safe to show, unlike the errors of the YAML library.
type unknownNameError struct{ kind, name string }

func (e *unknownNameError) Error() string {
	return fmt.Sprintf("unknown %s: %s", e.kind, textfile.SafeName(e.name))
}

func decodeName[T any](n *yaml.Node, into *T, kind string, names map[string]T) error {
	var name string
	if err := n.Decode(&name); err != nil {
		return err
	}
	value, known := names[name]
	if !known {
		return &unknownNameError{kind, name}
	}
	*into = value
	return nil
}
