package client

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"kaasd/internal/cli/exit"
	"kaasd/internal/input/clientfile"
)

// Draft is a profile that is not saved yet. It has read each file of its options once, because
// those may be pipes, and holds the passwords itself.
type Draft struct {
	settings settings
	props    properties
	detect   bool // the login comes from flags, so the broker selects the mechanism
}

// NewDraft combines the options as a connection would.
func NewDraft(o Options, h HTTPOptions) (*Draft, error) {
	props, err := readProperties(o.CommandConfig)
	if err != nil {
		return nil, err
	}
	d := &Draft{props: props, detect: o.SASLUser != ""}
	if d.settings, err = o.combine(props); err != nil {
		return nil, err
	}
	d.remove("metadata.broker.list")
	d.set("bootstrap.servers", d.settings.address)
	d.set("security.protocol", d.settings.protocol())
	if o.CAFile != "" {
		d.remove("ssl.truststore.", "ssl.ca.")
		d.set("ssl.truststore.type", "PEM")
		d.set("ssl.truststore.location", o.CAFile)
	}
	// Variables can hold whitespace that a property would lose outside the login module.
	hasPassword := d.settings.login.password != "" && !d.settings.login.token
	if d.detect || props.fromEnv && hasPassword {
		d.setLogin(d.settings.login)
	}
	if err := d.addHTTP(h); err != nil {
		return nil, err
	}
	dir, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	if err := props.resolvePaths(dir); err != nil {
		return nil, err
	}
	return d, d.validate()
}

func (d *Draft) set(key, value string) { d.props.byKey[key] = property{key, value} }

func (d *Draft) remove(prefixes ...string) {
	for _, prefix := range prefixes {
		maps.DeleteFunc(d.props.byKey, func(key string, _ property) bool { return strings.HasPrefix(key, prefix) })
	}
}

func (d *Draft) setLogin(l login) {
	class := "org.apache.kafka.common.security.scram.ScramLoginModule"
	if l.mechanisms[0] == mechanismPlain {
		class = "org.apache.kafka.common.security.plain.PlainLoginModule"
	}
	d.remove("sasl.")
	d.set("sasl.mechanism", l.mechanisms[0])
	d.set("sasl.jaas.config", formatJAAS(class, map[string]string{"username": l.user, "password": l.password}))
}

// addHTTP replaces the whole endpoint of a file, whose password belongs to its own URL.
func (d *Draft) addHTTP(o HTTPOptions) error {
	if o == (HTTPOptions{}) {
		return nil
	}
	if o.URL == "" {
		return exit.Usagef("--http-ca, --http-user and --http-password-file require --http")
	}
	h, err := NewHTTP(o)
	if err != nil {
		return err
	}
	if h.password != trimProperty(h.password) {
		return exit.Errorf(exit.Input, "--http-password-file: the password starts or ends with whitespace, which a profile cannot hold")
	}
	d.remove(httpKeys...)
	for key, value := range map[string]string{httpURLKey: h.URL, httpCAKey: o.CAFile, httpUserKey: h.user, httpPasswordKey: h.password} {
		if value != "" {
			d.set(key, value)
		}
	}
	return nil
}

// validate rejects what works now, but would not after saving.
func (d *Draft) validate() error {
	for key, p := range d.props.byKey {
		if !utf8.ValidString(p.value) {
			return p.errorf("the value is not valid UTF-8")
		}
		if !strings.HasSuffix(key, ".location") {
			continue
		}
		info, err := os.Stat(p.value)
		isStream := err == nil && !info.Mode().IsRegular() && !info.IsDir()
		if isStream || strings.HasPrefix(p.value, "/dev/fd/") || p.value == "/dev/stdin" {
			return p.errorf("%s is not a regular file, so later commands could not read it", redact(p.value))
		}
	}
	return nil
}

// Connect logs in, and keeps the SASL mechanism that the broker accepts.
func (d *Draft) Connect(ctx context.Context) (*Cluster, error) {
	c, err := d.settings.connect(ctx)
	if err == nil && d.detect {
		d.setLogin(c.settings.login)
	}
	return c, err
}

// SetHTTP adds an HTTP endpoint that needs no credentials.
func (d *Draft) SetHTTP(url string) { d.set(httpURLKey, url) }

// Text returns the content of the profile's file.
func (d *Draft) Text() string {
	var b strings.Builder
	b.WriteString("# A connection profile of kaasd. Keep this file secret.\n")
	for _, key := range slices.Sorted(maps.Keys(d.props.byKey)) {
		value := clientfile.EscapeProperty(d.props.byKey[key].value)
		fmt.Fprintf(&b, "%s=%s\n", escapeKey(clientfile.EscapeProperty(key)), value)
	}
	return b.String()
}

var escapeKey = strings.NewReplacer(" ", `\ `, "=", `\=`, ":", `\:`, "#", `\#`, "!", `\!`).Replace
