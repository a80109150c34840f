package client

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/kafka"
)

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
// none of the secrets of c. If c has used a broker's own address, the file also has other brokers.
func (c *Cluster) LoginFile(ctx context.Context, user, password string) clientfile.Login {
	f := c.settings.loginFile(user, password)
	if brokers, err := c.BrokerAddresses(ctx); err == nil { // otherwise the file still has an address that works
		f.Bootstrap = withOtherBrokers(f.Bootstrap, brokers)
	}
	return f
}

func (s settings) loginFile(user, password string) clientfile.Login {
	f := clientfile.Login{Bootstrap: s.address, Mechanism: kafka.ScramSHA512, User: user, Password: password, CAs: s.cas}
	if slices.Contains(s.login.mechanisms, mechanismSCRAM256) {
		f.Mechanism = kafka.ScramSHA256
	}
	if s.tls != nil {
		f.TLS = true
		f.SkipHostname = s.tls.InsecureSkipVerify
	}
	return f
}

// TryLogin connects as a client with the login's file would.
func TryLogin(ctx context.Context, l clientfile.Login) error {
	props, err := parseProperties("the client file", []byte(l.Text()))
	if err != nil {
		return err
	}
	s, err := Options{}.combine(props)
	if err != nil {
		return err
	}
	c, err := s.connect(ctx)
	if err == nil {
		c.Close()
	}
	return err
}

var (
	// loginProperty matches the properties that a clientfile.Login holds.
	loginProperty = regexp.MustCompile(`^(bootstrap\.servers|metadata\.broker\.list|security\.protocol|` +
		`sasl\.(mechanisms?|username|password|jaas\.config)|ssl\.(truststore|ca|endpoint)\..*)$`)
	// printableKey excludes most lines that are a stray part of a secret.
	printableKey = regexp.MustCompile(`^(acks|retries|debug|[a-z]+(\.[a-z0-9]+)+)$`)
)

// ParseLogin returns the SCRAM login in the text of a client file, and warns about its other properties.
// Bootstrap is empty if the file has no address.
func ParseLogin(path string, text []byte, warnf func(string, ...any)) (l clientfile.Login, err error) {
	props, err := parseProperties(path, text)
	if err != nil {
		return l, err
	}
	s, err := Options{Warnf: warnf}.combine(props)
	if err != nil {
		return l, err
	}
	l = s.loginFile(s.login.user, s.login.password)
	switch {
	case len(props.byKey) == 0:
		return l, exit.Errorf(exit.Input, "%s has no settings", path)
	case s.login.token || !slices.Contains(s.login.mechanisms, l.Mechanism.String()):
		return l, exit.Errorf(exit.Input, "%s: only a SCRAM user's name and password can be converted", path)
	case s.tls != nil && len(s.tls.Certificates) > 0:
		return l, exit.Errorf(exit.Input, "%s: a login with a client certificate cannot be converted", path)
	case props.get("bootstrap.servers", "metadata.broker.list").value == "":
		l.Bootstrap = ""
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(props.byKey)), loginProperty.MatchString)
	for i, key := range others {
		if !printableKey.MatchString(key) {
			others[i] = strings.TrimSuffix(props.byKey[key].source, ": "+key)
		}
	}
	if len(others) > 0 {
		warnf("warning: not copied: %s", strings.Join(others, ", "))
	}
	return l, nil
}

// ReadCAs returns the certificates of a file in PEM.
func ReadCAs(file Input) (string, error) {
	cas, err := loadCAs(property{file.Name, file.Value}, property{}, "")
	if err != nil {
		return "", err
	}
	return cas.PEM(), nil
}
