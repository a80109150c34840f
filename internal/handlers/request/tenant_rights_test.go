package request_test

import (
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant"
)

// adminChanges tries one change of each kind, and returns how many were allowed.
func adminChanges(c *Peer) (allowed int) {
	for _, ok := range []bool{
		CreateACLs(c, Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.a"))[0] == 0,
		DeleteEveryACL(c).ErrorCode == 0,
		AlterScram(c, ScramOps("shop.app:1"))[0] == "shop.app 0",
		Alter(c, false, Entry("user=shop.app", ProduceRate, 1.0))[0] == "user=shop.app 0",
	} {
		if ok {
			allowed++
		}
	}
	return allowed
}

func TestWhatEndsTheRightsOfAnAdmin(t *testing.T) {
	r := WithShopAndBank(t)
	operator := r.SessionOf("admin")
	want := func(when string, c *Peer, allowed int) {
		t.Helper()
		if got := adminChanges(c); got != allowed {
			t.Errorf("%s: %d changes are allowed, want %d", when, got, allowed)
		}
	}
	want("with a delegation token", r.SessionOf("shop", func(l *request.Login) { l.Token = &auth.Token{ID: "id", Expires: time.Now().Add(time.Hour)} }), 0)
	want("with a bearer token", r.SessionOf("shop", func(l *request.Login) { l.Token = &auth.Token{Subject: "shop"} }), 4)

	setPassword := func(c *Peer, password string) {
		req := ScramOps("shop:1")
		req.Upsertions[0].SaltedPassword = []byte(password)
		WantList(t, "set password", AlterScram(c, req), "shop 0")
	}
	withCurrentPassword := func(l *request.Login) {
		credential, _ := r.Metadata.Image().Scram("shop", kafka.ScramSHA256)
		l.Scram = &credential
	}
	setPassword(operator, "first")
	admin := r.SessionOf("shop", withCurrentPassword)
	setPassword(admin, "second")
	want("after changing its own password", admin, 4)
	setPassword(operator, "third")
	want("after the operator has changed it", admin, 0)
	if !admin.Last.Close {
		t.Error("the connection with the old password stays open")
	}
	admin = r.SessionOf("shop", withCurrentPassword)
	AlterScram(operator, ScramOps("-shop:1", "shop:2"))
	want("after the operator has deleted it", admin, 0)

	CreateACLs(operator, Rule("User:shop", kafka.OpAlter, kafka.ResourceCluster, kafka.Cluster.Name, Deny))
	want("with DENY for Alter on the cluster", r.SessionOf("shop"), 1)
}

func TestAdminIsCheckedAgainstTheImageOfTheCommit(t *testing.T) {
	demoted, moved := Team("shop", "shop"), Team("shop", "other")
	delete(demoted.Configs, "admins")
	moved.Configs["users"], moved.Configs["admins"] = "shop", "shop"
	share := Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "shop.a")
	for name, change := range map[string]metadata.TenantSet{"demoted": demoted, "moved": moved, "deleted": {Name: "shop"}} {
		for kind, applied := range map[string]func(*Peer) bool{
			"create ACL": func(c *Peer) bool { return CreateACLs(c, share)[0] == 0 },
			"delete ACL": func(c *Peer) bool { return len(DeleteEveryACL(c).MatchingACLs) > 0 },
			"credential": func(c *Peer) bool { return AlterScram(c, ScramOps("shop.app:1"))[0] != "shop.app 31" },
			"quota": func(c *Peer) bool {
				return Alter(c, false, Entry("user=shop.app", ProduceRate, 1.0))[0] != "user=shop.app 31"
			},
		} {
			r := WithShopAndBank(t)
			CreateACLs(r.SessionOf("admin"), share)
			standard := r.Authorizer
			r.Authorizer = BeforeAuthorizing{Authorizer: standard, Run: func() {
				r.Authorizer = standard
				r.Commit(change)
			}}
			if applied(r.SessionOf("shop")) {
				t.Errorf("%s meanwhile: %s was applied", name, kind)
			}
		}
	}
}

func TestLimitOfASharedResourceDoesNotNameItsOwner(t *testing.T) {
	r := WithShopAndBank(t)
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
		request := &request.Call{Session: r.SessionOf(c.user).Session.(*request.Session), Image: r.Metadata.Image()}
		for _, err := range []error{rejection, rejection.WithCode(kafka.GroupMaxSizeReached)} {
			if got := *request.LimitMessage(err); strings.Contains(got, c.pool) != c.named {
				t.Errorf("%s at the limit of %s: got %q", c.user, c.pool, got)
			}
		}
	}
}
