package config

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// Warn logs what is valid but probably unintended in the configuration and its
// credentials file. It leaves errors in the file for the broker to report.
func (c *Config) Warn(log *zap.Logger) {
	c.WarnAboutSettings(log)
	c.WarnAboutListeners(log, c.Listeners)
	users := c.ReadUsers()
	c.WarnAboutUsers(log, users)
	if text := c.DefaultModelWarning(users); text != "" {
		log.Warn(text)
	}
	if _, err := c.CheckLoginsAreAsked(users); err != nil {
		log.Warn(err.Error())
	}
	if text := c.NoAdministrator(users, nil); text != "" {
		log.Warn(text)
	}
	for _, text := range c.certificateLockouts(users) {
		log.Warn(text)
	}
}

// ReadUsers returns the credentials file, or no users if it is missing or invalid.
func (c *Config) ReadUsers() *credstore.Snapshot {
	if data, err := credstore.Read(c.CredentialsFile); err == nil {
		if users, _, err := credstore.Parse(data); err == nil {
			return users
		}
	}
	return &credstore.Snapshot{}
}

// WarnAboutSettings is Warn without the credentials file. A running broker passes
// its snapshot to WarnAboutUsers, because a second copy may not fit in memory.
func (c *Config) WarnAboutSettings(log *zap.Logger) {
	for _, text := range append(c.accessWarnings(), c.settingWarnings()...) {
		log.Warn(text)
	}
}

func (c *Config) settingWarnings() []string {
	return slices.Concat(c.warnings, c.fileModeWarnings(), c.superUserWarnings(), c.requiredEntryWarnings(),
		c.tlsWarnings(), c.plainWarnings(), c.oauthWarnings(), c.httpWarnings(), c.clusterWarnings(), c.flushWarnings())
}

func (c *Config) accessWarnings() []string {
	var all []string
	switch sasl := c.anyListener(usesSASL); {
	case !sasl && c.RequestsClientCertificates():
	case !sasl:
		all = append(all, "no listener requires authentication: every client is User:ANONYMOUS")
	case c.CredentialsFile == "" && !c.hasStaticUsers() && !c.anyListener(c.usesOAuth):
		all = append(all, "no credentials file: only SCRAM users created through the Kafka API can authenticate (set credentials.file)")
	}
	if !c.Access.Enabled && !c.HasLogins() {
		all = append(all, "no authorizer: clients can change quotas, including their own (to share the broker, run kaasd init)")
	}
	return all
}

func (c *Config) hasStaticUsers() bool {
	return len(c.ScramUsers) > 0 || c.anyListener(func(l server.Listener) bool { return len(c.PlainUsers[l.Name]) > 0 })
}

// commaSeparatedUsers is only a warning because a principal may contain commas.
var commaSeparatedUsers = regexp.MustCompile(`,\s*User:`)

func (c *Config) superUserWarnings() []string {
	var all []string
	if len(c.Access.SuperUsers) > 0 && !c.Access.Enabled && !c.HasLogins() {
		all = append(all, "super.users has no effect, because no listener has logins (add a SASL listener)")
	}
	for _, principal := range c.Access.SuperUsers {
		if commaSeparatedUsers.MatchString(principal) {
			all = append(all, fmt.Sprintf("super.users: %q is read as one principal (separate principals with semicolons)", principal))
		}
	}
	return all
}

func (c *Config) requiredEntryWarnings() []string {
	if len(c.CredentialsRequiredFor) > 0 && c.CredentialsFile == "" {
		return []string{"no credentials file: every login in credentials.required.for is rejected (set credentials.file)"}
	}
	return nil
}

// changedKeys returns the keys of the settings that are not at their default.
func (c *Config) changedKeys(settings []Setting) (keys []string) {
	for _, s := range settings {
		if c.value(s).text != s.Default {
			keys = append(keys, s.Key)
		}
	}
	return keys
}

// tlsWarnings reports TLS settings that affect no listener.
func (c *Config) tlsWarnings() []string {
	var all []string
	keys := c.changedKeys(tlsSettings())
	inheritsClientAuth := func(l server.Listener) bool {
		_, overridden := c.TLS.ListenerClientAuth[l.Name]
		return usesOnlyTLS(l) && !overridden
	}
	switch {
	case len(keys) > 0 && !c.anyListener(usesTLS):
		all = append(all, fmt.Sprintf("no listener uses TLS, so these settings have no effect: %s (add an SSL or SASL_SSL listener)", strings.Join(keys, ", ")))
	case c.TLS.ClientAuth != certificate.None && !c.anyListener(inheritsClientAuth):
		all = append(all, fmt.Sprintf("ssl.client.auth=%s affects no listener (it applies to SSL listeners; for SASL_SSL, set listener.name.NAME.ssl.client.auth)",
			c.TLS.ClientAuth))
	}
	for _, l := range c.Listeners {
		if mode, ok := c.TLS.ListenerClientAuth[l.Name]; ok && mode != certificate.None && !usesTLS(l) {
			all = append(all, fmt.Sprintf("%s has no effect because the listener uses %s (use SSL or SASL_SSL)", listenerKey(l.Name, "ssl.client.auth"), l.Protocol))
		}
	}
	return all
}

