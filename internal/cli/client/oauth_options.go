package client

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"kaasd/internal/cli/exit"
)

// A file can ask for a token in ways that oauthLogin does not implement. Ignoring such an option
// would log in as another user, so this file rejects it.

const (
	loginHandlerKey = "sasl.login.callback.handler.class"
	kafkaOAuth      = "org.apache.kafka.common.security.oauthbearer."
	strimziHandler  = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"
)

// knownLoginHandlers use the client credentials grant, unless an option selects another.
var knownLoginHandlers = []string{
	"", kafkaOAuth + "OAuthBearerLoginCallbackHandler", kafkaOAuth + "secured.OAuthBearerLoginCallbackHandler",
	strimziHandler,
}

// grantProperties select the source of a token in Java or librdkafka. Each has the values, if any,
// that mean a client ID and secret.
var grantProperties = map[string][]string{
	"enable.sasl.oauthbearer.unsecure.jwt":          {"false", "f", "0"},
	"sasl.oauthbearer.assertion.claim.iss":          nil,
	"sasl.oauthbearer.assertion.claim.sub":          nil,
	"sasl.oauthbearer.assertion.file":               nil,
	"sasl.oauthbearer.assertion.jwt.template.file":  nil,
	"sasl.oauthbearer.assertion.private.key.file":   nil,
	"sasl.oauthbearer.assertion.private.key.pem":    nil,
	"sasl.oauthbearer.assertion.template.file":      nil,
	"sasl.oauthbearer.grant.type":                   {"client_credentials"},
	"sasl.oauthbearer.metadata.authentication.type": {"none"},
	"sasl.oauthbearer.method":                       {"oidc"},
	"sasl.oauthbearer.jwt.retriever.class": {
		kafkaOAuth + "DefaultJwtRetriever", kafkaOAuth + "ClientCredentialsJwtRetriever",
	},
}

var (
	// usedOption matches the options of the login module that oauthFromProperties reads.
	usedOption = regexp.MustCompile(`^(clientId|clientSecret|extension_.*|oauth\.(audience|sasl\.extension\..*)|` +
		`(oauth\.)?(client\.(id|secret)|scope|token\.endpoint\.uri|ssl\..*))$`)
	// harmlessOption matches Strimzi's options for timeouts, metrics, and reading or validating a token.
	harmlessOption = regexp.MustCompile(`^oauth\.((connect|read)\.timeout\.seconds|(http|jwks|valid|check)\..*|` +
		`(fallback\.)?username\.(claim|prefix)|max\.token\.expiry\.seconds|access\.token\.is\.jwt|tokens\.not\.jwt|` +
		`include\.accept\.header|enable\.metrics|config\.id)$`)
)

func hasCustomLoginHandler(props properties) bool {
	return !slices.Contains(knownLoginHandlers, props.get(loginHandlerKey).value)
}

// rejectOtherGrants names the properties, and the options of the login module, that can select a
// token other than that of the client's ID and secret.
func rejectOtherGrants(props properties, options map[string]string) error {
	var names []string
	for _, key := range slices.Sorted(maps.Keys(grantProperties)) {
		value := props.get(key).value
		matches := func(allowed string) bool { return strings.EqualFold(allowed, value) }
		if value != "" && !slices.ContainsFunc(grantProperties[key], matches) {
			names = append(names, key)
		}
	}
	// Without a method, librdkafka passes this property to the application's own callback.
	if props.get("sasl.oauthbearer.config").value != "" && props.get("sasl.oauthbearer.method").value == "" {
		names = append(names, "sasl.oauthbearer.config")
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if selectsOtherToken(props, name, options[name]) {
			names = append(names, redact(name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return exit.Errorf(exit.Input, "%s: unsupported OAuth options that can select another user's token: %s "+
		"(kaasd logs in only with a client ID and secret; remove them to log in as that client)",
		props.path, strings.Join(names, ", "))
}

func selectsOtherToken(props properties, option, value string) bool {
	switch {
	case value == "", usedOption.MatchString(option), harmlessOption.MatchString(option):
		return false
	case option == "oauth.client.credentials.grant.type":
		return value != "client_credentials"
	case strings.HasPrefix(option, "oauth."), hasCustomLoginHandler(props):
		return true
	}
	// Kafka's default handler makes up a token from these. The known handlers ignore all other options.
	return strings.HasPrefix(option, "unsecuredLogin") && props.get(loginHandlerKey).value == ""
}
