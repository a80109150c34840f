package handlers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/vfs"
)

func withDelegationToken(l *request.Login) {
	l.Token = &auth.Token{ID: "id", Expires: time.Now().Add(time.Hour)}
}

// setKeys has the operator change broker configs.
func (r *fixture) setKeys(ops string) {
	r.t.Helper()
	if got := alterBroker(r.sessionOf("admin"), "", ops); !strings.HasPrefix(got, "0 ") {
		r.t.Fatalf("%s: %s", ops, got)
	}
}

// duringNextRequest runs change after the next request has taken its image.
func (r *fixture) duringNextRequest(change func()) {
	standard := r.Authorizer
	r.Authorizer = beforeAuthorizing{standard, func() {
		r.Authorizer = standard
		change()
	}}
}

func deletionOf(c *peer, topic message.DeleteTopicsTopic) string {
	var resp message.DeleteTopicsResponse
	c.get(kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: []message.DeleteTopicsTopic{topic}}, &resp)
	return fmt.Sprintf("%d %s", resp.Responses[0].ErrorCode, deref(resp.Responses[0].ErrorMessage))
}

func deletionByName(c *peer, topic string) string {
	return deletionOf(c, message.DeleteTopicsTopic{Name: &topic})
}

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
		r := withShopAndBank(t)
		user, token := r.sessionOf(c.user), r.sessionOf(c.user, withDelegationToken)
		r.setKeys(c.keys)
		createACLs(r.sessionOf("shop"), rule("User:"+c.user, kafka.OpDelete, kafka.ResourceTopic, "shop.granted"))
		what := c.user + " with " + c.keys
		wantStart(t, what, deletionByName(user, "shop.t"), c.want)
		wantStart(t, "token of "+what, deletionByName(token, "shop.t"), c.wantForToken)
		wantStart(t, "ACL of "+what, deletionByName(token, "shop.granted"), allowed)
	}
}

func TestProtectedTopicOutlastsEveryDeletion(t *testing.T) {
	r := withShopAndBank(t)
	operator := r.sessionOf("admin")
	id := r.topic("shop.orders", 1).ID
	for _, name := range []string{"shop.orders2", "shop.log-1", "bank.orders"} {
		r.topic(name, 1)
	}
	r.duringNextRequest(func() { r.setKeys("@shop.protected=orders,log-* @shop.namespace=true") })
	wantStart(t, "protected meanwhile", deletionByName(operator, "shop.log-1"), `44 topic "shop.log-1" is protected`)
	wantStart(t, "by ID", deletionOf(operator, message.DeleteTopicsTopic{TopicID: id}), "44 ")
	wantStart(t, "admin", deletionByName(r.sessionOf("shop"), "orders"), `44 topic "orders" is protected`)
	wantStart(t, "outsider", deletionByName(r.sessionOf("bank"), "shop.orders"), "29 ")
	wantStart(t, "longer name", deletionByName(operator, "shop.orders2"), "0 ")
	wantStart(t, "other tenant", deletionByName(operator, "bank.orders"), "0 ")
	const deleteShop = "-@shop.users -@shop.admins -@shop.prefix -@shop.namespace -@shop.protected"
	for _, ops := range []string{deleteShop, "@shop.prefix=shop", "@shop.prefix=new. -@shop.protected"} {
		wantStart(t, ops, alterBroker(operator, "", ops), "40 @shop.protected: a tenant with a protected topic")
	}
	r.setKeys("@shop.protected=absent")
	wantStart(t, "off the list", deletionByName(operator, "shop.orders"), "0 ")
	r.setKeys(deleteShop)
}

