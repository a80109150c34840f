package accessapi_test

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/policy"
)

func TestAdminManagesAllowRulesInsideItsPrefix(t *testing.T) {
	r := WithShopAndBank(t)
	operator, admin := r.SessionOf("admin"), r.SessionOf("shop")
	outside := []message.CreateAclsCreation{
		Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.secret", Deny),
		Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop", Prefixed),
		Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop_a"),
		Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "*"),
		Rule("User:shop.app", kafka.OpRead, kafka.ResourceTopic, "bank.a"),
		Rule("User:bob", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name),
		Rule("User:bob", kafka.OpDescribe, kafka.ResourceDelegationToken, "shop.", Prefixed),
	}
	for _, a := range outside {
		WantList(t, fmt.Sprint("admin creates ", a), CreateACLs(admin, a), NoRight)
		WantList(t, "operator creates it", CreateACLs(operator, a), 0)
		WantList(t, "admin creates it again", CreateACLs(admin, a), NoRight)
	}
	shared := Rule("User:bank.app", kafka.OpRead, kafka.ResourceTopic, "shop.a")
	WantList(t, "member shares", CreateACLs(r.SessionOf("shop.app"), shared), NoRight)
	WantList(t, "member lists", ListACLs(r.SessionOf("shop.app"), EveryACL), NoRight.String())
	WantList(t, "admin shares", CreateACLs(admin, shared, Rule("User:*", kafka.OpRead, kafka.ResourceGroup, "shop.", Prefixed)), 0, 0)
	WantList(t, "admin lists", ListACLs(admin, EveryACL), "2 shop.a 3: User:bank.app * 3 3", "3 shop. 4: User:* * 3 3")
	if got := len(DeleteEveryACL(admin).MatchingACLs); got != 2 {
		t.Errorf("deleted %d ACLs, want 2", got)
	}
	if got := len(ListACLs(operator, EveryACL)); got != len(outside) {
		t.Errorf("%d ACLs are left, want %d", got, len(outside))
	}
}

func TestAdminManagesCredentialsOfPlainMembers(t *testing.T) {
	r := WithShopAndBank(t, func(s *Setup) {
		s.Credentials = `{"users":[{"username":"shop.file","authType":"tls","tlsCN":"x"}]}`
		s.PlainUsers = map[string]map[string]string{"OTHER": {"shop.jaas": "secret"}}
		s.SASL.Static.Scram = auth.ScramUsers{kafka.ScramSHA256: {"shop.static": {}}}
	})
	shop := Team("shop", "shop")
	shop.Configs["users"] += ",ANONYMOUS"
	r.Commit(shop)
	r.Quotas.SetPolicy(&policy.Policy{
		Exempt: policy.Selector{Users: []policy.Pattern{"shop.mirror-*", "sh*"}},
		Quotas: map[kafka.Entity]map[string]float64{kafka.UserEntity("shop.policy"): {ProduceRate: 1}},
	})
	operator, admin := r.SessionOf("admin"), r.SessionOf("shop")
	CreateACLs(operator, Rule("User:shop.monitor", kafka.OpDescribe, kafka.ResourceCluster, kafka.Cluster.Name),
		Rule("User:shop.all", kafka.OpRead, kafka.ResourceTopic, "*"),
		Rule("User:shop.tokens", kafka.OpCreateTokens, kafka.ResourceUser, "User:admin"),
		Rule("User:shop.app", kafka.OpRead, kafka.ResourceTopic, "bank.shared"))
	for user := range strings.FieldsSeq(
		"bank.app bob ANONYMOUS shop.file shop.jaas shop.static shop.mirror-1 shop.policy shop.monitor shop.all shop.tokens") {
		WantList(t, "set", AlterScram(admin, ScramOps(user+":1")), user+" 31")
		AlterScram(operator, ScramOps(user+":2"))
		WantList(t, "delete", AlterScram(admin, ScramOps("-"+user+":2")), user+" 31")
		want := user + " 0"
		if user == "shop.file" || user == "shop.jaas" || user == "shop.static" {
			want = user + " 91" // the operator could set no password either
		}
		WantList(t, "operator deletes", AlterScram(operator, ScramOps("-"+user+":2")), want)
	}
	AlterScram(operator, ScramOps("bank.app:1"))
	r.TakeAuditLog()
	WantList(t, "members", AlterScram(admin, ScramOps("shop.app:1", "shop.b:2", "shop:2")), "shop.app 0", "shop.b 0", "shop 0")
	if got := r.TakeAuditLog(); strings.Count(got, `"tenant":"shop"`) != 3 {
		t.Errorf("the audit log does not name the tenant on each line:\n%s", got)
	}
	member := r.SessionOf("shop.app")
	WantList(t, "member sets", AlterScram(member, ScramOps("shop.app:1")), "shop.app 31")
	WantList(t, "member lists", scrams(member), "shop.app [{1 4096}]")
	WantList(t, "admin lists", scrams(admin), "shop [{2 4096}]", "shop.app [{1 4096}]", "shop.b [{2 4096}]")
	WantList(t, "outsider lists", scrams(r.SessionOf("bob")))
	var resp message.DescribeUserScramCredentialsResponse
	req := &message.DescribeUserScramCredentialsRequest{Users: []message.DescribeUserScramCredentialsUser{{Name: "bank.app"}, {Name: "bank.none"}}}
	admin.Get(kafka.KeyDescribeUserScramCredentials, 0, req, &resp)
	WantList(t, "admin asks for others", []kafka.Code{resp.Results[0].ErrorCode, resp.Results[1].ErrorCode}, NoRight, NoRight)
	WantList(t, "admin deletes", AlterScram(admin, ScramOps("-shop.b:2")), "shop.b 0")
}

