package txn

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// initIDs asks for n new IDs of equal size, one per second, and returns how many it got.
func (f *fixture) initIDs(user string, n int) (granted int) {
	for range n {
		time.Sleep(time.Second)
		id := fmt.Sprintf("%016d", time.Now().Unix())
		if _, err := f.Init(f.t.Context(), time.Now(), id, kafka.NoProducer, testTimeoutMs, tenant.Owner{User: user}); err == nil {
			granted++
		}
	}
	return granted
}

func (f *fixture) idsOf(user string) int64 {
	h := f.options.Tenants.Open(tenant.Owner{User: user})
	defer h.Close()
	return h.TenantHeld(tenant.TransactionalIDs)
}

// withFullBudget runs a test once the users "0", "1" and so on have, in that order, filled the
// budget with the given numbers of IDs.
func withFullBudget(t *testing.T, ids []int, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, true)
		for user, n := range ids {
			f.initIDs(fmt.Sprint(user), n)
		}
		l := f.options.Tenants
		l.SetBudget(tenant.TransactionalIDBytes, tenant.Budget{Size: l.Total(tenant.TransactionalIDBytes)})
		test(t, f)
	})
}

func TestNewTenantGetsItsMinimumOfIDs(t *testing.T) {
	// Ten IDs take the space of twelve, because a fair limit leaves a part free. The fixture's
	// unowned ID goes last, and otherwise makes room for an eleventh.
	for name, tt := range map[string]struct {
		before       []int
		limitOfFirst int64
		unfair, busy bool
		granted      int
		after        []int64
	}{
		"largest holder first":        {before: []int{30, 40}, granted: 11, after: []int64{29, 29}},
		"older IDs of a small tenant": {before: []int{12, 30, 30}, granted: 11, after: []int64{12, 24, 24}},
		"others keep their minimum":   {before: []int{40, 3, 21}, limitOfFirst: 40, granted: 10, after: []int64{40, 3, 10}},
		"within an explicit limit":    {before: []int{40, 30}, limitOfFirst: 40, granted: 11, after: []int64{40, 18}},
		"above an explicit limit":     {before: []int{40, 30}, limitOfFirst: 35, granted: 11, after: []int64{35, 23}},
		"alone and within its limit":  {before: []int{70}, limitOfFirst: 70, after: []int64{70}},
		"none is idle":                {before: []int{30, 40}, busy: true, after: []int64{30, 40}},
		"without fair budgets":        {before: []int{30, 40}, unfair: true, after: []int64{30, 40}},
	} {
		t.Run(name, func(t *testing.T) {
			withFullBudget(t, tt.before, func(t *testing.T, f *fixture) {
				f.limitIDs(tt.limitOfFirst, tenant.Owner{User: "0"})
				if tt.unfair {
					f.options.Tenants.SetPolicy(tenant.Policy{Unfair: true})
				}
				if !tt.busy {
					time.Sleep(f.options.MaxTimeout)
				}
				granted := f.initIDs("new", 15)
				var after []int64
				for user := range tt.before {
					after = append(after, f.idsOf(fmt.Sprint(user)))
				}
				if granted != tt.granted || !slices.Equal(after, tt.after) {
					t.Errorf("got %d IDs and the others keep %v, want %d and %v", granted, after, tt.granted, tt.after)
				}
			})
		})
	}
}

func TestSmallTenantKeepsItsIdleIDs(t *testing.T) {
	withFullBudget(t, []int{1, 30, 40}, func(t *testing.T, f *fixture) {
		for n := int64(2); n < 15; n++ {
			time.Sleep(f.options.MaxTimeout)
			granted := f.initIDs("0", 1)
			if got, want := f.idsOf("0"), min(n, 10); granted != 1 || got != want {
				t.Fatalf("ID %d: got %d and holds %d, want 1 and %d", n, granted, got, want)
			}
		}
	})
}

func TestLongNamesTakeNoMoreThanTheMinimum(t *testing.T) {
	withFullBudget(t, []int{100, 100}, func(t *testing.T, f *fixture) {
		time.Sleep(2 * f.options.MaxTimeout)
		for i, want := range []kafka.Code{kafka.NoError, kafka.NoError, kafka.PolicyViolation} {
			_, err := f.commitAs(bob, fmt.Sprint(strings.Repeat("x", 30_000), i))
			f.want(err, want)
		}
	})
}
