package client

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/input/textfile"
)

// Profile is a saved connection. Its file holds client properties that name their brokers,
// so Kafka's tools can read it too. Its credentials are only ever offered to those brokers
// and to its own HTTP endpoint.
type Profile struct {
	Name    string
	Address string // the comma-separated bootstrap servers
	HTTPURL string // empty without an HTTP endpoint

	props properties
}

// The properties that describe the HTTP endpoint. Kafka's clients ignore them.
const (
	httpURLKey      = "kaasd.http.url"
	httpCAKey       = "kaasd.http.ca.location"
	httpUserKey     = "kaasd.http.username"
	httpPasswordKey = "kaasd.http.password"
)

var httpKeys = []string{httpURLKey, httpCAKey, httpUserKey, httpPasswordKey}

// ParseProfile parses the text of the file at path. Relative paths in it start at the
// file's directory.
func ParseProfile(name, path string, text []byte) (*Profile, error) {
	props, err := parseProperties(path, text)
	if err != nil {
		return nil, err
	}
	// With a default, a damaged file would send the login to localhost.
	if servers := props.get("bootstrap.servers", "metadata.broker.list"); servers.value == "" {
		return nil, exit.Errorf(exit.Input, "%s is missing", servers.source)
	}
	p := &Profile{Name: name, HTTPURL: props.get(httpURLKey).value, props: props}
	if p.Address, err = (Options{}).address(props); err != nil {
		return nil, err
	}
	if err := p.validateHTTP(); err != nil {
		return nil, err
	}
	return p, props.resolvePaths(filepath.Dir(path))
}

func (p *Profile) validateHTTP() error {
	for key, found := range p.props.byKey {
		if strings.HasPrefix(key, "kaasd.") && !slices.Contains(httpKeys, key) {
			return found.errorf("unknown property (use %s)", strings.Join(httpKeys, ", "))
		}
	}
	url, user, password := p.props.get(httpURLKey), p.props.get(httpUserKey), p.props.get(httpPasswordKey)
	switch {
	case url.value == "" && p.props.get(httpKeys...).value != "":
		return exit.Errorf(exit.Input, "%s is missing", url.source)
	case url.value != "" && validateURL(url.value) != nil:
		return url.errorf("must be an HTTP URL without credentials (such as http://localhost:9404)")
	case user.value == "" && password.value != "":
		return exit.Errorf(exit.Input, "%s is missing", user.source)
	case user.value != "" && password.value == "":
		return exit.Errorf(exit.Input, "%s is missing", password.source)
	}
	return nil
}

// Covers reports whether every address in a list of bootstrap servers is one of the profile's.
// It compares names without resolving them. A nil profile covers nothing.
func (p *Profile) Covers(bootstrap string) bool {
	list, err := ParseBootstrap(bootstrap)
	if p == nil || err != nil {
		return false
	}
	own := strings.Split(strings.ToLower(p.Address), ",")
	isOther := func(address string) bool { return !slices.Contains(own, address) }
	return !slices.ContainsFunc(strings.Split(strings.ToLower(list), ","), isOther)
}

// CoversURL reports whether url is the profile's HTTP endpoint, with the same scheme and path.
func (p *Profile) CoversURL(url string) bool {
	return p != nil && p.HTTPURL != "" && strings.TrimSuffix(url, "/") == strings.TrimSuffix(p.HTTPURL, "/")
}

// properties returns those of the profile, unless the options name another file or broker.
func (o Options) properties() (properties, error) {
	ownBroker := o.Bootstrap.Value == "" || o.Profile.Covers(o.Bootstrap.Value)
	if o.Profile == nil || o.CommandConfig.Value != "" || !ownBroker {
		return readProperties(o.CommandConfig)
	}
	return o.Profile.props, o.Profile.checkKeyFiles()
}

// checkKeyFiles covers the only secrets that a profile does not hold itself.
func (p *Profile) checkKeyFiles() error {
	files := []property{p.props.get("ssl.keystore.location"), p.props.get("ssl.key.location")}
	jaas := p.props.get("sasl.jaas.config")
	options, _ := jaasOptions(jaas) // the login reports an error
	for name, path := range options {
		if strings.HasSuffix(name, "ssl.keystore.location") || strings.HasSuffix(name, "ssl.key.location") {
			files = append(files, property{jaas.source, path})
		}
	}
	if p.props.get("ssl.key.location", "ssl.key.pem").value == "" { // the key is in the certificate's file
		files = append(files, p.props.get("ssl.certificate.location"))
	}
	for _, file := range files {
		if err := textfile.RequirePrivate(file.value); err != nil {
			return exit.Errorf(exit.Input, "%s: %w", file.source, err)
		}
	}
	return nil
}

// ProfileSummary describes a profile without its secrets.
type ProfileSummary struct {
	Bootstrap   string `json:"bootstrap_servers,omitempty"`
	Protocol    string `json:"security_protocol,omitempty"`
	Mechanism   string `json:"sasl_mechanism,omitempty"`
	User        string `json:"user,omitempty"`
	Certificate bool   `json:"client_certificate"`
	HTTPURL     string `json:"http,omitempty"`
	HTTPUser    string `json:"http_user,omitempty"`
}

// Summary reads the files that the profile names, and fails if a connection would. It does
// not connect.
func (p *Profile) Summary() (ProfileSummary, error) {
	summary := ProfileSummary{Bootstrap: p.Address, HTTPURL: p.HTTPURL, HTTPUser: p.props.get(httpUserKey).value}
	s, err := Options{Profile: p}.resolve()
	if err != nil {
		return summary, err
	}
	summary.Protocol = s.protocol()
	summary.Mechanism = strings.Join(s.login.mechanisms, ",")
	summary.User = s.login.user
	summary.Certificate = s.tls != nil && len(s.tls.Certificates) > 0
	return summary, nil
}

func (s settings) protocol() string {
	protocol := "PLAINTEXT"
	if s.tls != nil {
		protocol = "SSL"
	}
	if len(s.login.mechanisms) > 0 {
		return "SASL_" + protocol
	}
	return protocol
}

// isRelativePath knows that librdkafka's "probe" selects the system's CAs.
func isRelativePath(key, value string) bool {
	return strings.HasSuffix(key, ".location") && value != "" && value != "probe" && !filepath.IsAbs(value)
}

// resolvePaths makes relative paths start at dir, including those in the login module.
func (p properties) resolvePaths(dir string) error {
	for key, found := range p.byKey {
		if isRelativePath(key, found.value) {
			p.byKey[key] = property{found.source, filepath.Join(dir, found.value)}
		}
	}
	jaas := p.get("sasl.jaas.config")
	options, err := jaasOptions(jaas)
	if err != nil {
		return err
	}
	changed := false
	for name, value := range options {
		if isRelativePath(name, value) {
			options[name] = filepath.Join(dir, value)
			changed = true
		}
	}
	if changed {
		modules, _ := textfile.ParseJAAS(jaas.value)
		p.byKey["sasl.jaas.config"] = property{jaas.source, formatJAAS(modules[0].Class, options)}
	}
	return nil
}

func formatJAAS(class string, options map[string]string) string {
	text := cmp.Or(class, "LoginModule") + " required"
	for _, name := range slices.Sorted(maps.Keys(options)) {
		text += fmt.Sprintf(` %s="%s"`, name, clientfile.EscapeJAAS(options[name]))
	}
	return text + ";"
}