func TestSelfServiceCoversOnlyTheTeamsKeys(t *testing.T) {
	for _, namespace := range []string{"false", "true"} {
		r := withShopAndBank(t)
		r.setKeys("message.max.bytes=8 @bank.self_service=true @shop.produce=1MiB @shop.namespace=" + namespace)
		operator, admin := r.sessionOf("admin"), r.sessionOf("shop")
		const protect = "@shop.protected=a "
		wantStart(t, "not yet", alterBroker(admin, "", protect), `31 the admins of tenant "shop" cannot`)
		r.setKeys("@shop.self_service=true")
		before := describeBroker(operator, "", "")
		for other := range strings.FieldsSeq(`@shop.produce=2MiB -@shop.produce @shop.self_service=false @shop.users+=x
			@shop.admins-=shop @bank.protected=a @bank.prefix=bank. @new.users=x kaasd.broker.produce=1MiB -message.max.bytes`) {
			wantStart(t, other, alterBroker(admin, "", protect+other), `31 an admin of tenant "shop" can change only`)
		}
		wantStart(t, "one broker", alterBroker(admin, "1", protect), "31 ")
		wantStart(t, "member", alterBroker(r.sessionOf("shop.a"), "", protect), "31 ")
		wantStart(t, "token", alterBroker(r.sessionOf("shop", withDelegationToken), "", protect), "31 ")
		wantStart(t, "AlterConfigs", replaceBroker(admin, "", protect+"@shop.produce=1MiB"), "0 ")
		wantStart(t, "append", alterBroker(admin, "", "@shop.protected+=b @shop.restricted+=shop.a"), "0 ")
		shop := r.Metadata.Image().Tenants().Get("shop")
		wantList(t, "protected", shop.Protected, "a", "b")
		wantList(t, "restricted", shop.Restricted, "shop.a")
		wantStart(t, "remove", alterBroker(admin, "", "-@shop.protected @shop.restricted-=shop.a"), "0 ")
		wantList(t, "all configs", []string{describeBroker(operator, "", "")}, before)

		r.duringNextRequest(func() { r.setKeys("-@shop.self_service") })
		if namespace == "false" { // a namespace does not ask the authorizer about the cluster
			wantStart(t, "withdrawn meanwhile", alterBroker(admin, "", protect), "31 ")
		}
	}
}

func TestTeamKeysFollowTheACLsOnTheCluster(t *testing.T) {
	r := withShopAndBank(t)
	r.setKeys("@shop.self_service=true @bank.self_service=true")
	createACLs(r.sessionOf("admin"), rule("User:*", kafka.OpAlterConfigs, kafka.ResourceCluster, kafka.Cluster.Name),
		rule("User:bank", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name, deny))
	for _, ops := range []string{"@shop.restricted=*", "@shop.protected=*", "@shop.self_service=false"} {
		wantStart(t, "without Alter: "+ops, alterBroker(r.sessionOf("bob"), "", ops), "31 ")
	}
	wantStart(t, "admin with AlterConfigs", alterBroker(r.sessionOf("shop"), "", "@shop.protected=*"), "0 ")
	wantStart(t, "admin with a denial", alterBroker(r.sessionOf("bank"), "", "@bank.protected=*"), "31 ")
}

func TestRestrictedNeedsAnAuthorizer(t *testing.T) {
	p := newFixture(t).connectWithID("c")
	wantStart(t, "protected", alterBroker(p, "", "@a.users=a @a.prefix=a. @a.protected=*"), "0 ")
	wantStart(t, "restricted", alterBroker(p, "", "@a.restricted=a"), "40 @a.restricted: this needs an authorizer")
}

func TestTenantWithAnOldMistakeReplaysAndChanges(t *testing.T) {
	onSameDisk := onDisk(vfs.Memory())
	r := newTenantFixture(t, onSameDisk)
	r.commit(metadata.TenantSet{Name: "a", Configs: map[string]string{"users": "a,User:b"}})
	r.stop()
	r = newTenantFixture(t, onSameDisk)
	r.setKeys("@a.fetch=1MiB")
	wantStart(t, "new mistake", alterBroker(r.sessionOf("admin"), "", "@a.users+=User:c"), `40 @a.users: "User:c"`)
}
