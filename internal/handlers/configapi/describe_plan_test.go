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
	"kaasd/internal/server"
	"kaasd/internal/tenantplan"
	"kaasd/test/soak"
)

const deleteShop = "@shop.users= @shop.admins= @shop.prefix= "

func TestPlanIsRefusedLikeItsChangeAndChangesNothing(t *testing.T) {
	r := WithShopAndBank(t)
	r.SetKeys("@bank.self_service=true")
	operator := r.SessionOf("admin")
	AlterScram(operator, ScramOps("shop.app:1"))
	CreateACLs(operator, Rule("User:viewer", kafka.OpDescribeConfigs, kafka.ResourceCluster, kafka.Cluster.Name),
		Rule("User:tuner", kafka.OpAlterConfigs, kafka.ResourceCluster, kafka.Cluster.Name))
	before := r.Metadata.Image()
	for _, tt := range []struct {
		user, pairs string
		want        kafka.Code
	}{
		{"admin", "", 0},
		{"admin", "@new.users=new", 0},
		{"admin", "@new.users", kafka.InvalidRequest},
		{"admin", "@new.users=a @new.users=b", kafka.InvalidRequest},
		{"admin", "message.max.bytes=1", kafka.InvalidRequest},
		{"admin", "kaasd.plan.cleanup=all", kafka.InvalidRequest},
		{"admin", "@new.users=shop.a", kafka.InvalidConfig},
		{"admin", "@shop.prodcue=", kafka.InvalidConfig},
		{"admin", deleteShop, kafka.InvalidConfig},
		{"admin", deleteShop + "kaasd.plan.cleanup=data", 0},
		{"viewer", "@shop.produce=1MiB", NoRight},
		{"tuner", "@new.users=new", NoRight},
		{"shop", "@shop.protected=a", NoRight},
		{"bank", "@bank.protected=a", 0},
		{"bank.app", "@bank.protected=a", NoRight},
		{"bank", "@bank.protected=a @bank.prefix=shop", NoRight},
	} {
		if _, got := r.SessionOf(tt.user).Plan(tt.pairs); got != tt.want {
			t.Errorf("%s plans %q: got %s, want %s", tt.user, tt.pairs, got, tt.want)
		}
	}
	if r.Metadata.Image() != before || !before.HasScram("shop.app") {
		t.Error("a plan has changed the metadata")
	}
}

func TestPlanRefusesACleanupThatItsCallerCannotFinish(t *testing.T) {
	for name, tt := range map[string]struct {
		create func(*Fixture, *Peer)
		want   kafka.Code
	}{
		"nothing": {func(*Fixture, *Peer) {}, 0},
		"topic":   {func(r *Fixture, _ *Peer) { r.Topic("shop.t", 1) }, kafka.TopicAuthorizationFailed},
		"group": {func(_ *Fixture, p *Peer) { p.Send(kafka.KeyOffsetCommit, 8, OffsetCommitOf("shop.g", "bank.t", "")) },
			kafka.GroupAuthorizationFailed},
		"group config": {func(r *Fixture, _ *Peer) {
			r.Commit(metadata.GroupConfigsSet{Group: "shop.g", Configs: map[string]string{"consumer.session.timeout.ms": "50000"}})
		}, kafka.GroupAuthorizationFailed},
		"transactional ID": {func(_ *Fixture, p *Peer) { p.Send(kafka.KeyInitProducerID, 4, InitOf("shop.x")) },
			kafka.TransactionalIDAuthorizationFailed},
		"token": {func(r *Fixture, _ *Peer) { CreateToken(r.SessionOf("shop")) }, kafka.DelegationTokenAuthorizationFailed},
	} {
		r := WithShopAndBank(t)
		r.Topic("bank.t", 1)
		operator := r.SessionOf("admin")
		CreateACLs(operator, Rule("User:ci", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name))
		tt.create(r, operator)
		if _, got := r.SessionOf("ci").Plan(deleteShop + "kaasd.plan.cleanup=data"); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestPlanOfTheMostTenantsStillStops(t *testing.T) {
	soak.RacedInSoak(t)
	r := NewTenantFixture(t)
	var pairs strings.Builder
	var acls []message.CreateAclsCreation
	for i := range 1000 {
		fmt.Fprintf(&pairs, "@t%d.users=t%[1]d,t%[1]d.* @t%[1]d.prefix=t%[1]d. @t%[1]d.produce=1MiB ", i)
		acls = append(acls, Rule(fmt.Sprint("User:t", i), kafka.OpRead, kafka.ResourceTopic, "a"))
	}
	CreateACLs(r.SessionOf("admin"), acls...)
	plan, code := r.SessionOf("admin").Plan(pairs.String())
	if code != kafka.NoError {
		t.Fatal(code)
	}
	if last := plan.Effects[len(plan.Effects)-1]; last.Kind != tenantplan.Incomplete || last.Flag != tenantplan.FlagAdopt {
		t.Errorf("got the last effect %+v, want one that stands for further takeovers", last)
	}
}

func TestEffectsOfAConfigChangeAreAudited(t *testing.T) {
	r := NewTenantFixture(t)
	r.Topic("hr.pay", 1)
	r.SetKeys("@hr.users=alice @hr.prefix=hr.")
	log := r.TakeAuditLog()
	for _, want := range []string{"user alice will now gain all rights on topic hr.pay", "tenant hr will now take over credential alice"} {
		if !strings.Contains(log, want) {
			t.Errorf("no %q in:\n%s", want, log)
		}
	}
}

func TestPlanThatRunsOutOfTimeStillFindsADivertedProducer(t *testing.T) {
	soak.RacedInSoak(t)
	r := NewTenantFixture(t)
	r.Topic("t", 1)
	acls := []message.CreateAclsCreation{Rule("User:zoe", kafka.OpWrite, kafka.ResourceTopic, "t")}
	for i := range 3000 {
		a := Rule("User:alice", kafka.OpRead, kafka.ResourceGroup, "g")
		a.Host = fmt.Sprint("10.1.", i/256, ".", i%256)
		acls = append(acls, a)
	}
	CreateACLs(r.SessionOf("admin"), acls...)
	r.Sessions = func(yield func(server.Session, time.Time) bool) { yield(r.SessionOf("zoe").Session, time.Time{}) }
	plan, _ := r.SessionOf("admin").Plan("@a.users=alice,zoe @a.prefix=a. @a.namespace=true")
	if n := len(plan.Effects); n == 0 || plan.Effects[0].Flag != tenantplan.FlagRedirect || plan.Effects[n-1].Kind != tenantplan.Incomplete {
		t.Errorf("got %q, want a diversion and a note that the plan is incomplete", plan.Effects)
	}
}
