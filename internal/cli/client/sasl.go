package client

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/textfile"
)

const (
	mechanismPlain    = "PLAIN"
	mechanismSCRAM256 = "SCRAM-SHA-256"
	mechanismSCRAM512 = "SCRAM-SHA-512"
	mechanismOAuth    = "OAUTHBEARER"
)

// login holds SASL credentials.
type login struct {
	mechanisms     []string // in the order to try; empty without SASL
	user, password string
	token          bool        // user and password are the ID and HMAC of a delegation token
	oauth          *oauthLogin // nil without OAUTHBEARER
}

func (l login) mechanism(name string) sasl.Mechanism {
	switch name {
	case mechanismOAuth:
		return l.oauth.mechanism()
	case mechanismPlain:
		return plain.Auth{User: l.user, Pass: l.password}.AsMechanism()
	case mechanismSCRAM256:
		return scram.Auth{User: l.user, Pass: l.password, IsToken: l.token}.AsSha256Mechanism()
	}
	return scram.Auth{User: l.user, Pass: l.password, IsToken: l.token}.AsSha512Mechanism()
}

// loginFromFlags includes PLAIN only over TLS, because PLAIN sends the password.
func (o Options) loginFromFlags(encrypted bool) (l login, err error) {
	l = login{mechanisms: []string{mechanismSCRAM512, mechanismSCRAM256}, user: o.SASLUser, password: o.SASLPassword}
	if l.password == "" {
		l.password, err = passwordFromFlags(Input{"--sasl-user", o.SASLUser}, Input{"--sasl-password-file", o.SASLPasswordFile})
	}
	if encrypted {
		l.mechanisms = append(l.mechanisms, mechanismPlain)
	}
	return l, err
}

func loginFromProperties(props properties) (login, error) {
	const supported = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"
	p := props.get("sasl.mechanism", "sasl.mechanisms")
	name := strings.ToUpper(p.value)
	switch {
	case name == "":
		return login{}, exit.Errorf(exit.Input, "%s is missing (use %s)", p.source, supported)
	case name == mechanismOAuth:
		return oauthFromProperties(props)
	case !slices.Contains([]string{mechanismPlain, mechanismSCRAM256, mechanismSCRAM512}, name):
		return login{}, p.errorf("unsupported mechanism (use %s)", supported)
	}
	l := login{mechanisms: []string{name}, user: props.get("sasl.username").value, password: props.get("sasl.password").value}
	jaas := props.get("sasl.jaas.config")
	if jaas.value == "" {
		incomplete := l.user == "" || l.password == ""
		if incomplete && props.fromEnv {
			return login{}, exit.Errorf(exit.Input, "%s: KAFKA_SASL_USERNAME or KAFKA_SASL_PASSWORD is missing", props.path)
		}
		if incomplete {
			return login{}, exit.Errorf(exit.Input, "%s is missing (set it, or both sasl.username and sasl.password)", jaas.source)
		}
		return l, nil
	}
	options, err := jaasOptions(jaas)
	if err != nil {
		return login{}, err
	}
	l.user, l.password = options["username"], options["password"]
	l.token = strings.EqualFold(options["tokenauth"], "true")
	if l.user == "" || l.password == "" {
		return login{}, jaas.errorf("the options username and password are required")
	}
	return l, nil
}

// jaasOptions returns the options of the login module in sasl.jaas.config, if that is set.
func jaasOptions(jaas property) (map[string]string, error) {
	if jaas.value == "" {
		return nil, nil
	}
	modules, err := textfile.ParseJAAS(jaas.value)
	if syntax, ok := errors.AsType[*textfile.SyntaxError](err); ok {
		return nil, jaas.errorf("%s", syntax.Reason)
	}
	if len(modules) != 1 {
		return nil, jaas.errorf("must contain exactly one login module")
	}
	return modules[0].Options, nil
}