func TestWhatATenantStoresIsBounded(t *testing.T) {
	r := WithShopAndBank(t)
	padding := strings.Repeat("x", 4000)
	for _, c := range []struct {
		what string
		fits int // in a sixteenth of the default budget
		add  func(c *Peer, name string) bool
	}{
		{"ACLs", 329, func(c *Peer, name string) bool {
			return CreateACLs(c, Rule("User:b", kafka.OpRead, kafka.ResourceGroup, name))[0] == 0
		}},
		{"tokens", 230, func(c *Peer, name string) bool { return CreateToken(c, name) == 0 }},
		{"credentials", 231, func(c *Peer, name string) bool { return AlterScram(c, ScramOps(name+":1"))[0] == name+" 0" }},
		{"quotas", 439, func(c *Peer, name string) bool {
			return strings.HasSuffix(Alter(c, false, Entry("user="+name, ProduceRate, 1.0))[0], " 0")
		}},
	} {
		name := func(prefix string, i int) string { return fmt.Sprint(prefix, 1000+i, padding[9:]) }
		admin, n := r.SessionOf("shop"), 0
		for n < 1000 && c.add(admin, name("shop.", n)) {
			n++
		}
		if n != c.fits {
			t.Errorf("the tenant stored %d %s, want %d", n, c.what, c.fits)
		}
		if !c.add(r.SessionOf("bank"), name("bank.", 0)) || !c.add(r.SessionOf("admin"), name("shop.", n)) {
			t.Errorf("another tenant or the operator cannot add %s", c.what)
		}
	}
	user := "shop.1000" + padding[9:]
	WantList(t, "new password at the bound", AlterScram(r.SessionOf("shop"), ScramOps(user+":1:5000")), user+" 0")
}

func TestOneRequestCannotPassTheBound(t *testing.T) {
	r := WithShopAndBank(t)
	var acls []message.CreateAclsCreation
	var quotas []message.AlterClientQuotasEntry
	for i := range 500 {
		name := fmt.Sprint("shop.", 1000+i, strings.Repeat("x", 3991))
		acls = append(acls, Rule("User:b", kafka.OpRead, kafka.ResourceGroup, name))
		quotas = append(quotas, Entry("user="+name, ProduceRate, 1.0))
	}
	admin := r.SessionOf("shop")
	CreateACLs(admin, acls[:200]...)
	CreateACLs(admin, acls[200:400]...)
	for i := 0; i < len(quotas); i += 250 {
		Alter(admin, false, quotas[i:i+250]...)
	}
	WantList(t, "ACLs and quotas", []int{len(r.Metadata.Image().ACLs()), len(r.Journal.Stored)}, 329, 439)
}
