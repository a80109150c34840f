package config

import (
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/auth/oauth"
	"kaasd/internal/input/textfile"
	"kaasd/internal/server"
)

// oauthSettings returns the sasl.oauthbearer.* settings, which are stored in of(c).
func oauthSettings(of func(*Config) *oauth.Options) []Setting {
	const prefix = "sasl.oauthbearer."
	return []Setting{
		textSetting(prefix+"jwks.endpoint.url", func(c *Config) *string { return &of(c).JWKSURL }).inKafka().
			help("https://, http:// or file:/// URL of the identity provider's signing keys (JWKS)"),
		textSetting(prefix+"jwks.ca.file", func(c *Config) *string { return &of(c).CAFile }).unset("the system's CAs").
			help("PEM file of the CAs that verify the JWKS endpoint"),
		textSetting(prefix+"jwks.token.file", func(c *Config) *string { return &of(c).TokenFile }).
			help("file with a bearer token for the JWKS endpoint, which Kubernetes requires"),
		millisSetting(prefix+"jwks.endpoint.refresh.ms", 0, func(c *Config) *time.Duration { return &of(c).Refresh }).inKafka().
			help("interval at which the JWKS is fetched"),
		millisSetting(prefix+"jwks.endpoint.retry.backoff.ms", 0, func(c *Config) *time.Duration { return &of(c).RetryBackoff }).inKafka().
			help("delay after a failed JWKS request; doubles with each failure"),
		millisSetting(prefix+"jwks.endpoint.retry.backoff.max.ms", 0, func(c *Config) *time.Duration { return &of(c).MaxRetryBackoff }).inKafka().
			help("maximum delay after a failed JWKS request"),
		textSetting(prefix+"expected.issuer", func(c *Config) *string { return &of(c).Issuer }).inKafka().
			help("required value of a token's iss claim"),
		listSetting(prefix+"expected.audience", func(c *Config) *[]string { return &of(c).Audiences }).inKafka().
			help("audiences, one of which must be in a token's aud claim"),
		boolSetting(prefix+"allow.unverified.issuer", func(c *Config) *bool { return &of(c).AllowUnverifiedIssuer }).inKafka().
			help("accept any issuer if no expected issuer is set"),
		boolSetting(prefix+"allow.unverified.audience", func(c *Config) *bool { return &of(c).AllowUnverifiedAudience }).inKafka().
			help("accept any audience if no expected audience is set"),
		textSetting(prefix+"sub.claim.name", func(c *Config) *string { return &of(c).SubjectClaim }).inKafka().
			help("claim that holds the user name"),
		intSetting(prefix+"clock.skew.seconds", 0, math.MaxInt32, func(c *Config) *int { return &of(c).ClockSkewSeconds }).inKafka().
			help("tolerance for a token's exp and nbf claims"),
	}
}

// listenerOAuthSettings returns a listener's overrides. Settings are applied in table
// order, so the first override copies complete broker-wide options, and the form with
// the mechanism prefix wins.
func listenerOAuthSettings(listener string) (all []Setting) {
	own := func(c *Config) *oauth.Options {
		if c.ListenerOAuth[listener] == nil {
			inherited := c.OAuth
			put(&c.ListenerOAuth, listener, &inherited)
		}
		return c.ListenerOAuth[listener]
	}
	for _, prefix := range []string{"", "oauthbearer."} {
		for _, s := range oauthSettings(own) {
			s.Key, s.Help = listenerKey(listener, prefix+s.Key), ""
			all = append(all, s)
		}
	}
	return all
}

const (
	oauthPackage     = "org.apache.kafka.common.security.oauthbearer."
	oauthLoginModule = oauthPackage + "OAuthBearerLoginModule"
	jwtValidatorKey  = "sasl.oauthbearer.jwt.validator.class"
	useBuiltInOAuth  = "remove it and configure token validation with the sasl.oauthbearer.* settings"
)

// These rules apply only where OAUTHBEARER is enabled.
var (
	oauthCallbackHandler = rule{unsupported, "oauthbearer.sasl.server.callback.handler.class", useBuiltInOAuth,
		oneOf(oauthPackage+"OAuthBearerValidatorCallbackHandler", oauthPackage+"secured.OAuthBearerValidatorCallbackHandler")}
	jwtValidator = rule{unsupported, jwtValidatorKey, useBuiltInOAuth, oneOf(oauthPackage+"DefaultJwtValidator", oauthPackage+"BrokerJwtValidator")}
)

// enablesOAuth is usesOAuth for the time before the values are applied.
func (l *loader) enablesOAuth(listener string) bool {
	e, ok := l.values[listenerKey(listener, "sasl.enabled.mechanisms")]
	if !ok {
		e = l.values["sasl.enabled.mechanisms"]
	}
	return slices.Contains(SplitList(e.text, ","), auth.OAuthBearer) &&
		l.anyListener(func(s server.Listener) bool { return s.Name == listener && usesSASL(s) })
}

func (c *Broker) usesOAuth(l server.Listener) bool {
	_, enabled := c.OAuthOptions(l)
	return enabled
}

// checkOAuthModule rejects the JAAS options that would affect token validation.
func checkOAuthModule(m textfile.LoginModule) error {
	for option := range m.Options {
		if strings.HasPrefix(option, "ssl.") || strings.HasPrefix(option, "oauth.") || strings.HasPrefix(option, "unsecuredValidator") {
			return errors.New("the options ssl.*, oauth.* and unsecuredValidator* are not supported " +
				"(use sasl.oauthbearer.jwks.ca.file and the other sasl.oauthbearer.* settings)")
		}
	}
	return nil
}

func (c *Config) oauthWarnings() (all []string) {
	if c.OAuth.JWKSURL != "" && !c.anyListener(c.usesOAuth) {
		all = append(all, "sasl.oauthbearer.* has no effect (enable OAUTHBEARER on a SASL listener)")
	}
	for _, l := range c.Listeners {
		o, enabled := c.OAuthOptions(l)
		if !enabled && c.ListenerOAuth[l.Name] != nil {
			all = append(all, fmt.Sprintf("listener %s: sasl.oauthbearer.* has no effect (enable OAUTHBEARER on it)", l.Name))
		}
		if enabled && !usesTLS(l) && isExposed(l.Address) {
			all = append(all, fmt.Sprintf("listener %s: OAUTHBEARER sends tokens unencrypted on %s (use SASL_SSL)", l.Name, l.Address))
		}
		if u := o.Endpoint(); enabled && u.Scheme == "http" && isExposed(net.JoinHostPort(u.Hostname(), u.Port())) {
			all = append(all, fmt.Sprintf("listener %s: signing keys are fetched without TLS and could be forged (use an https:// JWKS endpoint)", l.Name))
		}
	}
	return all
}
