package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestOAuthClientCredentials(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		id, secret, _ := r.BasicAuth()
		switch {
		case r.URL.Path == "/moved":
			http.Redirect(w, r, "/", http.StatusTemporaryRedirect)
		case id != "app" || secret != "hunter2" || r.FormValue("grant_type") != "client_credentials":
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error": "invalid_client", "error_description": "hunter3 is wrong"}`)
		default:
			fmt.Fprintf(w, `{"access_token": "for-%s", "token_type": "bearer"}`, r.FormValue("scope"))
		}
	}))
	defer provider.Close()
	const jaas = "\nsasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
	const prefix = "\nsasl.oauthbearer."
	endpoint := prefix + "token.endpoint.url=" + provider.URL
	for _, c := range []struct{ properties, want string }{
		{endpoint + jaas + `clientId="app" clientSecret="hunter2" scope="kafka" extension_pool="a";`, "auth=Bearer for-kafka\x01pool=a"},
		{endpoint + prefix + "client.credentials.client.id=app" + prefix + "client.credentials.client.secret=hunter2", "auth=Bearer for-\x01"},
		{endpoint + prefix + "client.id=app" + prefix + "client.secret=hunter2" + prefix + "scope=s" + prefix + "extensions=x=y", "for-s\x01x=y"},
		{jaas + `oauth.client.id="app" oauth.client.secret="hunter2" oauth.token.endpoint.uri="` + provider.URL + `";`, "auth=Bearer for-\x01"},
		{endpoint + jaas + `clientId="app" clientSecret="hunter3";`, `status 401, error "invalid_client"`},
		{endpoint + "/moved" + jaas + `clientId="app" clientSecret="hunter2";`, "status 307"},
		{endpoint + jaas + `clientId="app";`, "needs client credentials"},
		{jaas + `clientId="app" clientSecret="hunter2";`, "sasl.oauthbearer.token.endpoint.url: must be"},
	} {
		s, err := withProperties(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER"+c.properties).resolve()
		var message []byte
		if err == nil {
			_, message, err = s.login.mechanism(mechanismOAuth).Authenticate(t.Context(), "")
		}
		if got := fmt.Sprint(string(message), err); !strings.Contains(got, c.want) || strings.Contains(got, "hunter") {
			t.Errorf("%s: got %q, want %q and no secret", c.properties, got, c.want)
		}
	}
}

func TestOptionsThatSelectATokenAreUsedOrRejected(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		id, _, _ := r.BasicAuth()
		fmt.Fprintf(w, `{"access_token": "%s/%s/%s"}`, id, r.FormValue("scope"), r.FormValue("audience"))
	}))
	defer provider.Close()
	const (
		strimzi = loginHandlerKey + "=" + strimziHandler
		kafka   = loginHandlerKey + "=" + kafkaOAuth + "OAuthBearerLoginCallbackHandler"
		custom  = loginHandlerKey + "=com.example.Handler"
		both    = `clientId="other" scope="a" oauth.scope="b"`
	)
	for _, c := range []struct{ property, options, want string }{
		{strimzi, `oauth.password.grant.username="ann" oauth.password.grant.password="hunter2"`,
			"token: oauth.password.grant.password, oauth.password.grant.username ("},
		{strimzi, `oauth.refresh.token="hunter2"`, "token: oauth.refresh.token ("},
		{strimzi, `oauth.access.token.location="/token"`, "token: oauth.access.token.location ("},
		{strimzi, `oauth.client.assertion="hunter2"`, "token: oauth.client.assertion ("},
		{strimzi, `oauth.client.credentials.grant.type="x"`, "token: oauth.client.credentials.grant.type ("},
		{strimzi, `oauth.future="x"`, "token: oauth.future ("},
		{custom, `username="ann"`, "token: username ("},
		{"", `unsecuredLoginStringClaim_sub="ann"`, "token: unsecuredLoginStringClaim_sub ("},
		{"sasl.oauthbearer.grant.type=urn:ietf:params:oauth:grant-type:jwt-bearer", "", "grant.type ("},
		{"sasl.oauthbearer.jwt.retriever.class=" + kafkaOAuth + "JwtBearerJwtRetriever", "", "retriever.class ("},
		{"sasl.oauthbearer.assertion.file=/jwt", "", "assertion.file ("},
		{"sasl.oauthbearer.metadata.authentication.type=azure_imds", "", "authentication.type ("},
		{"sasl.oauthbearer.config=principal=ann", "", "token: sasl.oauthbearer.config ("},

		{strimzi, `oauth.audience="kafka" oauth.sasl.extension.pool="a"`, "Bearer app//kafka\x01pool=a"},
		{strimzi, `oauth.username.claim="name" oauth.http.retries="1" oauth.refresh.token=""`, "Bearer app//\x01"},
		{strimzi, both, "Bearer app/b/\x01"},
		{kafka, both + ` audience="unread"`, "Bearer other/a/\x01"},
		{"sasl.oauthbearer.method=OIDC\nsasl.oauthbearer.grant.type=client_credentials", "", "Bearer app//\x01"},
		{custom, "", loginHandlerKey + " is ignored"},
	} {
		o := withProperties(t, fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n%s\n"+
			`sasl.jaas.config=M required oauth.client.id="app" oauth.client.secret="s" oauth.token.endpoint.uri=%q %s;`,
			c.property, provider.URL, c.options))
		var warnings string
		o.Warnf = func(format string, args ...any) { warnings += fmt.Sprintf(format, args...) }
		s, err := o.resolve()
		var message []byte
		if err == nil {
			_, message, err = s.login.mechanism(mechanismOAuth).Authenticate(t.Context(), "")
		}
		got := fmt.Sprint(warnings, string(message), err)
		if !strings.Contains(got, c.want) || strings.Contains(got, "hunter") {
			t.Errorf("%s %s: got %q, want %q and no secret", c.property, c.options, got, c.want)
		}
		if _, saveErr := NewDraft(o, HTTPOptions{}); (saveErr == nil) != (err == nil) {
			t.Errorf("%s %s: got %v for a profile, want %v", c.property, c.options, saveErr, err)
		}
	}
}
