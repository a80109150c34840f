package textfile

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"sync"
)

// Kind is a well-known kind of file.
type Kind int

// The kinds that Detect recognizes.
const (
	Unknown Kind = iota
	BrokerProperties
	ClientProperties
	BrokerYAML // kaasd's own configuration
	Environment
	JAAS
	KafkaUser
	Credentials
	Quotas
	WebConfig
	PEM
	DER
	JKS // includes JCEKS
	PKCS12
)

const useForTLS = "use it for ssl.keystore.location or ssl.truststore.location"

var kinds = [...]struct{ name, advice string }{
	Unknown:          {"an unrecognized file", ""},
	BrokerProperties: {"a Kafka broker properties file", "pass it to kaasd start --config"},
	ClientProperties: {"a Kafka client properties file", "pass it to --command-config"},
	BrokerYAML:       {"a kaasd configuration file", "pass it to kaasd start --config"},
	Environment:      {"a list of environment variables", "export them, or pass the file to docker run --env-file"},
	JAAS:             {"a JAAS configuration", "copy its login module entry into sasl.jaas.config"},
	KafkaUser:        {"a Kubernetes KafkaUser resource", "create the user and its quotas with kaasd user add"},
	Credentials:      {"a kaasd credentials file", "pass it to kaasd start --credentials-file"},
	Quotas:           {"a list of quotas", "pass it to kaasd quota import"},
	WebConfig:        {"a Prometheus web configuration", "use it for http.config.file"},
	PEM:              {"a PEM certificate or key", useForTLS},
	DER:              {"a DER certificate or key", "convert it to PEM with openssl x509 -inform der or openssl pkey -inform der"},
	JKS:              {"a JKS key store", useForTLS + "; for PEM, run keytool -importkeystore -deststoretype PKCS12, then openssl pkcs12 -nodes"},
	PKCS12:           {"a PKCS12 key store", useForTLS + "; for PEM, run openssl pkcs12 -nodes -in FILE"},
}

// String returns a noun phrase such as "a JKS key store".
func (k Kind) String() string { return kinds[k].name }

// Hint returns one line that names the kind and says where such a file belongs.
// It is empty for Unknown.
func (k Kind) Hint() string {
	if k == Unknown {
		return ""
	}
	return fmt.Sprintf("this looks like %s (%s)", k, kinds[k].advice)
}

// Mismatch returns an error with the hint for data if its kind is recognized and
// not accepted. The error reads "expected <want>, but this looks like ...".
func Mismatch(data []byte, want string, accepted ...Kind) error {
	k := Detect(data)
	if k == Unknown || slices.Contains(accepted, k) {
		return nil
	}
	return fmt.Errorf("expected %s, but %s", want, k.Hint())
}

type signature struct {
	kind    Kind
	pattern *regexp.Regexp
}

// signatures are tried in order. JAAS and PEM come last because the other
// formats can embed them.
var signatures = sync.OnceValue(func() []signature {
	const (
		line       = `(?m)^[ \t]*`
		brokerKeys = `((advertised\.)?listeners|listener\.[\w.-]+|(broker|node)\.id|process\.roles|zookeeper\.connect|data\.dir|credentials\.file|` +
			`log\.(dirs?|(retention|segment|flush)[\w.]*)|num\.partitions|auto\.create\.topics\.enable|authorizer\.class\.name|super\.users|` +
			`sasl\.enabled\.mechanisms|quota\.model|http\.listen)`
		clientKeys = `(bootstrap\.servers|security\.protocol|sasl\.(mechanisms?|username|password)|(client|group)\.id)`
	)
	return []signature{
		{KafkaUser, regexp.MustCompile(line + `(- +)?kind: +["']?KafkaUser|"kind"\s*:\s*"KafkaUser`)},
		{Credentials, regexp.MustCompile(`(?s)^\s*\{.*"users"\s*:\s*\[`)},
		{Quotas, regexp.MustCompile(`(?s)^\s*\{.*"quotas"\s*:\s*\[|` +
			`(?m)^(quotas:|(Quota c|SCRAM credential c|C)onfigs for (the default )?(user-principal|client-id|ip) )`)},
		{WebConfig, regexp.MustCompile(`(?m)^(basic_auth_users|tls_server_config|http_server_config):`)},
		{BrokerProperties, regexp.MustCompile(line + brokerKeys + `[ \t]*=`)},
		{BrokerYAML, regexp.MustCompile(`(?m)^` + brokerKeys + `:\s`)},
		{ClientProperties, regexp.MustCompile(line + clientKeys + `[ \t]*[=:]`)},
		{Environment, regexp.MustCompile(line + `(export +)?(KAFKA|KAASD)_\w+=`)},
		{JAAS, regexp.MustCompile(line + `([\w-]+\.)?Kafka(Server|Client)\s*\{`)},
		{PEM, regexp.MustCompile(`(?m)^-----BEGIN [A-Z0-9 ]+-----[ \t]*$`)},
	}
})

// detectLimit is the number of bytes of text that Detect searches.
const detectLimit = 64 << 10

// Detect guesses the kind of a file from its raw or decoded content. The guess
// relies on characteristic keys and does not validate the file.
func Detect(data []byte) Kind {
	if k := detectBinary(data); k != Unknown {
		return k
	}
	text, err := Decode(data)
	if err != nil {
		return Unknown
	}
	for _, s := range signatures() {
		if s.pattern.Match(text[:min(len(text), detectLimit)]) {
			return s.kind
		}
	}
	return Unknown
}

func detectBinary(data []byte) Kind {
	if hasPrefix(data, "\xfe\xed\xfe\xed") || hasPrefix(data, "\xce\xce\xce\xce") {
		return JKS
	}
	// Both other formats are an ASN.1 SEQUENCE. Its tag is also the digit '0',
	// but in UTF-8 no byte in the range of long-form lengths can follow that.
	if len(data) < 10 || data[0] != 0x30 || data[1] > 0x84 {
		return Unknown
	}
	long, content := data[1] >= 0x80, data[2:]
	if long {
		content = content[data[1]&0x7f:]
	}
	switch {
	case bytes.HasPrefix(content, []byte{0x02, 1, 3, 0x30}): // version 3 (RFC 7292, section 4)
		return PKCS12
	case content[0] == 0x02, long && content[0] == 0x30:
		return DER
	}
	return Unknown
}
