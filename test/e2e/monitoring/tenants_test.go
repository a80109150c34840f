//go:build e2e

package monitoring

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

// TestUIOfStoredTenants has a team that loses records, and one with a noisy application. The
// browser runs the command that limits it. With SCREENSHOTS, it takes the pictures of the docs.
func TestUIOfStoredTenants(t *testing.T) {
	t.Parallel()
	b, secure := startBrokerWithTenants(t)
	for _, load := range []struct {
		user, clientID string
		size           int
	}{
		{"shop", "checkout-7d9f8b6c5-x2k4p", 192 << 10},
		{"shop", "checkout-7d9f8b6c5-b7zqw", 192 << 10},
		{"shop", "cart", 2 << 10},
		{"logs", "log-shipper", 16 << 10},
		{"billing", "invoices", 12 << 10},
	} {
		login := kgo.SASL(plain.Auth{User: load.user, Pass: "test-secret"}.AsMechanism())
		produceDespiteErrors(t, newClient(t, secure, load.clientID, login), load.user+".events", load.size)
	}
	operator := kadm.NewClient(newClient(t, b.Address, "operator"))
	var offsets kadm.Offsets
	offsets.AddOffset("shop.events", 0, 0, -1)
	harness.Eventually(t, func() error { return operator.CommitAllOffsets(t.Context(), "shop.audit", offsets) })
	operator.Close()

	browser := openBrowser(t, b, "tenants.mjs", "http://"+b.HTTP+"/ui/")
	browser.check(t, "rejectedFirst", "sharedAdviceOnce", "worstStateFirst", "namesWithTheirTenant", "noisyApplication", "narrowTenant")

	harness.Eventually(t, func() error {
		top := harness.Run(t, harness.Command(b.Binary, "quota", "top", "--once", "--http", "http://"+b.HTTP))
		for _, want := range []string{"log-shipper of logs is rejected", "kaasd quota set --user shop --client-id-prefix checkout- produce="} {
			if !strings.Contains(top, want) {
				return fmt.Errorf("quota top lacks %q:\n%s", want, top)
			}
		}
		return nil
	})
	browser.check(t, "commandsWork")

	member := newClient(t, secure, "site", kgo.SASL(plain.Auth{User: "web", Pass: "test-secret"}.AsMechanism()), kgo.ConsumeTopics("events"))
	must(t, member.ProduceSync(t.Context(), &kgo.Record{Topic: "events"}).FirstErr())
	must(t, member.PollFetches(t.Context()).Err())
	browser.check(t, "namespace")
	member.Close()
	out, err := harness.Command(b.Binary, "tenant", "delete", "web", "--delete-data", "--yes", "--bootstrap-server", b.Address).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "deleted tenant web\nkaasd: credential web remains") {
		t.Fatalf("tenant delete: got %v, want a deletion that fails for the user in the credentials file: %s", err, out)
	}
	browser.check(t, "deletedTenant")
}

func TestUIShowsAPendingTenant(t *testing.T) {
	t.Parallel()
	const tenants = "{version: 2, tenants: [{name: shop, admins: []%s}]}"
	dir := t.TempDir()
	b := harness.RunSingleNode(t, "--tenants-file", writeFile(t, dir, "tenants.yaml", fmt.Sprintf(tenants, "")))
	harness.CreateTopic(t, []string{b.Address}, "shop.events", 1, nil)
	writeFile(t, dir, "tenants.yaml", fmt.Sprintf(tenants, ", total_retention: 2560MiB"))
	openBrowser(t, b, "tenants.mjs", "http://"+b.HTTP+"/ui/").check(t, "pendingTotal")
}

// startBrokerWithTenants also returns the address of the listener on which the tenants log in.
func startBrokerWithTenants(t *testing.T) (*harness.Broker, string) {
	t.Helper()
	var users []string
	for _, name := range []string{"shop", "logs", "billing", "web"} {
		users = append(users, fmt.Sprintf(`{"username": %q, "authType": "plain", "plainPassword": "test-secret"}`, name))
	}
	secure := harness.FreeAddress()
	b := harness.NewBroker(harness.Binary(t), t.TempDir())
	b.Flags = []string{
		"--listeners", "PLAINTEXT://" + b.Address + ",SASL_PLAINTEXT://" + secure, "--sasl-enabled-mechanisms", "PLAIN",
		"--credentials-file", writeFile(t, t.TempDir(), "credentials.json", `{"version": 1, "users": [`+strings.Join(users, ",")+`]}`),
		"--quota-model", "kafka", "--authorizer-class-name", "acl", "--super-users", "User:ANONYMOUS",
	}
	must(t, b.Start())
	t.Cleanup(b.Kill)

	var configs []kadm.AlterConfig
	for key, value := range map[string]string{
		"shop.users": "shop", "shop.prefix": "shop.", "shop.produce": "512KiB", "shop.max_storage": "2GiB",
		"shop.total_retention": "1GiB",
		"logs.users":           "logs", "logs.max_storage": "1MiB",
		"billing.users": "billing", "billing.produce": "1MiB", "billing.max_partitions": "10",
		"web.users": "web", "web.prefix": "web.", "web.namespace": "true",
	} {
		configs = append(configs, kadm.AlterConfig{Name: "kaasd.tenant." + key, Value: &value})
	}
	operator := newClient(t, b.Address, "operator")
	defer operator.Close()
	results, err := kadm.NewClient(operator).AlterBrokerConfigs(t.Context(), configs)
	must(t, err)
	must(t, results[0].Err)
	withoutPrefix := kadm.NewACLs().Allow("User:logs", "User:billing").AllowHosts("*").
		Topics("logs.events", "billing.events").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)
	_, err = kadm.NewClient(operator).CreateACLs(t.Context(), withoutPrefix)
	must(t, err)
	return b, secure
}

// produceDespiteErrors sends up to ten records per second until the test ends.
func produceDespiteErrors(t *testing.T, client *kgo.Client, topic string, size int) {
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	t.Cleanup(client.Close) // ends the request in flight
	wg.Go(func() {
		for t.Context().Err() == nil {
			client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, size)})
			time.Sleep(100 * time.Millisecond)
		}
	})
}
