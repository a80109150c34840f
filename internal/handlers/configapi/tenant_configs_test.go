package configapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
)

func replaceBroker(p *Peer, broker, configs string) string {
	resource := message.AlterConfigsResource{ResourceType: ConfigBroker, ResourceName: broker}
	for _, op := range ConfigOps(ConfigBroker, broker, strings.Fields(ExpandKey(configs))...).Configs {
		resource.Configs = append(resource.Configs, message.AlterConfigsConfig{Name: op.Name, Value: op.Value})
	}
	var resp message.AlterConfigsResponse
	p.Get(kafka.KeyAlterConfigs, 2, &message.AlterConfigsRequest{Resources: []message.AlterConfigsResource{resource}}, &resp)
	return fmt.Sprintf("%d %s", resp.Responses[0].ErrorCode, Deref(resp.Responses[0].ErrorMessage))
}

func TestTenantConfigsChangeAsAWhole(t *testing.T) {
	r := NewTenantFixture(t)
	p := r.SessionOf("admin")
	const created = "0 message.max.bytes=8(3,3) @a.users=a,b(3,7) @a.produce=1MiB(3,2)"
	WantStart(t, "create", AlterBroker(p, "", "@a.users=[a,b] @a.produce=1MiB message.max.bytes=8"), "0 ")
	WantList(t, "described", []string{DescribeBroker(p, "", "")}, created)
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
		WantStart(t, ops, AlterBroker(p, "", ops), want)
	}
	WantStart(t, "one broker", AlterBroker(p, "1", "@a.produce=2MiB"), "40 @a.produce: configs that begin with")
	WantStart(t, "one broker, legacy", replaceBroker(p, "1", "@b.users=c"), "40 @b.users: configs that begin with")
	WantStart(t, "one broker, unchanged", replaceBroker(p, "1", "@a.users=a,b @a.produce=1MiB log.retention.ms=9"), "0 ")
	WantStart(t, "legacy without the keys", replaceBroker(p, "", "message.max.bytes=8"), "0 ")
	WantList(t, "still described", []string{DescribeBroker(p, "", "")}, created)

	WantStart(t, "legacy change", replaceBroker(p, "", "@a.produce=2MiB"), "0 ")
	WantStart(t, "append", AlterBroker(p, "", "@a.users+=c,d"), "0 ")
	WantStart(t, "subtract", AlterBroker(p, "", "@a.users-=a"), "0 ")
	WantList(t, "changed", []string{DescribeBroker(p, "1", "@a.users @a.produce @a.fetch")}, "0 @a.produce=2MiB(3,2) @a.users=b,c,d(3,7)")
	r.TakeAuditLog()
	WantStart(t, "delete", AlterBroker(p, "", "-@a.users -@a.produce"), "0 ")
	if got := r.TakeAuditLog(); !strings.HasPrefix(got, "tenant deleted") || !strings.Contains(got, `"tenant":"a"`) {
		t.Errorf("got the audit log %q", got)
	}
	WantList(t, "deleted", []string{DescribeBroker(p, "", "")}, "0")
}

func TestOnlyAlterOnTheClusterGrantsAccess(t *testing.T) {
	r := WithShopAndBank(t)
	CreateACLs(r.SessionOf("admin"), Rule("User:tuner", kafka.OpAlterConfigs, kafka.ResourceCluster, kafka.Cluster.Name),
		Rule("User:guard", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name))
	tuner := r.SessionOf("tuner")
	for _, ops := range []string{
		"@new.users=tuner", "@shop.users+=tuner", "@shop.admins+=shop.app", "@shop.prefix=s", "@shop.access=acl",
		"-@shop.users -@shop.admins -@shop.prefix",
	} {
		WantStart(t, ops, AlterBroker(tuner, "", ops), "31 @")
	}
	WantStart(t, "legacy", replaceBroker(tuner, "", "@shop.users=shop,tuner"), "31 @shop.users grants access")
	WantStart(t, "limits", AlterBroker(tuner, "", "@shop.produce=1MiB @shop.prefix=shop. kaasd.broker.fetch=1GiB"), "0 ")
	for _, user := range []string{"guard", "shop"} {
		WantStart(t, user, AlterBroker(r.SessionOf(user), "", "@shop.produce=9MiB"), "31 User:"+user+" has no permission")
	}
}

