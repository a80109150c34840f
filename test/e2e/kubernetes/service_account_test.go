//go:build e2e

package kubernetes

import (
	"net/http"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"kaasd/test/harness"
)

// The broker fetches the API server's keys with an unprivileged account's token.
func (c *cluster) testServiceAccountLogin(t *testing.T) {
	const accounts = "/api/v1/namespaces/jobs/serviceaccounts"
	must(t, c.request(http.MethodPost, "/api/v1/namespaces", "metadata: {name: jobs}", nil))
	must(t, c.request(http.MethodPost, accounts, "metadata: {name: report}", nil))
	issue := func(spec string) string {
		var request struct{ Status struct{ Token string } }
		must(t, c.request(http.MethodPost, accounts+"/report/token", "spec: "+spec, &request))
		return request.Status.Token
	}
	dir, apiToken := t.TempDir(), issue("{}")
	must(t, os.WriteFile(dir+"/token", []byte(apiToken), 0o600))
	must(t, os.WriteFile(dir+"/credentials.json", []byte(`{"users": [{"username": "job", "authType": "kubernetes-serviceaccount",
		"serviceAccount": {"namespace": "jobs", "name": "report"}, "quotas": {"producerMaxByteRatePerBroker": 10240}}]}`), 0o600))
	b := harness.RunSingleNode(t, "--listener-security-protocol-map=PLAINTEXT:SASL_PLAINTEXT", "--sasl-enabled-mechanisms=OAUTHBEARER",
		"--credentials-file", dir+"/credentials.json",
		"--sasl-oauthbearer-jwks-endpoint-url", "https://"+c.address+"/openid/v1/jwks",
		"--sasl-oauthbearer-jwks-ca-file", c.certFile, "--sasl-oauthbearer-jwks-token-file", dir+"/token",
		"--sasl-oauthbearer-expected-issuer", "https://"+c.address, "--sasl-oauthbearer-expected-audience", "kaasd")
	must(t, b.WaitUntil(func() bool { return harness.Metrics(t, b.HTTP)[`kaasd_oauth_signing_keys{listener="PLAINTEXT"}`] > 0 }))

	login := func(token string) *client {
		return newClient(t, b.Address, kgo.SASL(oauth.Auth{Token: token}.AsMechanism()))
	}
	job := login(issue("{audiences: [kaasd]}"))
	must(t, b.WaitUntil(func() bool { return job.isThrottled(t) }))
	if login(apiToken).Ping(t.Context()) == nil {
		t.Error("a token for another audience logs in")
	}
}
