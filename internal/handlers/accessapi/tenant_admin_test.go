package handlers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/metadata/delegation"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant"
)

const (
	produceRate = kafka.ProducerByteRate
	noRight     = kafka.ClusterAuthorizationFailed
)

// team returns a tenant whose admin and prefix are made from base.
func team(name, base string) metadata.TenantSet {
	return metadata.TenantSet{Name: name, Configs: map[string]string{"users": base + "," + base + ".*", "admins": base, "prefix": base + "."}}
}

// newTenantFixture returns a fixture with ACLs, delegation tokens and the kafka quota model.
func newTenantFixture(t testing.TB, opts ...func(*setup)) *fixture {
	r := newFixture(t, append([]func(*setup){withACLs, withKafkaModel}, opts...)...)
	o := delegation.DefaultOptions()
	o.SecretKey = "key of the test"
	r.Tokens = delegation.New(o, r.Metadata, zap.NewNop(), prometheus.NewRegistry())
	return r
}

func withShopAndBank(t *testing.T, opts ...func(*setup)) *fixture {
	r := newTenantFixture(t, opts...)
	r.commit(team("shop", "shop"), team("bank", "bank"))
	return r
}

// sessionOf returns a connection of a user, without a SASL exchange.
func (r *fixture) sessionOf(user string, opts ...func(*request.Login)) *peer {
	p := r.connect(saslListener)
	l := &request.Login{Principal: kafka.User(user), SASL: true}
	for _, opt := range opts {
		opt(l)
	}
	s := p.session.(*request.Session)
	s.SetLogin(l)
	return p
}

