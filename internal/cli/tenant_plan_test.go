package cli

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/tenantadmin"
)

func allowEveryone(c *broker.Config) { c.Access.AllowEveryoneIfNoACL = true }

func TestOrdinaryTenantChangesHaveNoEffects(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create other")
	b.wantWithout("tenant create shop --namespace --produce 20MiB --client-properties DIR/shop.properties", "note", "warning")
	b.as("shop").must("topic create orders")
	b.want("tenant set shop --produce 1MiB -o json", `"effects":\[\]`)
	b.wantWithout("tenant delete shop --delete-data --yes", "note", "warning")
	b.want("tenant create bank --admins=", "note: tenant bank has no limits")
}

func TestDivertingAConnectedProducerNeedsItsOwnFlag(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("billing", "--namespace")
	legacy := b.addUser("legacy")
	b.must("topic create invoices")
	b.must("acl add --user legacy --operation write --topic invoices")
	const join = "tenant set billing --users billing,billing.*,legacy --adopt"
	const meaning = `for user legacy, the name of topic invoices would change its meaning: \w+\.invoices instead of invoices`
	b.want(join+" --dry-run", "note: "+meaning)

	b.check(legacy.connect().ProduceSync(t.Context(), &kgo.Record{Topic: "invoices"}).FirstErr())
	before := b.must("tenant export")
	file := writeFile(t, "{version: 2, tenants: [{name: legacy, namespace: true}]}")
	for _, command := range []string{join, join + " --dry-run", "tenant create legacy --namespace --adopt", "tenant apply --adopt " + file} {
		b.wantError(command, exit.Failed, meaning, "connected and able to write: user legacy", "--redirect")
	}
	if after := b.must("tenant export"); after != before {
		t.Errorf("got %s, want %s", after, before)
	}
	b.want(join+" --redirect", "note: .*invoices will now change its meaning",
		"user legacy will now lose write, describe rights on topic invoices",
		"warning: restart the redirected clients")
}

func TestApplyStopsForADisconnectedProducerAsTheBrokerDoes(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.addUser("legacy")
	b.must("topic create invoices")
	b.must("acl add --user legacy --operation write --topic *")
	apply := func(users string) string {
		return "tenant apply --adopt " + writeFile(t, "{version: 2, tenants: [{name: billing, namespace: true, users: ["+users+"]}]}")
	}
	for _, flag := range []string{" --dry-run", ""} {
		b.wantError(apply("billing, legacy")+flag, exit.Failed, "invoices would change its meaning", "narrow those users' rules, or add --redirect")
	}
	b.must(apply("billing, legacy") + " --redirect")
	b.must("topic create billing.invoices")
	b.must("user remove legacy --yes")
	b.must("acl add --user legacy --operation write --topic *")
	b.want(apply("billing"), "for user legacy, .* will now change its meaning")
}

