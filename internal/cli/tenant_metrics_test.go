package cli

import (
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// export runs tenant metrics, and returns a function that scrapes it.
func (b sharedBroker) export() (scrape func() string) {
	b.t.Helper()
	c := b.background("tenant metrics --listen 127.0.0.1:0 --interval 1s")
	b.t.Cleanup(func() {
		if code := c.stop(); code != exit.OK {
			b.t.Errorf("got exit %d, want 0: %s", code, c.text())
		}
	})
	url := regexp.MustCompile(`http://\S+`).FindString(awaitText(b.t, c.text, "serving http"))
	return func() string {
		resp, err := http.Get(url)
		b.check(err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		b.check(err)
		return string(body)
	}
}

// fallBehind creates a topic with one record in each of three partitions, and a group that has read one.
func (b sharedBroker) fallBehind(topic string, g client.Group) {
	b.must("topic create " + topic + " --partitions 3")
	for _, partition := range []string{"0", "1", "2"} {
		b.must("topic produce " + topic + " --partition " + partition)
	}
	offsets := client.Offsets{{Topic: topic}: 1, {Topic: topic, Partition: 1}: 0, {Topic: topic, Partition: 2}: 0}
	_, err := b.connect().SetGroupOffsets(b.t.Context(), g, offsets)
	b.check(err)
}

func TestTenantMetricsHaveOnlyTheTeamsOwnNames(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--namespace --produce 1MiB --max-partitions 6")
	shop.fallBehind("orders", client.Group{Name: `a"b`})
	shop.fallBehind("jobs", client.Group{Name: "workers", Type: "share"})
	shop.wantError("topic create more", exit.Rejected, "POLICY_VIOLATION")
	bank := b.createTenant("bank", "")
	bank.fallBehind("bank.pay", client.Group{Name: "bank.audit"})

	scrape := shop.addUser("shop.monitor").export()
	awaitText(t, scrape, `team_up{tenant="shop"} 1`, `lag_up{.*} 1`,
		`group_lag{group="a\\"b",tenant="shop",topic="orders"} 2$`, `group_lag{group="workers",tenant="shop",topic="jobs"} 2$`,
		`limit_bytes_per_second{.*quota="produce".*} 1.048576e\+06`, `!limit_bytes_per_second{.*fetch`,
		`usage{.*"partitions".*} 6$`, `limit{.*"partitions".*} 6$`, `rejections_total{.*"partitions".*} 1$`, "!bank")
	awaitText(t, bank.export(), `group_lag{group="bank.audit",tenant="bank",topic="bank.pay"} 2$`, "!shop")

	b.must("tenant delete shop --yes")
	awaitText(t, scrape, `team_up{tenant="shop"} 0`, `lag_up{.*} 0`, "!usage", "!per_second", "!group_lag")
}

func TestTenantMetricsReportAtALimit(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	scrape := b.atMaxConnections().export()
	awaitText(t, scrape, `team_up{.*} 1`, `usage{.*"connections".*} 3$`, `lag_up{.*} 0`)
	b.must("tenant set shop --max-connections 10")
	awaitText(t, scrape, `lag_up{.*} 1`, `limit{.*"connections".*} 10$`, `rejections_total{.*"connections".*} 0$`)

	awaitText(t, startShared(t).atRequestLimit().export(), `team_up{.*} 1`,
		`application_throttled_by{application="flood",.*quota="request",scope="tenant"`)
}

func TestTenantMetricsOutlastTheBootstrapServerOfACluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustRun(t, nil, "init", dir)
	c := brokertest.StartCluster(t, 3, initialized(t, dir))
	b := sharedBroker{t: t, dir: dir, address: c.Broker(1).SASL, login: filepath.Join(dir, "admin.properties")}
	shop := b.createTenant("shop", "--namespace --produce 1MiB")
	shop.fallBehind("orders", client.Group{Name: "billing"})
	scrape := shop.export()
	const lag = `group_lag{group="billing",tenant="shop",topic="orders"} 2$`
	awaitText(t, scrape, lag, `(broker_up{.*} 1\n.*){3}`, `limit_bytes_per_second{broker="3",per_broker="true"`)
	c.Kill(1)
	awaitText(t, scrape, lag, `team_up{.*} 1`, `(broker_up{.*} 1\n.*){2}`, `!broker="1"`)
}

func TestTenantMetricsRejectsMistakesAtOnce(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "")
	const command = "tenant metrics --listen 127.0.0.1:0"
	b.wantError(command, exit.Usage, "not a member of a tenant")
	shop.wantError(command+" --interval 10ms", exit.Usage, "at least 1s")
	shop.wantError("tenant metrics --listen 9405", exit.Usage, "not host:port")
	shop.wantError("tenant metrics --listen "+b.http, exit.Failed, "--listen.*in use")
	b.must("user set shop --generate")
	shop.wantError(command, exit.Rejected, "authentication failed")
}
