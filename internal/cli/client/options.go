package client

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/cli/exit"
)

// Input is the value of a flag or environment variable, with the name to use
// for it in errors.
type Input struct{ Name, Value string }

// Options configure a connection to a Kafka cluster. All are optional, and the
// others take precedence over the properties in CommandConfig.
type Options struct {
	Bootstrap        Input // comma-separated host:port; the default is localhost:9092
	CommandConfig    Input // path of a Java or librdkafka client properties file
	ClientID         string
	SASLUser         string
	SASLPasswordFile string
	SASLPassword     string // instead of SASLPasswordFile
	CAFile           string // enables TLS

	// Profile stands in for CommandConfig, unless Bootstrap names another broker.
	Profile *Profile

	// ForStatus asks kaasd for the tenant's status allowance, which works at the tenant's limits.
	ForStatus bool

	// Warnf reports security properties that have no effect and, from another goroutine, a throttle.
	Warnf func(format string, args ...any)
}

// settings are the Options combined with the files that they name.
type settings struct {
	address  string
	clientID string
	tls      *tls.Config // nil for plaintext
	cas      string      // tls.RootCAs in PEM
	login    login
	notef    func(format string, args ...any) // optional
}

var securityProtocols = []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}

// ignoredProperties affect security in other clients but are not implemented here.
var ignoredProperties = []string{
	"config.providers", "sasl.client.callback.handler.class", "ssl.cipher.suites", "ssl.crl.location",
	"ssl.engine.factory.class", "enable.ssl.certificate.verification", "sasl.login.class",
}

func (o Options) resolve() (settings, error) {
	props, err := o.properties()
	if err != nil {
		return settings{}, err
	}
	return o.combine(props)
}

func (o Options) combine(props properties) (s settings, err error) {
	for _, key := range ignoredProperties {
		o.warnIgnored(props.get(key), "not supported")
	}
	if hasCustomLoginHandler(props) {
		o.warnIgnored(props.get(loginHandlerKey), "kaasd cannot run this class, which may log in as another user")
	}
	s.clientID = cmp.Or(o.ClientID, props.get("client.id").value, "kaasd-cli")
	if s.address, err = o.address(props); err != nil {
		return s, err
	}
	p := props.get("security.protocol")
	protocol := strings.ToUpper(cmp.Or(p.value, "PLAINTEXT"))
	if !slices.Contains(securityProtocols, protocol) {
		return s, p.errorf("must be one of %s", strings.Join(securityProtocols, ", "))
	}
	if strings.HasSuffix(protocol, "SSL") || o.CAFile != "" {
		if s.tls, s.cas, err = o.tlsConfig(props); err != nil {
			return s, err
		}
	} else {
		o.warnIgnored(props.get("ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location"), "security.protocol is "+protocol)
	}
	switch {
	case o.SASLUser != "" || o.SASLPasswordFile != "":
		s.login, err = o.loginFromFlags(s.tls != nil)
	case strings.HasPrefix(protocol, "SASL"):
		s.login, err = loginFromProperties(props)
	default:
		o.warnIgnored(props.get("sasl.jaas.config", "sasl.username"), "security.protocol is "+protocol)
	}
	return s, err
}

func (o Options) warnIgnored(p property, reason string) {
	if p.value != "" && o.Warnf != nil {
		o.Warnf("warning: %s is ignored: %s", p.source, reason)
	}
}

func (o Options) address(props properties) (string, error) {
	if o.Bootstrap.Value != "" {
		address, err := ParseBootstrap(o.Bootstrap.Value)
		if err != nil {
			return "", exit.Usagef("%s: %w", o.Bootstrap.Name, err)
		}
		return address, nil
	}
	p := props.get("bootstrap.servers", "metadata.broker.list")
	address, err := ParseBootstrap(cmp.Or(p.value, "localhost:9092"))
	if err != nil {
		return "", p.errorf("must be a comma-separated list of host:port (such as localhost:9092)")
	}
	return address, nil
}

var protocolPrefix = regexp.MustCompile(`^[\w.%-]*://`)

// ParseBootstrap normalizes a list of addresses. Like the Java client, it
// ignores a PROTOCOL:// prefix and a trailing comma.
func ParseBootstrap(list string) (string, error) {
	addresses := strings.Split(strings.TrimRight(list, ", "), ",")
	for i, text := range addresses {
		addresses[i] = protocolPrefix.ReplaceAllString(strings.TrimSpace(text), "")
		host, port, splitErr := net.SplitHostPort(addresses[i])
		n, err := strconv.ParseUint(port, 10, 16)
		if splitErr != nil || err != nil || n == 0 || host == "" || mayContainSecret(host) {
			return "", fmt.Errorf("%q is not host:port (such as localhost:9092)", redact(addresses[i]))
		}
	}
	return strings.Join(addresses, ","), nil
}