func wantList[T any](t *testing.T, what string, got []T, want ...T) {
	t.Helper()
	if diff := cmp.Diff(append([]T{}, want...), append([]T{}, got...)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func deleteEveryACL(c *peer) message.DeleteAclsResponseFilterResult {
	var resp message.DeleteAclsResponse
	filters := []message.DeleteAclsFilter{{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}}
	c.get(kafka.KeyDeleteAcls, 3, &message.DeleteAclsRequest{Filters: filters}, &resp)
	return resp.FilterResults[0]
}

func TestAdminManagesAllowRulesInsideItsPrefix(t *testing.T) {
	r := withShopAndBank(t)
	operator, admin := r.sessionOf("admin"), r.sessionOf("shop")
	outside := []message.CreateAclsCreation{
		rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.secret", deny),
		rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop", prefixed),
		rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop_a"),
		rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "*"),
		rule("User:shop.app", kafka.OpRead, kafka.ResourceTopic, "bank.a"),
		rule("User:bob", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name),
		rule("User:bob", kafka.OpDescribe, kafka.ResourceDelegationToken, "shop.", prefixed),
	}
	for _, a := range outside {
		wantList(t, fmt.Sprint("admin creates ", a), createACLs(admin, a), noRight)
		wantList(t, "operator creates it", createACLs(operator, a), 0)
		wantList(t, "admin creates it again", createACLs(admin, a), noRight)
	}
	shared := rule("User:bank.app", kafka.OpRead, kafka.ResourceTopic, "shop.a")
	wantList(t, "member shares", createACLs(r.sessionOf("shop.app"), shared), noRight)
	wantList(t, "member lists", listACLs(r.sessionOf("shop.app"), everyACL), noRight.String())
	wantList(t, "admin shares", createACLs(admin, shared, rule("User:*", kafka.OpRead, kafka.ResourceGroup, "shop.", prefixed)), 0, 0)
	wantList(t, "admin lists", listACLs(admin, everyACL), "2 shop.a 3: User:bank.app * 3 3", "3 shop. 4: User:* * 3 3")
	if got := len(deleteEveryACL(admin).MatchingACLs); got != 2 {
		t.Errorf("deleted %d ACLs, want 2", got)
	}
	if got := len(listACLs(operator, everyACL)); got != len(outside) {
		t.Errorf("%d ACLs are left, want %d", got, len(outside))
	}
}

func TestAdminManagesCredentialsOfPlainMembers(t *testing.T) {
	r := withShopAndBank(t, func(s *setup) {
		s.credentials = `{"users":[{"username":"shop.file","authType":"tls","tlsCN":"x"}]}`
		s.PlainUsers = map[string]map[string]string{"OTHER": {"shop.jaas": "secret"}}
		s.SASL.Static.Scram = auth.ScramUsers{kafka.ScramSHA256: {"shop.static": {}}}
	})
	shop := team("shop", "shop")
	shop.Configs["users"] += ",ANONYMOUS"
	r.commit(shop)
	r.Quotas.SetPolicy(&policy.Policy{
		Exempt: policy.Selector{Users: []policy.Pattern{"shop.mirror-*", "sh*"}},
		Quotas: map[kafka.Entity]map[string]float64{kafka.UserEntity("shop.policy"): {produceRate: 1}},
	})
	operator, admin := r.sessionOf("admin"), r.sessionOf("shop")
	createACLs(operator, rule("User:shop.monitor", kafka.OpDescribe, kafka.ResourceCluster, kafka.Cluster.Name),
		rule("User:shop.all", kafka.OpRead, kafka.ResourceTopic, "*"),
		rule("User:shop.tokens", kafka.OpCreateTokens, kafka.ResourceUser, "User:admin"),
		rule("User:shop.app", kafka.OpRead, kafka.ResourceTopic, "bank.shared"))
	for user := range strings.FieldsSeq(
		"bank.app bob ANONYMOUS shop.file shop.jaas shop.static shop.mirror-1 shop.policy shop.monitor shop.all shop.tokens") {
		wantList(t, "set", alterScram(admin, scramOps(user+":1")), user+" 31")
		alterScram(operator, scramOps(user+":2"))
		wantList(t, "delete", alterScram(admin, scramOps("-"+user+":2")), user+" 31")
		want := user + " 0"
		if user == "shop.file" || user == "shop.jaas" || user == "shop.static" {
			want = user + " 91" // the operator could set no password either
		}
		wantList(t, "operator deletes", alterScram(operator, scramOps("-"+user+":2")), want)
	}
	alterScram(operator, scramOps("bank.app:1"))
	r.takeAuditLog()
	wantList(t, "members", alterScram(admin, scramOps("shop.app:1", "shop.b:2", "shop:2")), "shop.app 0", "shop.b 0", "shop 0")
	if got := r.takeAuditLog(); strings.Count(got, `"tenant":"shop"`) != 3 {
		t.Errorf("the audit log does not name the tenant on each line:\n%s", got)
	}
	member := r.sessionOf("shop.app")
	wantList(t, "member sets", alterScram(member, scramOps("shop.app:1")), "shop.app 31")
	wantList(t, "member lists", scrams(member), "shop.app [{1 4096}]")
	wantList(t, "admin lists", scrams(admin), "shop [{2 4096}]", "shop.app [{1 4096}]", "shop.b [{2 4096}]")
	wantList(t, "outsider lists", scrams(r.sessionOf("bob")))
	var resp message.DescribeUserScramCredentialsResponse
	req := &message.DescribeUserScramCredentialsRequest{Users: []message.DescribeUserScramCredentialsUser{{Name: "bank.app"}, {Name: "bank.none"}}}
	admin.get(kafka.KeyDescribeUserScramCredentials, 0, req, &resp)
	wantList(t, "admin asks for others", []kafka.Code{resp.Results[0].ErrorCode, resp.Results[1].ErrorCode}, noRight, noRight)
	wantList(t, "admin deletes", alterScram(admin, scramOps("-shop.b:2")), "shop.b 0")
}

func TestAdminSetsByteRatesOfMembers(t *testing.T) {
	r := withShopAndBank(t)
	r.set(entry("user", produceRate, 100.0), entry("user client-id=slow", produceRate, 10.0), entry("client-id", kafka.ConsumerByteRate, 50.0),
		entry("user=bank.app", produceRate, 1.0), entry("ip", kafka.ConnectionCreationRate, 9.0), entry("user=shop.b", kafka.RequestPercentage, 5.0))
	admin := r.sessionOf("shop")
	for _, c := range []struct {
		entry message.AlterClientQuotasEntry
		want  kafka.Code
	}{
		{entry("user=shop.app", produceRate, 100.0), 0},
		{entry("user=shop.app", produceRate, 101.0), kafka.PolicyViolation},
		{entry("user=shop.app client-id=c", produceRate, 20.0), 0},
		{entry("user=shop.app client-id=slow", produceRate, 20.0), kafka.PolicyViolation},
		{entry("user=shop.app client-id", kafka.ConsumerByteRate, 51.0), kafka.PolicyViolation},
		{entry("user=shop.b", "-"+produceRate), 0},
		{entry("user=shop.b", "-"+kafka.RequestPercentage), noRight},
		{entry("user=shop.b", produceRate, 1.0, kafka.ControllerMutationRate, 1.0), noRight},
		{entry("user=bank.app", "-"+produceRate), noRight},
		{entry("user", produceRate, 1.0), noRight},
		{entry("client-id=shop.c", produceRate, 1.0), noRight},
		{entry("ip=10.0.0.1", kafka.ConnectionCreationRate, 1.0), noRight},
	} {
		for _, validateOnly := range []bool{true, false} {
			if got := alter(admin, validateOnly, c.entry)[0]; !strings.HasSuffix(got, fmt.Sprint(" ", int(c.want))) {
				t.Errorf("%v: got %s, want %s", c.entry.Ops, got, c.want)
			}
		}
	}
	member := r.sessionOf("shop.b")
	wantList(t, "member sets", alter(member, false, entry("user=shop.b", produceRate, 1.0)), "user=shop.b 31")
	wantList(t, "member lists", quotaLines(describe(member, false, "user:any")), "user=shop.b request_percentage=5", "user=(null) producer_byte_rate=100")
	if got := quotaLines(describe(admin, false)); len(got) != 5 {
		t.Errorf("admin lists %q, want two defaults and three entities of members", got)
	}
	for _, filter := range []string{"user=shop.app", "user=nobody", "ip:any"} {
		if got := describe(member, false, filter).ErrorCode; got != noRight {
			t.Errorf("member asks for %s: got %s", filter, got)
		}
	}
}

func TestAdminLimitsAnApplication(t *testing.T) {
	r := withShopAndBank(t)
	r.set(entry("user", produceRate, 100.0), entry("user client-id-prefix=etl-", produceRate, 10.0), entry("client-id-prefix=x", produceRate, 1.0))
	admin := r.sessionOf("shop")
	for _, c := range []struct {
		entity string
		rate   float64
		want   kafka.Code
	}{
		{"user=shop.app client-id-prefix=checkout-", 100, 0},
		{"user=shop.app client-id-prefix=checkout-", 101, kafka.PolicyViolation},
		{"user=shop.app client-id-prefix=etl-a", 11, kafka.PolicyViolation},
		{"user=shop.app client-id=etl-a", 11, kafka.PolicyViolation},
		{"user=bank.app client-id-prefix=checkout-", 1, noRight},
		{"user client-id-prefix=checkout-", 1, noRight},
		{"client-id-prefix=shop.", 1, noRight},
	} {
		if got := alter(admin, false, entry(c.entity, produceRate, c.rate))[0]; !strings.HasSuffix(got, fmt.Sprint(" ", int(c.want))) {
			t.Errorf("%s at %g: got %s, want %s", c.entity, c.rate, got, c.want)
		}
	}
	if got := quotaLines(describe(admin, false, "client-id-prefix:any")); len(got) != 1 || !strings.Contains(got[0], "checkout-") {
		t.Errorf("admin lists %q, want only its own prefix", got)
	}
}

// adminChanges tries one change of each kind, and returns how many were allowed.
func adminChanges(c *peer) (allowed int) {
	for _, ok := range []bool{
		createACLs(c, rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.a"))[0] == 0,
		deleteEveryACL(c).ErrorCode == 0,
		alterScram(c, scramOps("shop.app:1"))[0] == "shop.app 0",
		alter(c, false, entry("user=shop.app", produceRate, 1.0))[0] == "user=shop.app 0",
	} {
		if ok {
			allowed++
		}
	}
	return allowed
}

func TestWhatEndsTheRightsOfAnAdmin(t *testing.T) {
	r := withShopAndBank(t)
	operator := r.sessionOf("admin")
	want := func(when string, c *peer, allowed int) {
		t.Helper()
		if got := adminChanges(c); got != allowed {
			t.Errorf("%s: %d changes are allowed, want %d", when, got, allowed)
		}
	}
	want("with a delegation token", r.sessionOf("shop", func(l *request.Login) { l.Token = &auth.Token{ID: "id", Expires: time.Now().Add(time.Hour)} }), 0)
	want("with a bearer token", r.sessionOf("shop", func(l *request.Login) { l.Token = &auth.Token{Subject: "shop"} }), 4)

	setPassword := func(c *peer, password string) {
		req := scramOps("shop:1")
		req.Upsertions[0].SaltedPassword = []byte(password)
		wantList(t, "set password", alterScram(c, req), "shop 0")
	}
	withCurrentPassword := func(l *request.Login) {
		credential, _ := r.Metadata.Image().Scram("shop", kafka.ScramSHA256)
		l.Scram = &credential
	}
	setPassword(operator, "first")
	admin := r.sessionOf("shop", withCurrentPassword)
	setPassword(admin, "second")
	want("after changing its own password", admin, 4)
	setPassword(operator, "third")
	want("after the operator has changed it", admin, 0)
	if !admin.last.Close {
		t.Error("the connection with the old password stays open")
	}
	admin = r.sessionOf("shop", withCurrentPassword)
	alterScram(operator, scramOps("-shop:1", "shop:2"))
	want("after the operator has deleted it", admin, 0)

	createACLs(operator, rule("User:shop", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name, deny))
	want("with DENY for Alter on the cluster", r.sessionOf("shop"), 1)
}

// beforeAuthorizing runs a function once, after a request has taken its image.
type beforeAuthorizing struct {
	auth.Authorizer
	run func()
}

func (a beforeAuthorizing) Authorize(caller auth.Caller, op kafka.Operation, r kafka.Resource) bool {
	a.run()
	return a.Authorizer.Authorize(caller, op, r)
}

func TestAdminIsCheckedAgainstTheImageOfTheCommit(t *testing.T) {
	demoted, moved := team("shop", "shop"), team("shop", "other")
	delete(demoted.Configs, "admins")
	moved.Configs["users"], moved.Configs["admins"] = "shop", "shop"
	share := rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.a")
	for name, change := range map[string]metadata.TenantSet{"demoted": demoted, "moved": moved, "deleted": {Name: "shop"}} {
		for kind, applied := range map[string]func(*peer) bool{
			"create ACL": func(c *peer) bool { return createACLs(c, share)[0] == 0 },
			"delete ACL": func(c *peer) bool { return len(deleteEveryACL(c).MatchingACLs) > 0 },
			"credential": func(c *peer) bool { return alterScram(c, scramOps("shop.app:1"))[0] != "shop.app 31" },
			"quota": func(c *peer) bool {
				return alter(c, false, entry("user=shop.app", produceRate, 1.0))[0] != "user=shop.app 31"
			},
		} {
			r := withShopAndBank(t)
			createACLs(r.sessionOf("admin"), share)
			standard := r.Authorizer
			r.Authorizer = beforeAuthorizing{standard, func() {
				r.Authorizer = standard
				r.commit(change)
			}}
			if applied(r.sessionOf("shop")) {
				t.Errorf("%s meanwhile: %s was applied", name, kind)
			}
		}
	}
}

func createToken(c *peer, renewers ...string) kafka.Code {
	req := &message.CreateDelegationTokenRequest{MaxLifetimeMs: -1}
	for _, name := range renewers {
		req.Renewers = append(req.Renewers, message.DelegationTokenPrincipal{PrincipalType: "User", PrincipalName: name})
	}
	return c.send(kafka.KeyCreateDelegationToken, 3, req).message.(*message.CreateDelegationTokenResponse).ErrorCode
}

func TestWhatATenantStoresIsBounded(t *testing.T) {
	r := withShopAndBank(t)
	padding := strings.Repeat("x", 4000)
	for _, c := range []struct {
		what string
		fits int // in a sixteenth of the default budget
		add  func(c *peer, name string) bool
	}{
		{"ACLs", 329, func(c *peer, name string) bool {
			return createACLs(c, rule("User:b", kafka.OpRead, kafka.ResourceGroup, name))[0] == 0
		}},
		{"tokens", 230, func(c *peer, name string) bool { return createToken(c, name) == 0 }},
		{"credentials", 231, func(c *peer, name string) bool { return alterScram(c, scramOps(name+":1"))[0] == name+" 0" }},
		{"quotas", 439, func(c *peer, name string) bool {
			return strings.HasSuffix(alter(c, false, entry("user="+name, produceRate, 1.0))[0], " 0")
		}},
	} {
		name := func(prefix string, i int) string { return fmt.Sprint(prefix, 1000+i, padding[9:]) }
		admin, n := r.sessionOf("shop"), 0
		for n < 1000 && c.add(admin, name("shop.", n)) {
			n++
		}
		if n != c.fits {
			t.Errorf("the tenant stored %d %s, want %d", n, c.what, c.fits)
		}
		if !c.add(r.sessionOf("bank"), name("bank.", 0)) || !c.add(r.sessionOf("admin"), name("shop.", n)) {
			t.Errorf("another tenant or the operator cannot add %s", c.what)
		}
	}
	user := "shop.1000" + padding[9:]
	wantList(t, "new password at the bound", alterScram(r.sessionOf("shop"), scramOps(user+":1:5000")), user+" 0")
}

func TestOneRequestCannotPassTheBound(t *testing.T) {
	r := withShopAndBank(t)
	var acls []message.CreateAclsCreation
	var quotas []message.AlterClientQuotasEntry
	for i := range 500 {
		name := fmt.Sprint("shop.", 1000+i, strings.Repeat("x", 3991))
		acls = append(acls, rule("User:b", kafka.OpRead, kafka.ResourceGroup, name))
		quotas = append(quotas, entry("user="+name, produceRate, 1.0))
	}
	admin := r.sessionOf("shop")
	createACLs(admin, acls[:200]...)
	createACLs(admin, acls[200:400]...)
	for i := 0; i < len(quotas); i += 250 {
		alter(admin, false, quotas[i:i+250]...)
	}
	wantList(t, "ACLs and quotas", []int{len(r.Metadata.Image().ACLs()), len(r.journal.stored)}, 329, 439)
}

func TestMemberSeesNoTokenOfAnOutsider(t *testing.T) {
	r := withShopAndBank(t)
	for _, owner := range []string{"admin", "bank.app", "shop"} {
		wantList(t, "create", []kafka.Code{createToken(r.sessionOf(owner), "shop.app")}, 0)
	}
	var resp message.DescribeDelegationTokenResponse
	r.sessionOf("shop.app").get(kafka.KeyDescribeDelegationToken, 3, &message.DescribeDelegationTokenRequest{}, &resp)
	if len(resp.Tokens) != 1 || resp.Tokens[0].PrincipalName != "shop" {
		t.Errorf("got %+v, want only the token of shop", resp.Tokens)
	}
}

func TestLimitOfASharedResourceDoesNotNameItsOwner(t *testing.T) {
	r := withShopAndBank(t)
	ledger := tenant.New(zap.NewNop())
	for _, c := range []struct {
		pool, user string
		named      bool
	}{
		{"shop", "shop.app", true}, {"shop", "admin", true}, {"shop", "bank.app", false}, {"shop", "bob", false},
		{"in-file", "bob", true}, {"in-file", "shop.app", false},
	} {
		ledger.SetPolicy(tenant.Policy{
			Pools: []tenant.Pool{{Name: c.pool, Limits: tenant.Amounts{tenant.Groups: 1}}},
			Match: func(string, tenant.Owner) (int, bool) { return 0, false },
		})
		rejection := ledger.Open(tenant.Owner{User: "owner"}).Probe(tenant.Groups, 2)
		request := &request.Call{Session: r.sessionOf(c.user).session.(*request.Session), Image: r.Metadata.Image()}
		for _, err := range []error{rejection, rejection.WithCode(kafka.GroupMaxSizeReached)} {
			if got := *request.LimitMessage(err); strings.Contains(got, c.pool) != c.named {
				t.Errorf("%s at the limit of %s: got %q", c.user, c.pool, got)
			}
		}
	}
}
