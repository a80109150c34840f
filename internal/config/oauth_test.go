package config

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/auth"
)

var oauthProperties = []string{
	"conf> listeners=A://localhost:1,B://localhost:2",
	"conf> listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT",
	"conf> sasl.enabled.mechanisms=OAUTHBEARER",
	"conf> sasl.oauthbearer.jwks.endpoint.url=file:///jwks.json",
	"conf> sasl.oauthbearer.expected.issuer=shared",
	"conf> sasl.oauthbearer.expected.audience=kafka",
}

func TestOAuthSettingsPerListener(t *testing.T) {
	c := mustLoad(t, append(slices.Clone(oauthProperties),
		"KAFKA_LISTENER_NAME_B_OAUTHBEARER_SASL_OAUTHBEARER_EXPECTED_ISSUER=mechanism",
		"conf> listener.name.b.sasl.oauthbearer.expected.issuer=listener",
		"conf> listener.name.b.sasl.oauthbearer.sub.claim.name=email",
		"conf> listener.name.b.oauthbearer.sasl.jaas.config="+oauthLoginModule+` required unsecuredLoginStringClaim_sub="x";`,
		"conf> listener.name.b.oauthbearer.sasl.login.callback.handler.class="+oauthPackage+"OAuthBearerLoginCallbackHandler",
		"conf> listener.name.b.oauthbearer.sasl.server.callback.handler.class="+oauthPackage+"OAuthBearerValidatorCallbackHandler")...)
	for i, want := range []string{"shared sub kafka", "mechanism email kafka"} {
		o, _ := c.OAuthOptions(c.Listeners[i])
		if got := o.Issuer + " " + o.SubjectClaim + " " + o.Audiences[0]; got != want {
			t.Errorf("listener %d: got %q, want %q", i, got, want)
		}
	}
}

func TestInvalidOAuthSettingsMatterOnlyIfEnabled(t *testing.T) {
	for line, want := range map[string]string{
		"sasl.oauthbearer.expected.issuer=":            "issuer is required",
		"sasl.oauthbearer.expected.audience=":          "audience is required",
		"sasl.oauthbearer.jwks.endpoint.url=jwks.json": "file:/// URL",
		"sasl.oauthbearer.jwks.token.file=token":       "requires an https",
		"sasl.oauthbearer.expected.isuer=x":            "unknown key",
		"sasl.oauthbearer.jwt.validator.class=Custom":  "unsafe to ignore",

		"listener.name.a.oauthbearer.sasl.server.callback.handler.class=Custom":                                             "unsafe to ignore",
		"listener.name.a.oauthbearer.sasl.jaas.config=" + oauthLoginModule + ` required ssl.truststore.location="/ca.jks";`: "jwks.ca.file",
	} {
		lines := append(slices.Clone(oauthProperties), "conf> "+line)
		if _, err := Load(sources(t, lines...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
		mustLoad(t, append(lines, "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN")...)
	}
}

func TestValuesHideThePasswordOfAURL(t *testing.T) {
	const key = "sasl.oauthbearer.jwks.endpoint.url"
	values := mustLoad(t, "conf> "+key+"=https://kaasd:hunter2@localhost/jwks").Values()
	if want := (Value{key, "https://kaasd:xxxxx@localhost/jwks", "file conf:1"}); !slices.Contains(values, want) {
		t.Errorf("the values lack %v", want)
	}
}

func TestSessionLifetimePerListenerAndMechanism(t *testing.T) {
	c := mustLoad(t, "--listeners=A://:1,B://:2", "--listener-security-protocol-map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT", "--connections-max-reauth-ms=1000",
		"KAFKA_LISTENER_NAME_A_CONNECTIONS_MAX_REAUTH_MS=2000", "KAFKA_LISTENER_NAME_A_OAUTHBEARER_CONNECTIONS_MAX_REAUTH_MS=3000",
		"KAFKA_LISTENER_NAME_B_SCRAM___SHA___512_CONNECTIONS_MAX_REAUTH_MS=0")
	want := map[auth.SessionScope]time.Duration{
		{Listener: "A"}: 2 * time.Second, {Listener: "A", Mechanism: auth.OAuthBearer}: 3 * time.Second, {Listener: "B", Mechanism: auth.ScramSHA512}: 0,
	}
	if !maps.Equal(c.SessionLifetimes, want) || c.SessionLifetime != time.Second {
		t.Errorf("got %v and %v for the rest, want %v and 1s", c.SessionLifetimes, c.SessionLifetime, want)
	}
}
