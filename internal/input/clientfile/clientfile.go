// Package clientfile writes a SCRAM login in the forms that Kafka clients read: Java's properties,
// librdkafka's properties and environment variables.
//
// Every form has one line for each setting, so that grep and sed work on it. A value that a form's
// readers would change is rejected, never written.
package clientfile

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"

	"kaasd/internal/kafka"
)

// Login is what a client needs to connect as one SCRAM user.
type Login struct {
	Comment        string // one line
	Bootstrap      string
	Mechanism      kafka.ScramMechanism
	User, Password string

	TLS          bool
	CAs          string // PEM; empty selects the system's CAs
	SkipHostname bool   // do not verify the broker's host name
}

// Protocol returns the value of security.protocol.
func (l Login) Protocol() string {
	if l.TLS {
		return "SASL_SSL"
	}
	return "SASL_PLAINTEXT"
}

// JAAS returns the value of sasl.jaas.config.
func (l Login) JAAS() string {
	return fmt.Sprintf(`org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`,
		EscapeJAAS(l.User), EscapeJAAS(l.Password))
}

type setting struct{ key, value string }

// settings returns those that all forms have, followed by the credentials.
func (l Login) settings(credentials ...setting) []setting {
	return append([]setting{
		{"bootstrap.servers", l.Bootstrap}, {"security.protocol", l.Protocol()}, {"sasl.mechanism", l.Mechanism.String()},
	}, credentials...)
}

// librdkafkaSettings returns all but the CAs.
func (l Login) librdkafkaSettings() []setting {
	all := l.settings(setting{"sasl.username", l.User}, setting{"sasl.password", l.Password})
	if l.SkipHostname {
		all = append(all, setting{"ssl.endpoint.identification.algorithm", "none"})
	}
	return all
}

// Text returns the properties for Kafka's Java clients and tools. They can hold any login, and refer
// to no other file.
func (l Login) Text() string {
	all := l.settings(setting{"sasl.jaas.config", l.JAAS()})
	if l.SkipHostname {
		all = append(all, setting{"ssl.endpoint.identification.algorithm", ""})
	}
	if l.CAs != "" {
		all = append(all, setting{"ssl.truststore.type", "PEM"})
		all = append(all, setting{"ssl.truststore.certificates", strings.TrimSpace(l.CAs)})
	}
	text := "# " + l.Comment + "\n"
	for _, s := range all {
		text += s.key + "=" + EscapeProperty(s.value) + "\n"
	}
	return text
}

// maxLibrdkafkaLine is what kcat 1.7 reads as one line.
const maxLibrdkafkaLine = 510

// Librdkafka returns the properties for kcat and librdkafka's bindings. Their readers have no escapes,
// so the caller stores the CAs at caPath. With an empty caPath they are in ssl.ca.pem instead, where
// the reader must turn each \n into a line break.
func (l Login) Librdkafka(caPath string) (string, error) {
	all := l.librdkafkaSettings()
	if l.CAs != "" && caPath != "" {
		all = append(all, setting{"ssl.ca.location", caPath})
	}
	text := "# " + l.Comment + "\n"
	for _, s := range all {
		line := s.key + "=" + s.value
		var problem string
		switch {
		case strings.Contains(s.value, `\`), strings.ContainsFunc(s.value, unicode.IsControl):
			problem = "contains a backslash or a control character"
		case s.value != strings.TrimSpace(s.value):
			problem = "starts or ends with whitespace"
		case len(line) > maxLibrdkafkaLine:
			problem = fmt.Sprintf("needs a line of more than %d bytes", maxLibrdkafkaLine)
		}
		if problem != "" {
			return "", fmt.Errorf("%s %s, which a file for librdkafka cannot hold", s.key, problem)
		}
		text += line + "\n"
	}
	if l.CAs != "" && caPath == "" {
		text += "ssl.ca.pem=" + EscapeProperty(l.CAs) + "\n"
	}
	return text, nil
}

var jaasEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)

// EscapeJAAS escapes a value for double quotes in a login module.
func EscapeJAAS(value string) string { return jaasEscapes.Replace(value) }

// EscapeProperty returns a value as one line of ASCII, because Java reads properties as ISO 8859-1.
func EscapeProperty(value string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(value)) {
		switch {
		case unit == '\\':
			b.WriteString(`\\`)
		case unit == '\n':
			b.WriteString(`\n`)
		case unit < ' ' || unit > '~':
			fmt.Fprintf(&b, `\u%04x`, unit)
		default:
			b.WriteByte(byte(unit))
		}
	}
	return b.String()
}
