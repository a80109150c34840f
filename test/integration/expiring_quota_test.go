package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/released"
)

func inBothQuotaModels(t *testing.T, test func(t *testing.T, withModel func(*broker.Config))) {
	for _, model := range []string{"user", "kafka"} {
		t.Run(model, func(t *testing.T) {
			t.Parallel()
			test(t, func(c *broker.Config) { c.Quota.Model = model })
		})
	}
}

// quotaCommand runs kaasd quota against a broker.
func quotaCommand(t *testing.T, address, args string) string {
	t.Helper()
	return string(newProgram(t, released.Current).mustRun("", strings.Fields("quota "+args+" --bootstrap-server "+address)...))
}

// plainQuotas returns what Kafka's tools see of the users' quotas.
func plainQuotas(t *testing.T, address string) string {
	var all []string
	for _, e := range call[message.DescribeClientQuotasResponse](dial(t, address), 1, &message.DescribeClientQuotasRequest{}).Entries {
		for _, v := range e.Values {
			all = append(all, fmt.Sprintf("%s %s=%g", deref(e.Entity[0].EntityName), v.Key, v.Value))
		}
	}
	return strings.Join(all, ", ")
}

func awaitQuotas(t *testing.T, address, want string) {
	t.Helper()
	eventually(t, "the quotas are "+want, func() bool { return plainQuotas(t, address) == want })
}

func TestExpiringQuotaSurvivesRestart(t *testing.T) {
	t.Parallel()
	inBothQuotaModels(t, func(t *testing.T, withModel func(*broker.Config)) {
		withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
			quotaCommand(t, b.Plain, "set --user a produce=1000 --for 1h")
			quotaCommand(t, b.Plain, "set --user a fetch=2000 --for 1s")
			b = restart()
			awaitQuotas(t, b.Plain, "a producer_byte_rate=1000")
			quotaCommand(t, b.Plain, "unset --user a produce")
			expectEqual(t, "quotas after the removal and a restart", plainQuotas(t, restart().Plain), "")
		}, withModel)
	})
}

func TestRestoreBringsBackOnlyTheQuotasThatHaveNotEnded(t *testing.T) {
	t.Parallel()
	dir, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	b := brokertest.Start(t, withDataDir(dir))
	quotaCommand(t, b.Plain, "set --user a produce=1000 --for 1h")
	quotaCommand(t, b.Plain, "set --user b produce=2000 --for 2s")
	b.Stop()
	newProgram(t, released.Current).mustRun("", "storage", "backup", backup, "--data-dir", dir)
	time.Sleep(2 * time.Second)
	expectEqual(t, "restored quotas", plainQuotas(t, brokertest.Start(t, withDataDir(backup)).Plain), "a producer_byte_rate=1000")
}

func TestTenantSeesAndSetsOnlyItsOwnExpiringQuotas(t *testing.T) {
	t.Parallel()
	inBothQuotaModels(t, func(t *testing.T, withModel func(*broker.Config)) {
		b := brokertest.Start(t, fixtureOptions, withModel)
		p := newProgram(t, released.Current)
		noErrors(t, dial(t, b.Plain).alterTenants("shop.users=shop,shop.*;shop.admins=shop;shop.prefix=shop.;shop.produce=500", false))
		p.mustRun("secret", "user", "add", "shop", "--password-stdin", "--bootstrap-server", b.Plain)
		login := filepath.Join(t.TempDir(), "shop.properties")
		replaceFile(t, login, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"+
			`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="secret";`)
		asAdmin := " --command-config " + login

		quotaCommand(t, b.Plain, "set --user other produce=1000 --for 1h")
		quotaCommand(t, b.Plain, "set --user shop.a produce=2000")
		quotaCommand(t, b.Plain, "set --user shop.a produce=2000 --for 1h")
		quotaCommand(t, b.SASL, "set --user shop.b produce=3000 --for 1h"+asAdmin)
		if _, code := p.run("", strings.Fields("quota set --user other produce=9000 --for 1h --bootstrap-server "+b.SASL+asAdmin)...); code == 0 {
			t.Error("the admin has set a quota outside its tenant")
		}
		seen := quotaCommand(t, b.SASL, "describe"+asAdmin)
		expectEqual(t, "authors", strings.Join(matches(`(?m)^user \S+ +produce .*  (.+)$`, []byte(seen)), ","), "the operator,shop")
		if strings.Contains(seen, "other") || strings.Contains(seen, kafka.Anonymous.Name) {
			t.Errorf("the admin sees other users:\n%s", seen)
		}

		p.mustRun("", "tenant", "delete", "shop", "--yes", "--delete-data", "--bootstrap-server", b.Plain)
		expectEqual(t, "quotas after the tenant's deletion", plainQuotas(t, b.Plain), "other producer_byte_rate=1000")
	})
}
