//go:build e2e

package kubernetes

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"go.yaml.in/yaml/v3"

	"kaasd/test/harness"
)

// accountToken creates a service account, and returns a token that is requested with spec.
func (c *cluster) accountToken(t *testing.T, namespace, account, spec string) string {
	path := "/api/v1/namespaces/" + namespace
	must(t, c.request(http.MethodPatch, path, "{apiVersion: v1, kind: Namespace, metadata: {name: "+namespace+"}}", nil))
	must(t, c.request(http.MethodPost, path+"/serviceaccounts", "metadata: {name: "+account+"}", nil))
	var request struct{ Status struct{ Token string } }
	must(t, c.request(http.MethodPost, path+"/serviceaccounts/"+account+"/token", "spec: "+spec, &request))
	return request.Status.Token
}

// testTenants runs the guide's values on three brokers.
func (c *cluster) testTenants(t *testing.T) {
	etcd, store := harness.RunEtcd(t, 1), harness.RunMinIO(t)
	tokenFile := t.TempDir() + "/token"
	must(t, os.WriteFile(tokenFile, []byte(c.accountToken(t, "keys", "broker", "{}")), 0o600))
	stores := valuesFile(t, fmt.Sprintf(`
cluster: {enabled: true, etcd: {endpoints: [%q]}, s3: {endpoint: %q, bucket: %q, existingSecret: s3}}
config:
  cluster.lease: 1m
  sasl.enabled.mechanisms: SCRAM-SHA-512,OAUTHBEARER
  sasl.oauthbearer.jwks.ca.file: %q
  sasl.oauthbearer.jwks.token.file: %q
  sasl.oauthbearer.jwks.endpoint.url: https://%s/openid/v1/jwks
  sasl.oauthbearer.expected.issuer: https://%[6]s
  sasl.oauthbearer.expected.audience: kaasd
`, etcd.Endpoints()[0], store.URL(), store.Bucket, c.certFile, tokenFile, c.address))
	values := guideBlock(t, "Tenants")
	r := c.install(t, "teams", "--values", stores, "--values", valuesFile(t, values))
	r.applySecret("s3", map[string][]byte{"credentials": readFile(t, store.CredentialsFile)})
	r.startSync()
	for _, user := range []string{"admin", "ads.app"} {
		r.applyUser(user, scramAuth+", quotas: {consumerByteRate: 1048576}")
		r.awaitCondition(user, "Ready=True")
	}
	brokers := []*pod{r.startReplica("0"), r.startReplica("1"), r.startReplica("2")}
	admin := newClient(t, brokers[0].addresses["client"], r.login("admin"))
	want := map[string]string{
		"ads.users": "ads,ads.*", "ads.admins": "ads", "ads.prefix": "ads.", "ads.namespace": "true",
		"ads.produce": "5MiB", "ads.total_retention": "1GiB", "ads.max_storage": "2GiB",
		"shop.users": "system:serviceaccount:shop:*", "shop.prefix": "shop.", "shop.namespace": "true", "shop.produce": "20MiB",
	}
	admin.awaitTenants(t, want)

	for _, b := range brokers {
		must(t, b.WaitUntil(func() bool { return b.metric(`kaasd_oauth_signing_keys{listener="CLIENT"}`) > 0 }))
	}
	podOf := func(namespace, account string) *client {
		token := c.accountToken(t, namespace, account, "{audiences: [kaasd]}")
		return newClient(t, brokers[1].addresses["client"], kgo.SASL(oauth.Auth{Token: token}.AsMechanism()))
	}
	checkout := podOf("shop", "checkout")
	if checkout.isThrottled(t) || newClient(t, brokers[2].addresses["client"], r.login("ads.app")).isThrottled(t) {
		t.Error("a team is throttled below its limit")
	}
	admin.awaitTopics(t, "ads.orders", "shop.orders")
	podOf("shop", "cart").awaitTopics(t, "orders")
	podOf("shop-test", "cart").awaitTopics(t)

	// Helm reads numbers as floats, and must not write them with an exponent.
	values = strings.NewReplacer("20MiB", "4096", "2GiB", "3000000000").Replace(values)
	harness.Run(t, c.helm(t, "upgrade", "kaasd", chart, "--namespace", r.namespace, "--values", stores, "--values", valuesFile(t, values)))
	var set struct{ Metadata struct{ Generation int } }
	must(t, c.get(r.path("apps/v1", "statefulsets/kaasd"), &set))
	if set.Metadata.Generation != 1 {
		t.Error("a change of tenants restarts the brokers")
	}
	brokers[0].projectVolumes()
	brokers[1].projectVolumes()
	must(t, brokers[0].WaitForOutput("broker 2 has another tenant file"))
	admin.awaitTenants(t, want)
	brokers[2].projectVolumes()
	want["shop.produce"], want["ads.max_storage"] = "4096", "3000000000"
	admin.awaitTenants(t, want)
	must(t, brokers[0].WaitUntil(func() bool { return checkout.isThrottled(t) }))

	r.wantIngress("kaasd", `
- ports: [{port: 9092, protocol: TCP}]
- ports: [{port: 9404, protocol: TCP}]
  from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
- ports: [{port: 9095, protocol: TCP}]
  from: [`+brokerPods+`]`)
}

const brokerPods = "{podSelector: {matchLabels: {app.kubernetes.io/name: kaasd, app.kubernetes.io/instance: kaasd}}}"

func (c *cluster) testNetworkPolicy(t *testing.T) {
	r := c.install(t, "closed", "--set", "networkPolicy.enabled=true,networkPolicy.kafkaFrom[0].ipBlock.cidr=192.0.2.0/24")
	r.wantIngress("kaasd", "- {ports: [{port: 9092, protocol: TCP}], from: [{ipBlock: {cidr: 192.0.2.0/24}}, "+brokerPods+"]}")
}

// wantIngress checks the rules that the API server has stored. No network plugin enforces them here.
func (r *release) wantIngress(name, rules string) {
	r.t.Helper()
	var policy struct{ Spec struct{ Ingress any } }
	var want any
	must(r.t, r.get(r.path("networking.k8s.io/v1", "networkpolicies/"+name), &policy))
	must(r.t, yaml.Unmarshal([]byte(rules), &want))
	if diff := cmp.Diff(fmt.Sprint(want), fmt.Sprint(policy.Spec.Ingress)); diff != "" {
		r.t.Errorf("ingress (-want +got):\n%s", diff)
	}
}

// awaitTenants waits until each of three brokers has exactly these keys.
func (c *client) awaitTenants(t *testing.T, want map[string]string) {
	t.Helper()
	for id := range 3 {
		harness.Eventually(t, func() error {
			req := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}}
			resp, err := req.RequestWith(t.Context(), c.Broker(id))
			if err != nil {
				return err
			}
			got := map[string]string{}
			for _, config := range resp.Resources[0].Configs {
				if key, ok := strings.CutPrefix(config.Name, "kaasd.tenant."); ok {
					got[key] = *config.Value
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				return fmt.Errorf("tenants of broker %d (-want +got):\n%s", id, diff)
			}
			return nil
		})
	}
}

func (c *client) awaitTopics(t *testing.T, want ...string) {
	t.Helper()
	harness.Eventually(t, func() error {
		topics, err := kadm.NewClient(c.Client).ListTopics(t.Context())
		if err == nil && !slices.Equal(topics.Names(), want) {
			return fmt.Errorf("got the topics %q, want %q", topics.Names(), want)
		}
		return err
	})
}