func TestAccessDoesNotOutliveATenant(t *testing.T) {
	r := WithShopAndBank(t)
	p := r.SessionOf("admin")
	const deleteShop = "-@shop.users -@shop.admins -@shop.prefix"
	AlterScram(p, ScramOps("shop.app:1", "bank.app:1"))
	for _, ops := range []string{"@shop.users=shop", "@shop.users=shop @bank.users+=shop.*", deleteShop} {
		WantStart(t, ops, AlterBroker(p, "", ops), `40 @shop.users: "shop.app" would leave the tenant, but still has a SCRAM credential`)
	}
	WantStart(t, "still a member", AlterBroker(p, "", "@shop.users=shop,shop.app,shop.job"), "0 ")
	AlterScram(p, ScramOps("-shop.app:1"))

	token := metadata.DelegationToken{Digest: "d", ID: "id", Owner: "shop.job", Requester: "shop.job", ExpiryTime: time.Now().Add(time.Hour).UnixMilli()}
	r.Commit(metadata.DelegationTokenSet{DelegationToken: token})
	WantStart(t, "token", AlterBroker(p, "", deleteShop), `40 @shop.users: "shop.job" would leave the tenant, but still has a delegation token`)
	token.ExpiryTime = 1
	r.Commit(metadata.DelegationTokenSet{DelegationToken: token})

	CreateACLs(p, Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.eu.orders"))
	for _, ops := range []string{"@shop.prefix=shop.us.", "@shop.prefix=store.", deleteShop} {
		WantStart(t, ops, AlterBroker(p, "", ops), "40 @shop.prefix: the tenant would give up")
	}
	WantStart(t, "narrower prefix", AlterBroker(p, "", "@shop.prefix=shop.eu."), "0 ")
	WantStart(t, "wider prefix", AlterBroker(p, "", "@shop.prefix=sh"), "0 ")
	DeleteEveryACL(p)
	CreateACLs(p, Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "bank.a"), Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "*"))
	WantStart(t, "nothing left", AlterBroker(p, "", deleteShop), "0 ")
}

func TestMemberDescribesOnlyItsTenant(t *testing.T) {
	r := WithShopAndBank(t)
	r.TenantStatus = func(name string) stored.Status { return stored.Status{Mode: name} }
	operator, member := r.SessionOf("admin"), r.SessionOf("shop.app")
	AlterBroker(operator, "", "kaasd.broker.fetch=1GiB message.max.bytes=8")
	status := func(name string) string {
		return fmt.Sprintf(" @%s.status=%s(5,2,fixed)", name, stored.Status{Mode: name}.Encode())
	}
	for _, c := range []struct {
		client             *Peer
		broker, keys, want string
	}{
		{member, "", "", "0 @shop.users=shop,shop.*(3,7) @shop.admins=shop(3,7) @shop.prefix=shop.(3,2)"},
		{member, "", "@bank.users @bank.status kaasd.broker.fetch message.max.bytes", "0"},
		{member, "1", "@shop.status @shop.status @bank.status node.id", "0" + status("shop")},
		{member, "1", "", "31"},
		{member, "1", "@bank.status", "31"},
		{member, "1", "@none.status", "31"},
		{r.SessionOf("bob"), "", "@shop.users", "31"},
		{operator, "1", "@bank.status @none.status kaasd.broker.fetch", "0 kaasd.broker.fetch=1GiB(3,2)" + status("bank")},
	} {
		WantList(t, c.broker+" "+c.keys, []string{DescribeBroker(c.client, c.broker, c.keys)}, c.want)
	}
	if all := DescribeBroker(operator, "1", ""); !strings.Contains(all, "@bank.users") || strings.Contains(all, ".status") {
		t.Errorf("all configs of a broker: got %s, want the tenants' keys without a status", all)
	}
}
