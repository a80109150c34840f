package txn

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// limitIDs puts the members into a pool that may have n IDs, and exempts the user "admin".
func (f *fixture) limitIDs(n int64, members ...tenant.Owner) {
	f.options.Tenants.SetPolicy(tenant.Policy{
		Pools: []tenant.Pool{{Name: "a", Limits: tenant.Amounts{tenant.TransactionalIDs: n}}},
		Match: func(_ string, owner tenant.Owner) (int, bool) {
			return min(slices.Index(members, owner), 0), owner.User == "admin"
		},
	})
}

// expectIdleIDStays lets an ID become idle, and checks that it is not replaced by alice's.
func expectIdleIDStays(t *testing.T, owner tenant.Owner, meanwhile func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, true)
		f.limitIDs(1, alice, owner)
		end, err := f.commitAs(owner, "idle")
		f.must(err)
		time.Sleep(f.options.MaxTimeout)
		_, err = f.commitAs(alice, "new") // scans the IDs
		f.want(err, kafka.PolicyViolation)

		time.Sleep(time.Second)
		meanwhile(f)
		_, err = f.commitAs(alice, "new")
		f.want(err, kafka.PolicyViolation)
		_, err = f.End(t.Context(), time.Now(), "idle", end)
		f.must(err)
	})
}

func TestExemptIDDoesNotExpireEarly(t *testing.T) {
	expectIdleIDStays(t, tenant.Owner{User: "admin"}, func(*fixture) {})
}

func TestIDThatLeftAPoolDoesNotExpireForIt(t *testing.T) {
	expectIdleIDStays(t, bob, func(f *fixture) {
		f.limitIDs(1, alice)
		f.options.Tenants.Open(alice).Add(tenant.TransactionalIDs, 1)
	})
}

func TestAdoptedIDGrowsAtItsNewOwnersExpense(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.options.Tenants.SetPolicy(tenant.Policy{
			Pools: []tenant.Pool{{Name: "a", Limits: tenant.Amounts{tenant.Transactions: 1}}},
			Match: func(_ string, o tenant.Owner) (int, bool) { return slices.Index([]tenant.Owner{alice}, o), false },
		})
		f.want(f.Add(t.Context(), time.Now(), "tx", f.producer, both, alice), kafka.PolicyViolation)
		_, err := f.commitAs(bob, "bob")
		f.must(err)
	})
}