func TestDenyRuleStaysAsLongAsTheData(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("hr", "").must("topic create hr.salaries")
	b.createTenant("empty", "")
	b.must("topic produce hr.salaries")
	lake := b.addUser("lake")
	b.must("acl add --user lake --operation read --topic *")
	b.must("acl add --user lake --operation read --topic hr.salaries --deny")
	b.must("acl add --user lake --operation read --topic empty.t --deny")

	b.want("tenant delete hr --yes", `keep +acl +deny User:lake`)
	lake.wantError("topic consume hr.salaries", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED")
	b.must("tenant create hr --adopt --admins=")
	b.want("tenant delete hr --delete-data --yes", `delete +acl +deny User:lake`)
	b.want("tenant delete empty --yes", `delete +acl +deny User:lake`)
	b.wantWithout("acl list", "deny")
}

func TestTenantDeleteSaysWhatBecomesOpen(t *testing.T) {
	t.Parallel()
	b := startShared(t, allowEveryone)
	b.createTenant("shop", "--namespace").must("topic create orders")
	b.addUser("bob")
	const open = "user bob and any new user outside other tenants would gain all rights on "
	b.want("tenant delete shop --dry-run", open+`topic shop\.orders`, open+"the cluster")
	b.wantWithout("tenant delete shop --dry-run --delete-data", "on topic")
}

func TestTenantCommandsKnowUsersWithoutSCRAM(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustRun(t, nil, "init", dir)
	for _, user := range []string{"shop", "shop.pos", "bank.pos"} {
		mustRun(t, nil, "user", "add", user, "--tls-cn", user, "--file", filepath.Join(dir, "credentials.json"))
	}
	started := brokertest.Start(t, initialized(t, dir))
	b := sharedBroker{t, dir, started.SASL, started.HTTP, filepath.Join(dir, "admin.properties")}
	const create = "tenant create shop --namespace --client-properties DIR/shop.properties"
	b.wantError(create, exit.Failed, `would take over credential shop, shop\.pos\n`, "user shop would gain admin rights on tenant shop")
	b.want(create+" --adopt", "created tenant shop", "user shop keeps its password, so no client file")
	b.must("tenant set shop --admins shop,shop.boss")
	for _, viewer := range []sharedBroker{b, b.addUser("shop.boss")} {
		viewer.want("tenant describe shop", `shop\.pos +member +0`)
		viewer.wantWithout("tenant describe shop", "bank")
	}
	b.addUser("shop.app").wantWithout("tenant describe", "shop.pos")
	b.want("tenant delete shop --delete-data --dry-run", `no longer belong to tenant shop: credential shop, shop\.pos`)
	b.wantError("tenant delete shop --delete-data --yes", exit.Failed, "deleted tenant shop", `credential shop\.pos remains`)
}

func TestTenantCreateNamesEndingLimitsAndNewRights(t *testing.T) {
	t.Parallel()
	policy := writeFile(t, `{version: 1, pools: [
  {name: analytics, users: [etl, "etl.*"], topics: ["etl.*"], produce: 100KiB, max_partitions: 3}]}`)
	b := startShared(t, func(c *broker.Config) { c.Quota.PolicyFile = policy })
	b.addUser("etl.view")
	b.must("topic create etl.pay")
	b.must("acl add --user etl.view --operation read --topic etl.pay")
	const create = "tenant create etl --adopt --admins= --dry-run"
	b.want(create, `user etl\.view would leave pool "analytics", .*: produce 100 KiB/s, max_partitions 3\n`,
		`topic etl\.pay would leave pool "analytics", .*: max_partitions 3\n`,
		`user etl\.view would gain write, delete, .* rights on topic etl\.pay`)
	b.wantWithout(create+" --restricted etl.view", "would gain")
}

func TestLeavingUserIsNamedWithItsACLs(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	ads := b.createTenant("ads", "--users ads,kim --access acl")
	ads.must("topic create ads.t")
	ads.must("acl add --user kim --operation read --topic ads.t")
	const keeps = "user kim will now leave tenant ads, but keep "
	b.want("tenant set ads --users ads", keeps+`acl allow User:kim from \* to read topic ads\.t \(literal\)`,
		keeps+`read, describe rights on topic ads\.t`)
}

func TestTenantDeleteStopsAtWhatChangedDuringItsQuestion(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	for _, tt := range []struct{ name, meanwhile, want string }{
		{"old", "tenant set old --prefix gone.;tenant create heir --prefix old. --adopt --admins=", "prefix of tenant old has changed"},
		{"safe", "topic create safe.vault", "protected"},
	} {
		admin := b.createTenant(tt.name, "--protected vault")
		b.must("topic create " + tt.name + ".t")
		c := b.connect()
		tenants, err := tenantadmin.Load(t.Context(), c)
		b.check(err)
		deletion, err := tenantadmin.PlanDeletion(t.Context(), c, tenants[tt.name], true)
		b.check(err)
		for command := range strings.SplitSeq(tt.meanwhile, ";") {
			b.must(command)
		}
		_, err = deletion.Run(t.Context(), tenantadmin.Options{})
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "to finish") {
			t.Errorf("got %v, want only %q", err, tt.want)
		}
		admin.must("tenant describe")
		b.must("topic describe " + tt.name + ".t")
	}
	b.wantError("tenant delete safe --dry-run", exit.Rejected, "--unset protected")
}

