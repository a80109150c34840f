package cli

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/storage/vfs"
)

const aboveTheDisk = "max_storage adds up to more than the disk"

func TestTeamSeesTheFairLimitThatWillRejectIt(t *testing.T) {
	t.Parallel()
	b := newSharedDir(t)
	core, logs := observer.New(zap.WarnLevel)
	running := brokertest.StartLogged(t, zap.New(core), initialized(t, b.dir), func(c *broker.Config) {
		c.Storage.FS, c.Storage.DiskReserve = vfs.BoundedMemory(20<<20), 2<<20
	})
	b.address = running.SASL
	shop, web := b.createTenant("shop", "--namespace --max-storage 200GiB"), b.createTenant("web", "--namespace")
	const write = "perf produce --topic t --record-size 64KiB --bytes "
	for _, team := range []sharedBroker{shop, web} {
		team.must("topic create t")
	}
	describe := func() string { return shop.must("tenant describe") }
	scrape := shop.export()

	web.must(write + "6MiB") // leaves 12 MiB, so the fair limit is about 10.7 MiB
	shop.must(write + "4MiB")
	awaitText(t, describe, `^storage +4\.\d MiB +200 GiB +-$`)
	shop.wantWithout("tenant describe -o json", "fair")

	shop.must(write + "5MiB")
	awaitText(t, describe, `^storage +9\.\d MiB +10\.0 MiB \(fair limit\) +-$`)
	shop.want("tenant describe -o json", `"limit":214748364800,"fair_limit":10485760,`)
	awaitText(t, scrape, `^kaasd_team_fair_limit{.*"storage".*} 1.048576e\+07$`, `^kaasd_team_limit{.*"storage".*} 2.147483648e\+11$`)
	awaitText(t, func() string { return web.must("tenant describe") }, `^storage +6\.\d MiB +[78]\.\d MiB \(fair limit\)`)
	resp, err := http.Get("http://" + running.HTTP + "/metrics")
	b.check(err)
	defer resp.Body.Close()
	if page, _ := io.ReadAll(resp.Body); !strings.Contains(string(page), `kaasd_tenant_fair_limit{pool="shop",resource="storage"`) {
		t.Error("the broker's metrics lack the fair limit")
	}

	shop.wantError(write+"3MiB", exit.Rejected, `tenant "shop" holds .* its fair limit is 10\.\d MiB`)
	shop.want("tenant describe", `\(fair limit\) +REJECTING`)
	if n := logs.FilterMessageSnippet("fair limit").FilterField(zap.String("tenant", `pool "shop"`)).Len(); n == 0 {
		t.Errorf("the log does not name the tenant: %v", logs.All())
	}
	awaitText(t, func() string { return strings.Repeat("x", logs.FilterMessageSnippet(aboveTheDisk).Len()) }, "^x$")
}

func TestValidateComparesStorageLimitsWithTheDisk(t *testing.T) {
	t.Parallel()
	b := newSharedDir(t)
	const huge = "1000000TiB"
	b.replace("small.yaml", tenantsOf("name: shop, max_storage: 1MiB"))
	b.replace("large.yaml", tenantsOf("name: shop, max_storage: "+huge))
	b.replace("policy.yaml", "{version: 1, pools: [{name: p, users: [a], max_storage: "+huge+"}]}")
	for flags, want := range map[string]bool{
		"--tenants-file DIR/small.yaml":                      false,
		"--tenants-file DIR/large.yaml":                      true,
		"--tenants-file DIR/large.yaml --data-dir :memory:":  false,
		"--quota-policy-file DIR/policy.yaml":                true,
		"--tenants-file DIR/large.yaml --data-dir DIR/a/b/c": true,
	} {
		args := strings.Fields("config validate DIR/kaasd.yaml --log-disk-reserve 0 " + flags)
		for i := range args {
			args[i] = strings.Replace(args[i], "DIR/", b.dir+string(filepath.Separator), 1)
		}
		if code, _, stderr := run(nil, args...); code != exit.OK || strings.Contains(stderr, aboveTheDisk) != want {
			t.Errorf("%s: got exit %d and %q, want a warning: %t", flags, code, stderr, want)
		}
	}
}
