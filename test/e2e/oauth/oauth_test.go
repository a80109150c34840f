//go:build e2e

package oauth

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kaasd/test/harness"
)

const serverProperties = `listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-512
listener.name.plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler
listener.name.plaintext.oauthbearer.sasl.oauthbearer.jwks.endpoint.url=%[1]s/jwks
sasl.oauthbearer.expected.issuer=%[1]s
sasl.oauthbearer.expected.audience=kafka
delegation.token.secret.key=secret-key
super.users=User:alice
`

const bearerProperties = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=OAUTHBEARER
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler
sasl.oauthbearer.token.endpoint.url=%s
`

const clientCredentials = `sasl.oauthbearer.client.credentials.client.id=dave
sasl.oauthbearer.client.credentials.client.secret=secret
sasl.oauthbearer.scope=%s
`

const delegatedProperties = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth="true";
`

const quotas = `{"users": [
	{"username": "alice", "authType": "oauth", "quotas": {"producerMaxByteRatePerBroker": 10000}},
	{"username": "bob", "authType": "oauth", "quotas": {"producerMaxByteRatePerBroker": 10000}},
	{"username": "carol", "authType": "oauth", "quotas": {"producerMaxByteRatePerBroker": 10000}}]}`

func TestTokenLogins(t *testing.T) {
	harness.SkipInNamespace(t, "its clients are not ANONYMOUS, and its configuration sets the listeners' protocols")
	issuer := startProvider(t)
	b := harness.RunBroker(t, "--config", tempFile(t, fmt.Sprintf(serverProperties, issuer)), "--credentials-file", tempFile(t, quotas))
	must(t, b.WaitUntil(func() bool {
		return b.Metrics(t)[`kaasd_oauth_signing_keys{listener="PLAINTEXT"}`] >= float64(len(b.All()))
	}))

	t.Run("librdkafka", func(t *testing.T) {
		produce := func(audience string) string {
			return harness.Run(t, harness.Command(harness.Cache("venv", "bin", "python"), "testdata/produce.py", b.Address, obtainToken(t, issuer, "bob", audience)))
		}
		expectThrottled(t, b, "bob", produce("kafka"))
		expectMatch(t, produce("other"), "invalid_token")
	})

	t.Run("kaasd commands", func(t *testing.T) {
		// The provider has no client credentials grant, so this endpoint passes on its tokens.
		tokens := map[string]string{"kafka": obtainToken(t, issuer, "dave", "kafka"), "other": obtainToken(t, issuer, "dave", "other")}
		endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"access_token": %q}`, tokens[r.FormValue("scope")])
		}))
		defer endpoint.Close()
		kaasd := harness.Binary(t)
		createTopic := func(scope string) *exec.Cmd {
			properties := tempFile(t, fmt.Sprintf(bearerProperties+clientCredentials, endpoint.URL, scope))
			return harness.Command(kaasd, "topic", "create", "by-"+scope, "--bootstrap-server", b.Address, "--command-config", properties)
		}
		expectMatch(t, harness.Run(t, createTopic("kafka")), "by-kafka")
		output, err := createTopic("other").CombinedOutput()
		if err == nil {
			t.Error("got exit status 0 with a token for another audience, want a failure")
		}
		expectMatch(t, string(output), `rejected the token of client "dave".*audience`)
	})

	tokenURL := "file://" + tempFile(t, obtainToken(t, issuer, "alice", "kafka"))
	alice := fmt.Sprintf(bearerProperties, tokenURL)
	tool := func(t *testing.T, class, properties string, args ...string) string {
		cmd := harness.Tool(class, append(args, "--bootstrap-server", b.Address, "--command-config", tempFile(t, properties))...)
		cmd.Args = slices.Insert(cmd.Args, 1, "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+tokenURL)
		return harness.Run(t, cmd)
	}
	oneRecord := strings.Fields("--topic events --num-records 1 --record-size 20000 --throughput -1")
	t.Run("Java", func(t *testing.T) {
		expectThrottled(t, b, "alice", tool(t, "ProducerPerformance", alice, oneRecord...))
	})
	t.Run("kafka-delegation-tokens", func(t *testing.T) {
		tokens := func(args ...string) string { return tool(t, "DelegationTokenCommand", alice, args...) }
		row := expectMatch(t, tokens("--create", "--max-life-time-period", "-1", "--owner-principal", "User:carol"), `(\w+) +(\S+==) +User:carol +User:alice`)
		id, hmac := row[1], row[2]
		expectThrottled(t, b, "carol", tool(t, "ProducerPerformance", fmt.Sprintf(delegatedProperties, id, hmac), oneRecord...))
		expectMatch(t, tokens("--describe", "--owner-principal", "User:carol"), id)
		expectMatch(t, tokens("--renew", "--renew-time-period", "-1", "--hmac", hmac), "Completed renew")
		expectMatch(t, tokens("--expire", "--expiry-time-period", "-1", "--hmac", hmac), "Completed expire")
		if strings.Contains(b.Output(), hmac) {
			t.Error("the broker logs the HMAC")
		}
	})
}

func expectThrottled(t *testing.T, b *harness.Broker, user, clientOutput string) {
	t.Helper()
	if b.Metrics(t)[fmt.Sprintf(`kaasd_quota_entity_throttled_requests_total{client_id="",quota="produce",user=%q}`, user)] == 0 {
		t.Errorf("%s is not throttled\n%s\n%s", user, clientOutput, b.Output())
	}
}

func expectMatch(t *testing.T, text, pattern string) []string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("no match for %s in:\n%s", pattern, text)
	}
	return match
}

// startProvider runs the provider until the test ends and returns its issuer URL.
func startProvider(t *testing.T) string {
	address := harness.FreeAddress()
	host, port, _ := net.SplitHostPort(address)
	p, err := harness.Start(harness.Command(harness.Cache("oidc", "bin", "python"), "-m", "oidc_provider_mock", "--host", host, "--port", port))
	must(t, err)
	t.Cleanup(p.Kill)
	must(t, p.WaitUntil(func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	}))
	return "http://" + address
}

// obtainToken runs the authorization code flow and returns the ID token, because the
// provider's access tokens are not JWTs.
func obtainToken(t *testing.T, issuer, subject, audience string) string {
	client := &http.Client{Timeout: harness.Timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	query := url.Values{"client_id": {audience}, "redirect_uri": {issuer}, "response_type": {"code"}, "scope": {"openid"}}
	consent, err := client.PostForm(issuer+"/oauth2/authorize?"+query.Encode(), url.Values{"sub": {subject}})
	must(t, err)
	defer consent.Body.Close()
	redirect, err := consent.Location()
	must(t, err)
	resp, err := client.PostForm(issuer+"/oauth2/token", url.Values{
		"grant_type": {"authorization_code"}, "code": redirect.Query()["code"], "redirect_uri": {issuer}, "client_id": {audience}, "client_secret": {"secret"},
	})
	must(t, err)
	defer resp.Body.Close()
	var body map[string]any
	must(t, json.NewDecoder(resp.Body).Decode(&body))
	token, ok := body["id_token"].(string)
	if !ok {
		t.Fatalf("the provider returned %v", body)
	}
	return token
}

func tempFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