func TestTenantSetStopsIfTheKeysChangeAfterItsPlan(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	c := b.connect()
	var versions []tenantadmin.Tenants
	for _, command := range []string{"tenant create a --admins= --users a,b", "tenant set a --users a"} {
		b.must(command)
		tenants, err := tenantadmin.Load(t.Context(), c)
		b.check(err)
		versions = append(versions, tenants)
	}
	o := tenantadmin.Options{Announce: func(tenantadmin.Plan) { b.must("tenant set a --namespace") }}
	err := tenantadmin.Apply(t.Context(), c, []tenantadmin.Change{{Old: versions[1]["a"], New: versions[0]["a"]}}, o)
	if err == nil || !strings.Contains(err.Error(), "namespace of tenant a has changed") {
		t.Errorf("got %v, want an error that names the key", err)
	}
}

func TestOperatorThatCannotSeeTheDataIsStopped(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	ci := b.addUser("ci")
	b.must("acl add --user ci --cluster --operation all")
	member := ci.createTenant("pr-1", "--namespace")
	member.must("topic create secret")
	b.must("acl add --user lake --operation read --topic pr-1.other --deny")

	ci.wantError("tenant delete pr-1 --delete-data --yes", exit.Rejected,
		`needs DESCRIBE and DELETE on each TOPIC that begins with "pr-1\.".*or use a super user\)\n`)
	member.want("topic list", "secret")
	ci.want("tenant delete pr-1 --yes", "topics that this login may not describe", "keep +acl")
	const create = "tenant create pr-1 --admins="
	ci.wantError(create, exit.Failed, "would take over topics that this login may not describe")
	ci.wantWithout(create+" --adopt -o json", "secret")
	b.must("acl add --user ci --full-access pr-")
	ci.want("tenant delete pr-1 --delete-data --yes", `delete +topic +pr-1\.secret`)
}

func TestAdminSeesTheEffectsOfItsOwnKeys(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--namespace --self-service")
	shop.addUser("shop.reader")
	shop.must("topic create orders")
	shop.want("tenant set shop --restricted shop.reader", `user shop\.reader will now lose all rights on topic orders\n`)
	shop.want("tenant set shop --protected orders",
		"user shop and others that this login may not describe will now lose delete rights on topic orders\n")
}

// onRequest is a kgo.HookBrokerWrite.
type onRequest func(key kmsg.Key)

func (f onRequest) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	f(kmsg.Key(key))
}

func TestTenantDeleteReadsTheKeysBeforeEachStep(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	for _, tt := range []struct {
		name string
		nth  int32 // the listing during which the prefix changes
		left string
	}{
		{"early", 3, "user list"}, // after both plans
		{"late", 5, "topic list"}, // after two rounds for the logins
	} {
		b.createTenant(tt.name, "").must("topic create " + tt.name + ".t")
		var seen atomic.Int32
		c := b.connect(kgo.WithHooks(onRequest(func(key kmsg.Key) {
			if key == kmsg.DescribeACLs && seen.Add(1) == tt.nth {
				b.run("tenant set " + tt.name + " --prefix gone-" + tt.name)
			}
		})))
		tenants, err := tenantadmin.Load(t.Context(), c)
		b.check(err)
		deletion, err := tenantadmin.PlanDeletion(t.Context(), c, tenants[tt.name], true)
		b.check(err)
		if _, err := deletion.Run(t.Context(), tenantadmin.Options{}); err == nil || !strings.Contains(err.Error(), "has changed") {
			t.Errorf("%s: got %v, want an error about the changed key", tt.name, err)
		}
		b.want(tt.left, tt.name)
	}
}