func (c *Config) plainWarnings() []string {
	var all []string
	for _, l := range c.Listeners {
		switch enabled := slices.Contains(c.Mechanisms(l.Name), "PLAIN"); {
		case enabled && l.Protocol == server.SASLPlaintext && isExposed(l.Address):
			all = append(all, fmt.Sprintf("listener %s: PLAIN sends passwords unencrypted on %s (use SASL_SSL, or enable only SCRAM mechanisms)", l.Name, l.Address))
		case !enabled && len(c.PlainUsers[l.Name]) > 0:
			all = append(all, fmt.Sprintf("listener %s: JAAS users cannot authenticate (add PLAIN to sasl.enabled.mechanisms)", l.Name))
		}
	}
	return all
}

// isExposed reports whether other machines may be able to connect to address.
func isExposed(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && !server.IsLoopbackHost(host)
}

// Lookup resolves a host name, as net.Resolver.LookupNetIP does.
type Lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

// WarnAboutLoopback logs each address to listen on that looks public, but whose name resolves only to
// loopback. Debian's /etc/hosts maps a machine's own name to 127.0.1.1. Advertised names are not checked,
// because other machines resolve them.
func (c *Config) WarnAboutLoopback(ctx context.Context, log *zap.Logger, lookup Lookup) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // a warning must not hold up the start
	defer cancel()
	check := func(what, address, advice string) {
		host, port, _ := net.SplitHostPort(address)
		if _, err := netip.ParseAddr(host); err == nil || host == "" || !isExposed(address) {
			return
		}
		found, err := lookup(ctx, "ip", host)
		if err != nil || len(found) == 0 || slices.ContainsFunc(found, func(a netip.Addr) bool { return !a.IsLoopback() }) {
			return // binding reports a name that does not resolve
		}
		log.Warn(fmt.Sprintf("%s: %s resolves only to the loopback address %s, so other machines cannot connect (listen on :%s%s)",
			what, host, found[0].Unmap(), port, advice))
	}
	for _, l := range c.Listeners {
		check("listener "+l.Name, l.Address, ", and put the name in advertised.listeners")
	}
	if c.Cluster.Enabled() {
		check("cluster.listen", c.Cluster.Listen, ", and put the name in cluster.advertise")
	}
	check("http.listen", c.HTTP.Listen, "")
}

const maxLoggedUsers = 10

// enableAuthType is the fix for each authType that no listener supports.
var enableAuthType = map[string]string{
	credstore.AuthScramSHA512:    "enable SCRAM-SHA-512 on a SASL listener",
	credstore.AuthScramSHA256:    "enable SCRAM-SHA-256 on a SASL listener",
	credstore.AuthPlain:          "enable PLAIN on a SASL listener",
	credstore.AuthTLS:            "set ssl.client.auth on an SSL listener",
	credstore.AuthServiceAccount: "enable OAUTHBEARER on a SASL listener",
}

// DefaultModelWarning names the users with a quota that a cluster enforces only because of its default model, or is "".
// A policy file needs no such warning, because the user model rejects one that has these quotas.
func (c *Config) DefaultModelWarning(file *credstore.Snapshot) string {
	var names []string
	for _, u := range file.Sorted() {
		if u.Quotas[kafka.RequestPercentage] > 0 || u.Quotas[kafka.ControllerMutationRate] > 0 {
			names = append(names, u.Username)
		}
	}
	if len(names) == 0 || !c.Cluster.Enabled() || !c.Unchosen.QuotaModel {
		return ""
	}
	return fmt.Sprintf("in a cluster, quota.model defaults to kafka, which enforces the request and mutation quotas of %q (%d in all; "+
		"set quota.model=kafka to confirm that, or quota.model=user to ignore them)", names[:min(len(names), maxLoggedUsers)], len(names))
}

// WarnAboutUsers logs the users in the credentials file that no listener can authenticate.
func (c *Config) WarnAboutUsers(log *zap.Logger, file *credstore.Snapshot) {
	if file.SHA256 == "" {
		return // no file is loaded
	}
	sasl := c.anyListener(usesSASL)
	if !sasl && !c.RequestsClientCertificates() {
		return // covered by accessWarnings
	}
	if sasl && len(file.Users) == 0 && !c.hasStaticUsers() && !c.anyListener(c.usesOAuth) {
		log.Warn("credentials: the file has no users, so only SCRAM users created through the Kafka API can authenticate (run kaasd user add)")
	}
	byType := map[string][]string{}
	for _, u := range file.Sorted() {
		if ok, _ := u.CanLogin(); ok && !c.CanAuthenticate(u) {
			byType[u.AuthType] = append(byType[u.AuthType], u.Username)
		}
	}
	for _, authType := range slices.Sorted(maps.Keys(byType)) {
		names := byType[authType]
		log.Warn("credentials: some users cannot authenticate on any listener ("+enableAuthType[authType]+")",
			zap.String("authType", authType), zap.Int("count", len(names)), zap.Strings("users", names[:min(len(names), maxLoggedUsers)]))
	}
}

// CanAuthenticate reports whether any listener accepts the credential of a user of the file.
func (c *Broker) CanAuthenticate(u *credstore.User) bool {
	if u.AuthType == credstore.AuthServiceAccount {
		return c.anyListener(c.usesOAuth)
	}
	if u.AuthType == credstore.AuthTLS {
		return c.RequestsClientCertificates()
	}
	enabled := func(mechanism string) bool {
		return c.anyListener(func(l server.Listener) bool { return usesSASL(l) && slices.Contains(c.Mechanisms(l.Name), mechanism) })
	}
	return u.Scram != nil && enabled(u.Scram.Mechanism.String()) || u.HasPlainPassword() && enabled("PLAIN")
}
