package handlers

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/server"
	"kaasd/internal/tenantplan"
	"kaasd/test/soak"
)

func planRequest(keys []string) *message.DescribeConfigsRequest {
	return &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{
		{ResourceType: configBroker, ResourceName: "1", ConfigurationKeys: keys},
	}}
}

// plan asks for the plan of NAME=VALUE pairs, which are separated by spaces.
func (p *peer) plan(pairs string) (plan tenantplan.Plan, code kafka.Code) {
	p.t.Helper()
	var resp message.DescribeConfigsResponse
	p.get(kafka.KeyDescribeConfigs, 4, planRequest(strings.Fields(tenantplan.Config+" "+expandKey(pairs))), &resp)
	result := resp.Results[0]
	if result.ErrorCode == kafka.NoError {
		if err := json.Unmarshal([]byte(*result.Configs[0].Value), &plan); err != nil {
			p.t.Fatal(err)
		}
	}
	return plan, result.ErrorCode
}

const deleteShop = "@shop.users= @shop.admins= @shop.prefix= "

func TestPlanIsRefusedLikeItsChangeAndChangesNothing(t *testing.T) {
	r := withShopAndBank(t)
	r.setKeys("@bank.self_service=true")
	operator := r.sessionOf("admin")
	alterScram(operator, scramOps("shop.app:1"))
	createACLs(operator, rule("User:viewer", kafka.OpDescribeConfigs, kafka.ResourceCluster, kafka.Cluster.Name),
		rule("User:tuner", kafka.OpAlterConfigs, kafka.ResourceCluster, kafka.Cluster.Name))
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
		{"viewer", "@shop.produce=1MiB", noRight},
		{"tuner", "@new.users=new", noRight},
		{"shop", "@shop.protected=a", noRight},
		{"bank", "@bank.protected=a", 0},
		{"bank.app", "@bank.protected=a", noRight},
		{"bank", "@bank.protected=a @bank.prefix=shop", noRight},
	} {
		if _, got := r.sessionOf(tt.user).plan(tt.pairs); got != tt.want {
			t.Errorf("%s plans %q: got %s, want %s", tt.user, tt.pairs, got, tt.want)
		}
	}
	if r.Metadata.Image() != before || !before.HasScram("shop.app") {
		t.Error("a plan has changed the metadata")
	}
}

func TestPlanRefusesACleanupThatItsCallerCannotFinish(t *testing.T) {
	for name, tt := range map[string]struct {
		create func(*fixture, *peer)
		want   kafka.Code
	}{
		"nothing": {func(*fixture, *peer) {}, 0},
		"topic":   {func(r *fixture, _ *peer) { r.topic("shop.t", 1) }, kafka.TopicAuthorizationFailed},
		"group": {func(_ *fixture, p *peer) { p.send(kafka.KeyOffsetCommit, 8, offsetCommitOf("shop.g", "bank.t", "")) },
			kafka.GroupAuthorizationFailed},
		"group config": {func(r *fixture, _ *peer) {
			r.commit(metadata.GroupConfigsSet{Group: "shop.g", Configs: map[string]string{"consumer.session.timeout.ms": "50000"}})
		}, kafka.GroupAuthorizationFailed},
		"transactional ID": {func(_ *fixture, p *peer) { p.send(kafka.KeyInitProducerID, 4, initOf("shop.x")) },
			kafka.TransactionalIDAuthorizationFailed},
		"token": {func(r *fixture, _ *peer) { createToken(r.sessionOf("shop")) }, kafka.DelegationTokenAuthorizationFailed},
	} {
		r := withShopAndBank(t)
		r.topic("bank.t", 1)
		operator := r.sessionOf("admin")
		createACLs(operator, rule("User:ci", kafka.OpAll, kafka.ResourceCluster, kafka.Cluster.Name))
		tt.create(r, operator)
		if _, got := r.sessionOf("ci").plan(deleteShop + "kaasd.plan.cleanup=data"); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestPlanOfTheMostTenantsStillStops(t *testing.T) {
	soak.RacedInSoak(t)
	r := newTenantFixture(t)
	var pairs strings.Builder
	var acls []message.CreateAclsCreation
	for i := range 1000 {
		fmt.Fprintf(&pairs, "@t%d.users=t%[1]d,t%[1]d.* @t%[1]d.prefix=t%[1]d. @t%[1]d.produce=1MiB ", i)
		acls = append(acls, rule(fmt.Sprint("User:t", i), kafka.OpRead, kafka.ResourceTopic, "a"))
	}
	createACLs(r.sessionOf("admin"), acls...)
	plan, code := r.sessionOf("admin").plan(pairs.String())
	if code != kafka.NoError {
		t.Fatal(code)
	}
	if last := plan.Effects[len(plan.Effects)-1]; last.Kind != tenantplan.Incomplete || last.Flag != tenantplan.FlagAdopt {
		t.Errorf("got the last effect %+v, want one that stands for further takeovers", last)
	}
}

func TestEffectsOfAConfigChangeAreAudited(t *testing.T) {
	r := newTenantFixture(t)
	r.topic("hr.pay", 1)
	r.setKeys("@hr.users=alice @hr.prefix=hr.")
	log := r.takeAuditLog()
	for _, want := range []string{"user alice will now gain all rights on topic hr.pay", "tenant hr will now take over credential alice"} {
		if !strings.Contains(log, want) {
			t.Errorf("no %q in:\n%s", want, log)
		}
	}
}

func TestPlanThatRunsOutOfTimeStillFindsADivertedProducer(t *testing.T) {
	soak.RacedInSoak(t)
	r := newTenantFixture(t)
	r.topic("t", 1)
	acls := []message.CreateAclsCreation{rule("User:zoe", kafka.OpWrite, kafka.ResourceTopic, "t")}
	for i := range 3000 {
		a := rule("User:alice", kafka.OpRead, kafka.ResourceGroup, "g")
		a.Host = fmt.Sprint("10.1.", i/256, ".", i%256)
		acls = append(acls, a)
	}
	createACLs(r.sessionOf("admin"), acls...)
	r.Sessions = func(yield func(server.Session, time.Time) bool) { yield(r.sessionOf("zoe").session, time.Time{}) }
	plan, _ := r.sessionOf("admin").plan("@a.users=alice,zoe @a.prefix=a. @a.namespace=true")
	if n := len(plan.Effects); n == 0 || plan.Effects[0].Flag != tenantplan.FlagRedirect || plan.Effects[n-1].Kind != tenantplan.Incomplete {
		t.Errorf("got %q, want a diversion and a note that the plan is incomplete", plan.Effects)
	}
}
