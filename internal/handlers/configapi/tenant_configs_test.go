package handlers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

// expandKey lets "@shop.users" stand for "kaasd.tenant.shop.users".
func expandKey(text string) string { return strings.ReplaceAll(text, "@", stored.TenantPrefix) }

// alterBroker sends operations, separated by spaces, and returns the code and the message.
func alterBroker(p *peer, broker, ops string) string {
	var resp message.IncrementalAlterConfigsResponse
	resources := []message.IncrementalAlterConfigsResource{configOps(configBroker, broker, strings.Fields(expandKey(ops))...)}
	p.get(kafka.KeyIncrementalAlterConfigs, 1, &message.IncrementalAlterConfigsRequest{Resources: resources}, &resp)
	return fmt.Sprintf("%d %s", resp.Responses[0].ErrorCode, deref(resp.Responses[0].ErrorMessage))
}

func replaceBroker(p *peer, broker, configs string) string {
	resource := message.AlterConfigsResource{ResourceType: configBroker, ResourceName: broker}
	for _, op := range configOps(configBroker, broker, strings.Fields(expandKey(configs))...).Configs {
		resource.Configs = append(resource.Configs, message.AlterConfigsConfig{Name: op.Name, Value: op.Value})
	}
	var resp message.AlterConfigsResponse
	p.get(kafka.KeyAlterConfigs, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{resource}}, &resp)
	return fmt.Sprintf("%d %s", resp.Responses[0].ErrorCode, deref(resp.Responses[0].ErrorMessage))
}

func describeBroker(p *peer, broker, keys string) string {
	var resp message.DescribeConfigsResponse
	resource := message.DescribeConfigsResource{ResourceType: configBroker, ResourceName: broker, ConfigurationKeys: strings.Fields(expandKey(keys))}
	p.get(kafka.KeyDescribeConfigs, 4, &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{resource}}, &resp)
	return strings.ReplaceAll(describeLine(resp.Results[0]), stored.TenantPrefix, "@")
}

func wantStart(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, expandKey(want)) {
		t.Errorf("%s: got %q, want it to begin with %q", what, got, expandKey(want))
	}
}

func TestTenantConfigsChangeAsAWhole(t *testing.T) {
	r := newTenantFixture(t)
	p := r.sessionOf("admin")
	const created = "0 message.max.bytes=8(3,3) @a.users=a,b(3,7) @a.produce=1MiB(3,2)"
	wantStart(t, "create", alterBroker(p, "", "@a.users=[a,b] @a.produce=1MiB message.max.bytes=8"), "0 ")
	wantList(t, "described", []string{describeBroker(p, "", "")}, created)
	for ops, want := range map[string]string{
		"@b.users=c message.max.bytes=x":     "42 ",
		"@b.users=c @a.fetch=x":              "40 @a.fetch: invalid value",
		"message.max.bytes=9 @b.users=a":     "40 @b.users:",
		"@a.produce+=1":                      "40 config",
		"@a.produce=2MiB -@a.produce":        "42 config",
		"@a.produce":                         "42 config",
		"kaasd.other=1":                      "40 kaasd.other: unknown config",
		"@a.users-=a,b":                      "40 @a.users: a tenant needs users",
		"@a.users+=[a] @a.produce=1MiB":      "0 ",
		"-@a.fetch -@b.users -@a.max_groups": "0 ",
	} {
		wantStart(t, ops, alterBroker(p, "", ops), want)
	}
	wantStart(t, "one broker", alterBroker(p, "1", "@a.produce=2MiB"), "40 @a.produce: configs that begin with")
	wantStart(t, "one broker, legacy", replaceBroker(p, "1", "@b.users=c"), "40 @b.users: configs that begin with")
	wantStart(t, "one broker, unchanged", replaceBroker(p, "1", "@a.users=a,b @a.produce=1MiB log.retention.ms=9"), "0 ")
	wantStart(t, "legacy without the keys", replaceBroker(p, "", "message.max.bytes=8"), "0 ")
	wantList(t, "still described", []string{describeBroker(p, "", "")}, created)

	wantStart(t, "legacy change", replaceBroker(p, "", "@a.produce=2MiB"), "0 ")
	wantStart(t, "append", alterBroker(p, "", "@a.users+=c,d"), "0 ")
	wantStart(t, "subtract", alterBroker(p, "", "@a.users-=a"), "0 ")
	wantList(t, "changed", []string{describeBroker(p, "1", "@a.users @a.produce @a.fetch")}, "0 @a.produce=2MiB(3,2) @a.users=b,c,d(3,7)")
	r.takeAuditLog()
	wantStart(t, "delete", alterBroker(p, "", "-@a.users -@a.produce"), "0 ")
	if got := r.takeAuditLog(); !strings.HasPrefix(got, "tenant deleted") || !strings.Contains(got, `"tenant":"a"`) {
		t.Errorf("got the audit log %q", got)
	}
	wantList(t, "deleted", []string{describeBroker(p, "", "")}, "0")
}

