package configapi_test

import (
	"strings"
	"testing"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/vfs"
)

func TestRestrictedMembersAndTokensHaveOnlyTheirACLs(t *testing.T) {
	const allowed, denied = "3 ", "29 " // the topics do not exist
	for _, c := range []struct{ keys, user, want, wantForToken string }{
		{"@shop.restricted=shop.a,shop.ro-*", "shop.a", denied, denied},
		{"@shop.restricted=shop.a,shop.ro-*", "shop.ro-1", denied, denied},
		{"@shop.restricted=shop.a,shop.ro-*", "shop.ab", allowed, allowed},
		{"@shop.restricted=shop.*", "shop", allowed, allowed},
		{"@shop.restricted=*", "shop", allowed, denied},
		{"@shop.access=acl", "shop", allowed, denied},
		{"@bank.restricted=*", "shop.a", allowed, allowed},
	} {
		r := WithShopAndBank(t)
		user, token := r.SessionOf(c.user), r.SessionOf(c.user, WithDelegationToken)
		r.SetKeys(c.keys)
		CreateACLs(r.SessionOf("shop"), Rule("User:"+c.user, kafka.OpDelete, kafka.ResourceTopic, "shop.granted"))
		what := c.user + " with " + c.keys
		WantStart(t, what, DeletionByName(user, "shop.t"), c.want)
		WantStart(t, "token of "+what, DeletionByName(token, "shop.t"), c.wantForToken)
		WantStart(t, "ACL of "+what, DeletionByName(token, "shop.granted"), allowed)
	}
}

func TestProtectedTopicOutlastsEveryDeletion(t *testing.T) {
	r := WithShopAndBank(t)
	operator := r.SessionOf("admin")
	id := r.Topic("shop.orders", 1).ID
	for _, name := range []string{"shop.orders2", "shop.log-1", "bank.orders"} {
		r.Topic(name, 1)
	}
	r.DuringNextRequest(func() { r.SetKeys("@shop.protected=orders,log-* @shop.namespace=true") })
	WantStart(t, "protected meanwhile", DeletionByName(operator, "shop.log-1"), `44 topic "shop.log-1" is protected`)
	WantStart(t, "by ID", DeletionOf(operator, message.DeleteTopicsTopic{TopicID: id}), "44 ")
	WantStart(t, "admin", DeletionByName(r.SessionOf("shop"), "orders"), `44 topic "orders" is protected`)
	WantStart(t, "outsider", DeletionByName(r.SessionOf("bank"), "shop.orders"), "29 ")
	WantStart(t, "longer name", DeletionByName(operator, "shop.orders2"), "0 ")
	WantStart(t, "other tenant", DeletionByName(operator, "bank.orders"), "0 ")
	const deleteShop = "-@shop.users -@shop.admins -@shop.prefix -@shop.namespace -@shop.protected"
	for _, ops := range []string{deleteShop, "@shop.prefix=shop", "@shop.prefix=new. -@shop.protected"} {
		WantStart(t, ops, AlterBroker(operator, "", ops), "40 @shop.protected: a tenant with a protected topic")
	}
	r.SetKeys("@shop.protected=absent")
	WantStart(t, "off the list", DeletionByName(operator, "shop.orders"), "0 ")
	r.SetKeys(deleteShop)
}

func TestSelfServiceCoversOnlyTheTeamsKeys(t *testing.T) {
	for _, namespace := range []string{"false", "true"} {
		r := WithShopAndBank(t)
		r.SetKeys("message.max.bytes=8 @bank.self_service=true @shop.produce=1MiB @shop.namespace=" + namespace)
		operator, admin := r.SessionOf("admin"), r.SessionOf("shop")
		const protect = "@shop.protected=a "
		WantStart(t, "not yet", AlterBroker(admin, "", protect), `31 the admins of tenant "shop" cannot`)
		r.SetKeys("@shop.self_service=true")
		before := DescribeBroker(operator, "", "")
		for other := range strings.FieldsSeq(`@shop.produce=2MiB -@shop.produce @shop.self_service=false @shop.users+=x
			@shop.admins-=shop @bank.protected=a @bank.prefix=bank. @new.users=x kaasd.broker.produce=1MiB -message.max.bytes`) {
			WantStart(t, other, AlterBroker(admin, "", protect+other), `31 an admin of tenant "shop" can change only`)
		}
		WantStart(t, "one broker", AlterBroker(admin, "1", protect), "31 ")
		WantStart(t, "member", AlterBroker(r.SessionOf("shop.a"), "", protect), "31 ")
		WantStart(t, "token", AlterBroker(r.SessionOf("shop", WithDelegationToken), "", protect), "31 ")
		WantStart(t, "AlterConfigs", replaceBroker(admin, "", protect+"@shop.produce=1MiB"), "0 ")
		WantStart(t, "append", AlterBroker(admin, "", "@shop.protected+=b @shop.restricted+=shop.a"), "0 ")
		shop := r.Metadata.Image().Tenants().Get("shop")
		WantList(t, "protected", shop.Protected, "a", "b")
		WantList(t, "restricted", shop.Restricted, "shop.a")
		WantStart(t, "remove", AlterBroker(admin, "", "-@shop.protected @shop.restricted-=shop.a"), "0 ")
		WantList(t, "all configs", []string{DescribeBroker(operator, "", "")}, before)

		r.DuringNextRequest(func() { r.SetKeys("-@shop.self_service") })
		if namespace == "false" { // a namespace does not ask the authorizer about the cluster
			WantStart(t, "withdrawn meanwhile", AlterBroker(admin, "", protect), "31 ")
		}
	}
}

func TestTeamKeysFollowTheACLsOnTheCluster(t *testing.T) {
	r := WithShopAndBank(t)
	r.SetKeys("@shop.self_service=true @bank.self_service=true")
	CreateACLs(r.SessionOf("admin"), Rule("User:*", kafka.OpAlterConfigs, kafka.ResourceCluster, kafka.Cluster.Name),
		Rule("User:bank", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name, Deny))
	for _, ops := range []string{"@shop.restricted=*", "@shop.protected=*", "@shop.self_service=false"} {
		WantStart(t, "without Alter: "+ops, AlterBroker(r.SessionOf("bob"), "", ops), "31 ")
	}
	WantStart(t, "admin with AlterConfigs", AlterBroker(r.SessionOf("shop"), "", "@shop.protected=*"), "0 ")
	WantStart(t, "admin with a denial", AlterBroker(r.SessionOf("bank"), "", "@bank.protected=*"), "31 ")
}

func TestRestrictedNeedsAnAuthorizer(t *testing.T) {
	p := NewFixture(t).ConnectWithID("c")
	WantStart(t, "protected", AlterBroker(p, "", "@a.users=a @a.prefix=a. @a.protected=*"), "0 ")
	WantStart(t, "restricted", AlterBroker(p, "", "@a.restricted=a"), "40 @a.restricted: this needs an authorizer")
}

func TestTenantWithAnOldMistakeReplaysAndChanges(t *testing.T) {
	onSameDisk := OnDisk(vfs.Memory())
	r := NewTenantFixture(t, onSameDisk)
	r.Commit(metadata.TenantSet{Name: "a", Configs: map[string]string{"users": "a,User:b"}})
	r.Stop()
	r = NewTenantFixture(t, onSameDisk)
	r.SetKeys("@a.fetch=1MiB")
	WantStart(t, "new mistake", AlterBroker(r.SessionOf("admin"), "", "@a.users+=User:c"), `40 @a.users: "User:c"`)
}
