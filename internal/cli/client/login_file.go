package client

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"

	"kaasd/internal/kafka"
)

// LoginFile is a client properties file for one SCRAM user. Kafka's Java clients and
// tools read it, as does --command-config. It refers to no other file, so that it can be
// copied to another machine.
type LoginFile struct {
	Comment        string // one line
	Bootstrap      string
	Mechanism      kafka.ScramMechanism
	User, Password string

	TLS          bool
	CAs          string // PEM; empty selects the system's CAs
	SkipHostname bool   // do not verify the broker's host name
}

// User returns the name that c has logged in with, or "" if the broker has derived the user
// from a certificate or a token.
func (c *Cluster) User() string {
	if l := c.settings.login; !l.token && l.oauth == nil {
		return l.user
	}
	return ""
}

// UsesSASL reports whether c is connected to a listener that other users can log in to.
func (c *Cluster) UsesSASL() bool { return len(c.settings.login.mechanisms) > 0 }

// LoginFile returns a file with which another user connects the way c did. It contains
// none of the secrets of c.
func (c *Cluster) LoginFile(user, password string) LoginFile {
	s := c.settings
	f := LoginFile{Bootstrap: s.address, Mechanism: kafka.ScramSHA512, User: user, Password: password, CAs: s.cas}
	if slices.Contains(s.login.mechanisms, mechanismSCRAM256) {
		f.Mechanism = kafka.ScramSHA256
	}
	if s.tls != nil {
		f.TLS = true
		f.SkipHostname = s.tls.InsecureSkipVerify
	}
	return f
}

// Text returns the content of the file.
func (f LoginFile) Text() string {
	var b strings.Builder
	add := func(key, value string) { fmt.Fprintf(&b, "%s=%s\n", key, escapeProperty(value)) }
	fmt.Fprintf(&b, "# %s\n", f.Comment)
	add("bootstrap.servers", f.Bootstrap)
	if f.TLS {
		add("security.protocol", "SASL_SSL")
	} else {
		add("security.protocol", "SASL_PLAINTEXT")
	}
	add("sasl.mechanism", f.Mechanism.String())
	add("sasl.jaas.config", fmt.Sprintf(`org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`,
		escapeJAAS(f.User), escapeJAAS(f.Password)))
	if f.SkipHostname {
		add("ssl.endpoint.identification.algorithm", "")
	}
	if f.CAs != "" {
		add("ssl.truststore.type", "PEM")
		add("ssl.truststore.certificates", strings.TrimSpace(f.CAs))
	}
	return b.String()
}

var escapeJAAS = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace

// escapeProperty returns a value in ASCII, because Java reads properties as ISO 8859-1.
func escapeProperty(value string) string {
	var b strings.Builder
	units := utf16.Encode([]rune(value))
	for i, unit := range units {
		switch {
		case unit == '\n' && i+1 < len(units) && units[i+1] == ' ': // a continued line loses its leading spaces
			b.WriteString(`\n`)
		case unit == '\\':
			b.WriteString(`\\`)
		case unit == '\n':
			b.WriteString("\\n\\\n  ")
		case unit < ' ' || unit > '~':
			fmt.Fprintf(&b, `\u%04x`, unit)
		default:
			b.WriteByte(byte(unit))
		}
	}
	return b.String()
}
