//go:build e2e

package monitoring

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

func produceOrder(ctx context.Context, c *kgo.Client) error {
	return c.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr()
}

func TestUIOfRejectedClients(t *testing.T) {
	t.Parallel()
	s := openSite(t, "rejections.mjs", 0, []string{"billing", "jobs", "shop"}, "--auto-create-topics-enable=false")
	s.kaasd("topic create orders")
	succeeded, _ := s.repeat(func() *kgo.Client { return s.connect("billing", "writer") }, produceOrder)
	s.check(t, "errorNameBreaksAtUnderscores", "allowWriter")
	succeeded()
	s.check(t, "succeededSince")

	s.kaasd("acl add --user shop --producer --topic orders")
	for i := range 124 {
		client := s.connect("shop", fmt.Sprintf("app%c%c", 'g'+i/20, 'g'+i%20))
		must(t, produceOrder(t.Context(), client))
		client.Close()
	}
	var stops []func()
	for _, id := range []string{"ant", "bee", "cat", "dog", "elk"} {
		_, stop := s.repeat(func() *kgo.Client { return s.connect("shop", id) }, func(ctx context.Context, c *kgo.Client) error {
			return c.ProduceSync(ctx, &kgo.Record{Topic: "secret"}).FirstErr()
		})
		stops = append(stops, stop)
	}
	s.check(t, "rejectedBeyondTheRows")
	for _, stop := range stops {
		stop()
	}

	outdated := kgo.SASL(plain.Auth{User: "jobs", Pass: "outdated"}.AsMechanism())
	for _, id := range []string{"nightly", "<b>hourly</b>"} {
		s.repeat(func() *kgo.Client { return s.connect("jobs", id, outdated) }, produceOrder)
	}
	s.check(t, "twoOldPasswords")
}

// Without authorizer.class.name, only a DENY rule closes a topic, and no ALLOW rule would help.
func TestUIOffersNoACLWithoutAnAuthorizer(t *testing.T) {
	t.Parallel()
	const users = `{"version": 1, "users": [
	  {"username": "admin", "authType": "plain", "plainPassword": "` + harness.Password + `"},
	  {"username": "billing", "authType": "plain", "plainPassword": "` + harness.Password + `"}]}`
	address := harness.FreeAddress()
	b := harness.RunSingleNode(t, "--listeners=SASL_PLAINTEXT://"+address, "--sasl-enabled-mechanisms=PLAIN",
		"--credentials-file", writeFile(t, t.TempDir(), "credentials.json", users))
	b.LoginAddress = address
	s := &site{b, openBrowser(t, b, "rejections.mjs", "http://"+b.HTTP+"/ui/"), t}
	login := writeFile(t, s.dir, "admin.properties",
		"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password="+harness.Password+"\n")
	harness.Run(t, harness.Command(b.Binary, "acl", "add", "--deny", "--user=billing", "--operation=all", "--topic=orders",
		"--bootstrap-server", address, "--command-config", login))
	s.repeat(func() *kgo.Client { return s.connect("billing", "writer") }, produceOrder)
	s.check(t, "deniedByRule")
}