func TestOnlyAlterOnTheClusterGrantsAccess(t *testing.T) {
	r := withShopAndBank(t)
	createACLs(r.sessionOf("admin"), rule("User:tuner", kafka.OpAlterConfigs, kafka.ResourceCluster, kafka.Cluster.Name),
		rule("User:guard", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name))
	tuner := r.sessionOf("tuner")
	for _, ops := range []string{
		"@new.users=tuner", "@shop.users+=tuner", "@shop.admins+=shop.app", "@shop.prefix=s", "@shop.access=acl",
		"-@shop.users -@shop.admins -@shop.prefix",
	} {
		wantStart(t, ops, alterBroker(tuner, "", ops), "31 @")
	}
	wantStart(t, "legacy", replaceBroker(tuner, "", "@shop.users=shop,tuner"), "31 @shop.users grants access")
	wantStart(t, "limits", alterBroker(tuner, "", "@shop.produce=1MiB @shop.prefix=shop. kaasd.broker.fetch=1GiB"), "0 ")
	for _, user := range []string{"guard", "shop"} {
		wantStart(t, user, alterBroker(r.sessionOf(user), "", "@shop.produce=9MiB"), "31 User:"+user+" has no permission")
	}
}

func TestAccessDoesNotOutliveATenant(t *testing.T) {
	r := withShopAndBank(t)
	p := r.sessionOf("admin")
	const deleteShop = "-@shop.users -@shop.admins -@shop.prefix"
	alterScram(p, scramOps("shop.app:1", "bank.app:1"))
	for _, ops := range []string{"@shop.users=shop", "@shop.users=shop @bank.users+=shop.*", deleteShop} {
		wantStart(t, ops, alterBroker(p, "", ops), `40 @shop.users: "shop.app" would leave the tenant, but still has a SCRAM credential`)
	}
	wantStart(t, "still a member", alterBroker(p, "", "@shop.users=shop,shop.app,shop.job"), "0 ")
	alterScram(p, scramOps("-shop.app:1"))

	token := metadata.DelegationToken{Digest: "d", ID: "id", Owner: "shop.job", Requester: "shop.job", ExpiryTime: time.Now().Add(time.Hour).UnixMilli()}
	r.commit(metadata.DelegationTokenSet{DelegationToken: token})
	wantStart(t, "token", alterBroker(p, "", deleteShop), `40 @shop.users: "shop.job" would leave the tenant, but still has a delegation token`)
	token.ExpiryTime = 1
	r.commit(metadata.DelegationTokenSet{DelegationToken: token})

	createACLs(p, rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.eu.orders"))
	for _, ops := range []string{"@shop.prefix=shop.us.", "@shop.prefix=store.", deleteShop} {
		wantStart(t, ops, alterBroker(p, "", ops), "40 @shop.prefix: the tenant would give up")
	}
	wantStart(t, "narrower prefix", alterBroker(p, "", "@shop.prefix=shop.eu."), "0 ")
	wantStart(t, "wider prefix", alterBroker(p, "", "@shop.prefix=sh"), "0 ")
	deleteEveryACL(p)
	createACLs(p, rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "bank.a"), rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "*"))
	wantStart(t, "nothing left", alterBroker(p, "", deleteShop), "0 ")
}

func TestMemberDescribesOnlyItsTenant(t *testing.T) {
	r := withShopAndBank(t)
	r.TenantStatus = func(name string) stored.Status { return stored.Status{Mode: name} }
	operator, member := r.sessionOf("admin"), r.sessionOf("shop.app")
	alterBroker(operator, "", "kaasd.broker.fetch=1GiB message.max.bytes=8")
	status := func(name string) string {
		return fmt.Sprintf(" @%s.status=%s(5,2,fixed)", name, stored.Status{Mode: name}.Encode())
	}
	for _, c := range []struct {
		client             *peer
		broker, keys, want string
	}{
		{member, "", "", "0 @shop.users=shop,shop.*(3,7) @shop.admins=shop(3,7) @shop.prefix=shop.(3,2)"},
		{member, "", "@bank.users @bank.status kaasd.broker.fetch message.max.bytes", "0"},
		{member, "1", "@shop.status @shop.status @bank.status node.id", "0" + status("shop")},
		{member, "1", "", "31"},
		{member, "1", "@bank.status", "31"},
		{member, "1", "@none.status", "31"},
		{r.sessionOf("bob"), "", "@shop.users", "31"},
		{operator, "1", "@bank.status @none.status kaasd.broker.fetch", "0 kaasd.broker.fetch=1GiB(3,2)" + status("bank")},
	} {
		wantList(t, c.broker+" "+c.keys, []string{describeBroker(c.client, c.broker, c.keys)}, c.want)
	}
	if all := describeBroker(operator, "1", ""); !strings.Contains(all, "@bank.users") || strings.Contains(all, ".status") {
		t.Errorf("all configs of a broker: got %s, want the tenants' keys without a status", all)
	}
}
