package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"kaasd/internal/cli/exit"
)

// oauthLogin logs in with tokens of the client credentials grant (RFC 6749 section 4.4).
type oauthLogin struct {
	endpoint   property
	tokens     oauth2.TokenSource // caches a token until it expires
	extensions map[string]string
}

// oauthFromProperties reads the properties of the Java client, librdkafka and Strimzi's login handler.
func oauthFromProperties(props properties) (login, error) {
	options, err := jaasOptions(props.get("sasl.jaas.config"))
	if err != nil {
		return login{}, err
	}
	if err := rejectOtherGrants(props, options); err != nil {
		return login{}, err
	}
	extensions := map[string]string{}
	for pair := range strings.SplitSeq(props.get("sasl.oauthbearer.extensions").value, ",") {
		if name, value, ok := strings.Cut(strings.TrimSpace(pair), "="); ok {
			extensions[name] = value
		}
	}
	// The ssl. options of the login module, and librdkafka's https. properties, apply to the token endpoint.
	jaas := properties{path: props.path, byKey: map[string]property{
		"ssl.ca.location": props.get("https.ca.location"), "ssl.ca.pem": props.get("https.ca.pem"),
	}}
	option := func(name string) property {
		return property{props.get("sasl.jaas.config").source + ": " + name, options[name]}
	}
	for name, value := range options {
		jaas.byKey[strings.TrimPrefix(name, "oauth.")] = option(name)
		for _, prefix := range []string{"extension_", "oauth.sasl.extension."} {
			if extension, ok := strings.CutPrefix(name, prefix); ok {
				extensions[extension] = value
			}
		}
	}
	// setting chooses between Kafka's and Strimzi's form of a setting as the file's handler does.
	setting := func(name string, kafkaForms ...property) property {
		forms := slices.Concat(kafkaForms, []property{option(name), option("oauth." + name)})
		if props.get(loginHandlerKey).value == strimziHandler {
			forms = slices.Insert(forms, 0, option("oauth."+name))
		}
		first := slices.IndexFunc(forms, func(p property) bool { return p.value != "" })
		return forms[max(first, 0)]
	}
	endpoint := setting("token.endpoint.uri", props.get("sasl.oauthbearer.token.endpoint.url"))
	if u, err := url.Parse(endpoint.value); err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return login{}, endpoint.errorf("must be the https or http URL of the provider's token endpoint")
	}
	const prefix = "sasl.oauthbearer.client."
	id := setting("client.id", props.get(prefix+"credentials.client.id", prefix+"id"), option("clientId"))
	secret := setting("client.secret", props.get(prefix+"credentials.client.secret", prefix+"secret"), option("clientSecret"))
	config := clientcredentials.Config{
		TokenURL:     endpoint.value,
		ClientID:     id.value,
		ClientSecret: secret.value,
		Scopes:       strings.Fields(setting("scope", props.get("sasl.oauthbearer.scope")).value),
	}
	if audience := options["oauth.audience"]; audience != "" {
		config.EndpointParams = url.Values{"audience": {audience}}
	}
	if config.ClientID == "" || config.ClientSecret == "" {
		return login{}, exit.Errorf(exit.Input, "%s: OAUTHBEARER needs client credentials (set clientId and clientSecret in sasl.jaas.config, "+
			"or %scredentials.client.id and %[2]scredentials.client.secret)", props.path, prefix)
	}
	tlsConfig, _, err := Options{}.tlsConfig(jaas)
	if err != nil {
		return login{}, err
	}
	client := &http.Client{
		Timeout:   2 * timeout,
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: tlsConfig, DisableKeepAlives: true},
		// A redirect would send the secret to another address.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	tokens := config.TokenSource(context.WithValue(context.Background(), oauth2.HTTPClient, client))
	return login{mechanisms: []string{mechanismOAuth}, user: config.ClientID, oauth: &oauthLogin{endpoint, tokens, extensions}}, nil
}

// token returns a valid token. An error omits the response body, which may repeat the secret.
func (l *oauthLogin) token() (string, error) {
	token, err := l.tokens.Token()
	if err == nil {
		return token.AccessToken, nil
	}
	if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return "", fmt.Errorf("%s: no token: status %d, error %q (check the URL, client ID, secret and scope)",
			l.endpoint.source, rejected.Response.StatusCode, rejected.ErrorCode)
	}
	return "", exit.Errorf(exit.Unreachable, "%s: no token: %w", l.endpoint.source, err)
}

func (l *oauthLogin) mechanism() sasl.Mechanism {
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := l.token()
		return oauth.Auth{Token: token, Extensions: l.extensions}, err
	})
}
