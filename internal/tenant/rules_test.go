package tenant

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// neighbors is a ledger with one piece of state of each kind of tenant.
type neighbors struct {
	*Ledger
	etl     *Holding // in the pool "etl"
	bob     *Holding // in no pool
	admin   *Holding // exempt
	unowned *Holding
}

func newNeighbors(etl Pool) neighbors {
	l := New(zap.NewNop())
	etl.Name = "etl"
	l.SetPolicy(byPrefix(etl))
	open := func(user string) *Holding { return l.Open(Owner{User: user}) }
	return neighbors{l, open("etl"), open("bob"), open("admin"), open("")}
}

// outcome names the result of a Probe.
func outcome(j *Rejection) string {
	switch {
	case j == nil:
		return "allowed"
	case j.Observed:
		return "observed"
	}
	return map[Cause]string{Limited: "limited", Full: "full", Unfair: "unfair"}[j.Cause]
}

func expectProbe(t *testing.T, h *Holding, r Resource, n int64, want string) {
	t.Helper()
	if got := outcome(h.Probe(r, n)); got != want {
		t.Errorf("%d more of %s for %s: got %s, want %s", n, r, h.Tenant(), got, want)
	}
}

func TestOrderOfRules(t *testing.T) {
	for observe, want := range map[bool]map[int64]string{
		false: {100: "allowed", 101: "limited", 811: "limited", 901: "limited"},
		true:  {100: "allowed", 101: "observed", 810: "observed", 811: "unfair", 901: "full"},
	} {
		n := newNeighbors(Pool{Limits: Amounts{Storage: 100}, Observe: observe})
		n.bob.Add(Storage, 100)
		n.SetFree(Storage, 900)
		for growth, result := range want {
			expectProbe(t, n.etl, Storage, growth, result)
		}
		expectProbe(t, n.bob, Storage, 900, "allowed") // no other tenant holds storage
		expectProbe(t, n.etl, Groups, 5000, "allowed")
	}
}

func TestTenantAboveALoweredLimitMayShrink(t *testing.T) {
	n := newNeighbors(Pool{Limits: Amounts{Storage: 100}})
	n.etl.Add(Storage, 500)
	expectProbe(t, n.etl, Storage, 1, "limited")
	expectProbe(t, n.etl, Storage, 0, "allowed")
	expectProbe(t, n.etl, Storage, -1, "allowed")
	expectProbe(t, n.bob, Storage, 500, "allowed")
}

func TestDiskBelowItsReserveIsFullAtWhatIsHeld(t *testing.T) {
	n := newNeighbors(Pool{})
	n.bob.Add(Storage, 500)
	n.SetFree(Storage, -100)
	if got := n.BudgetSize(Storage); got != 500 {
		t.Errorf("got a budget of %d, want the 500 that are held", got)
	}
}

func TestOnlyAnotherTenantsStorageSharesTheDisk(t *testing.T) {
	n := newNeighbors(Pool{})
	n.SetFree(Storage, 1000)
	n.bob.Add(Partitions, 1)
	expectProbe(t, n.etl, Storage, 1000, "allowed")
	n.bob.Add(Storage, 1)
	expectProbe(t, n.etl, Storage, 950, "unfair")
	n.bob.Add(Storage, -1)
	expectProbe(t, n.etl, Storage, 1000, "allowed")
}

func TestLedgerOnlyObservesMaxConnections(t *testing.T) {
	for observe, want := range map[bool]string{false: "allowed", true: "observed"} {
		n := newNeighbors(Pool{Limits: Amounts{Connections: 1}, Observe: observe})
		expectProbe(t, n.etl, Connections, 2, want)
		expectProbe(t, n.bob, Connections, 2, "allowed")
	}
}

func TestPoolOfEveryoneLimitsNeitherExemptNorUnownedState(t *testing.T) {
	n := newNeighbors(Pool{})
	n.SetPolicy(Policy{
		Pools: []Pool{{Name: "all", Limits: Amounts{Groups: 1}}},
		Match: func(_ string, o Owner) (int, bool) { return 0, o.User == "admin" },
	})
	expectProbe(t, n.bob, Groups, 2, "limited")
	expectProbe(t, n.admin, Groups, 2, "allowed")
	expectProbe(t, n.unowned, Groups, 2, "allowed")
	if !n.admin.IsExempt() || n.bob.IsExempt() || n.unowned.IsExempt() {
		t.Errorf("exempt: admin %v, bob %v, unowned %v, want only admin",
			n.admin.IsExempt(), n.bob.IsExempt(), n.unowned.IsExempt())
	}
}

func TestClosedHoldingChangesNoAccount(t *testing.T) {
	l := New(zap.NewNop())
	l.SetBudget(Offsets, Budget{Size: 1000})
	ann, bob := l.Open(Owner{User: "ann"}), l.Open(Owner{User: "bob"})
	closed := l.Open(Owner{User: "bob"})
	closed.Close()
	closed.Close()
	expectProbe(t, ann, Offsets, 1000, "unfair")
	closed.SetOwner(Owner{User: "ann"})
	expectProbe(t, ann, Offsets, 1000, "unfair")
	bob.Close()
	expectProbe(t, ann, Offsets, 1000, "allowed")
}

func TestTenantsListsRecentUsersAndCurrentPools(t *testing.T) {
	n := newNeighbors(Pool{})
	n.bob.Close()
	n.SetPolicy(byPrefix())
	var got []Name
	for _, s := range n.Tenants() {
		got = append(got, s.Name)
	}
	if want := []Name{{}, {User: "admin"}, {User: "bob"}, {User: "etl"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLargestTenantIsTheSameForEveryHolding(t *testing.T) {
	n := newNeighbors(Pool{})
	n.etl.Add(Producers, 51)
	n.bob.Add(Producers, 49)
	for _, h := range []*Holding{n.etl, n.bob, n.admin} {
		if got := h.LargestTenant(Producers); got != n.etl.Tenant() {
			t.Errorf("%s sees %s as the largest, want the pool", h.Tenant(), got)
		}
	}
}

func TestPlanCountsAcceptedAdditionsForTheirTenant(t *testing.T) {
	for observe, steps := range map[bool][]struct {
		user    string
		n       int64
		allowed bool
	}{
		false: {
			{"bob", 300, true}, {"etl", 60, true}, {"etl", 41, false}, {"etl", 40, true},
			{"bob", 511, false}, {"bob", 510, true}, // 90% of the 900 that the pool leaves
			{"admin", 91, false}, {"admin", 90, true},
		},
		true: {{"etl", 101, true}, {"bob", 100, true}},
	} {
		n := newNeighbors(Pool{Limits: Amounts{Partitions: 100}, Observe: observe})
		n.SetBudget(Partitions, Budget{Size: 1000})
		plan := n.Plan(Partitions)
		for _, step := range steps {
			err := plan.Check("t", Owner{User: step.user}, step.n)
			if (err == nil) != step.allowed {
				t.Fatalf("observe=%v, %+v: got error %v", observe, step, err)
			}
			if err == nil {
				plan.Accept()
			}
		}
		plan.Report(Owner{})
		if got := n.status(n.etl.account.Load()).Counters.Rejections[Partitions]; got != 1 {
			t.Errorf("observe=%v: got %d rejections of the pool, want 1", observe, got)
		}
	}
}

func TestSlightExcess(t *testing.T) {
	for name, tt := range map[string]struct {
		pool   Pool
		growth int64
		want   bool
	}{
		"5% above the limit":          {Pool{Limits: Amounts{Storage: 100}}, 105, true},
		"6% above the limit":          {Pool{Limits: Amounts{Storage: 100}}, 106, false},
		"observed":                    {Pool{Limits: Amounts{Storage: 100}, Observe: true}, 101, false},
		"5% above the fair part, 900": {Pool{}, 945, true},
		"6% above the fair part":      {Pool{}, 954, false},
		"above the disk":              {Pool{}, 1001, false},
	} {
		n := newNeighbors(tt.pool)
		n.bob.Add(Storage, 1000)
		n.SetFree(Storage, 1000)
		if j := n.etl.Probe(Storage, tt.growth); j == nil || j.IsSlight() != tt.want {
			t.Errorf("%s: got %+v, want a rejection with IsSlight %v", name, j, tt.want)
		}
	}
}

func TestOnlyARejectedTenantIsAtItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNeighbors(Pool{Limits: Amounts{Storage: 100}})
		expect := func(when string, want bool) {
			t.Helper()
			if etl, bob := n.etl.AtLimit(Storage), n.bob.AtLimit(Storage); etl != want || bob {
				t.Errorf("%s: the pool is at its limit: %v, and bob: %v, want %v and false", when, etl, bob, want)
			}
		}
		n.etl.Add(Storage, 90)
		expect("below the limit", false)
		_ = n.etl.Reserve(Storage, 20)
		expect("after a rejection", true)
		time.Sleep(wantedFor)
		expect("a minute later", false)
		n.SetFree(Storage, 0)
		expect("with a full disk", false)

		n = newNeighbors(Pool{Limits: Amounts{Storage: 100}, Observe: true})
		n.etl.Add(Storage, 200)
		expect("in observe mode", false)
	})
}

func TestFillIsOfTheTenantsOwnLimit(t *testing.T) {
	n := newNeighbors(Pool{Limits: Amounts{Storage: 200}})
	expect := func(when string, h *Holding, want float64) {
		t.Helper()
		if got := h.Fill(Storage); got != want {
			t.Errorf("%s: %s has a fill of %g, want %g", when, h.Tenant(), got, want)
		}
	}
	n.bob.Add(Storage, 450)
	expect("without a budget", n.bob, 0)
	n.SetBudget(Storage, Budget{Size: 1200})
	expect("alone", n.bob, 0)

	n.etl.Add(Storage, 150)
	n.admin.Add(Storage, 50)
	expect("with a limit", n.etl, 0.75)
	expect("with a fair part of 900", n.bob, 0.5)
	expect("exempt", n.admin, 0)
	if got := n.status(n.unowned.account.Load()).Fair[Storage]; got != 0 {
		t.Errorf("unowned state has a fair part of %d, want none", got)
	}
}

func TestOnlyAnUnfairHolderGivesUpStateForAnotherTenant(t *testing.T) {
	etl, bob := Name{Pool: "etl"}, Name{User: "bob"}
	for name, tt := range map[string]struct {
		limit, heldByBob int64
		unfair           bool
		want             []Name
	}{
		"at a limit":                {limit: 1, heldByBob: 1000, want: []Name{etl}},
		"bob has his fair part":     {heldByBob: 900, want: []Name{etl, {}}},
		"bob has more":              {heldByBob: 901, want: []Name{bob, etl, {}}},
		"without the rule, bob too": {heldByBob: 901, unfair: true, want: []Name{etl, {}}},
	} {
		n := newNeighbors(Pool{})
		p := byPrefix(Pool{Name: "etl", Limits: Amounts{TransactionalIDs: tt.limit}})
		p.Unfair = tt.unfair
		n.SetPolicy(p)
		n.SetBudget(TransactionalIDs, Budget{Size: 1000})
		n.bob.Add(TransactionalIDs, tt.heldByBob)
		if got := n.etl.Probe(TransactionalIDs, 200).Donors(); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got the donors %v, want %v", name, got, tt.want)
		}
	}
}

func TestOneTenantsRejectionsDoNotHideAnothersInTheLog(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	l := New(zap.New(core))
	l.SetBudget(Offsets, Budget{Size: 1})
	for _, user := range append(slices.Repeat([]string{"ann"}, 100), "bob") {
		_ = l.Open(Owner{User: user}).Reserve(Offsets, 2)
	}
	if got := logs.FilterField(zap.String("tenant", `user "bob"`)).Len(); got != 1 {
		t.Errorf("got %d lines about bob, want 1", got)
	}
}

// A check and its addition are one step, or two tenants could both take the last of a budget.
func TestReservationWaitsForAnotherTenants(t *testing.T) {
	n := newNeighbors(Pool{})
	n.SetBudget(Groups, Budget{Size: 100})
	inProgress := &n.pots[Groups].reserving
	inProgress.Lock()
	result := make(chan *Rejection, 1)
	go func() { result <- n.bob.TryReserve(Groups, 10) }()
	time.Sleep(10 * time.Millisecond) // only a missing lock needs this time to show
	n.etl.Add(Groups, 95)
	inProgress.Unlock()
	if got := outcome(<-result); got != "full" {
		t.Errorf("got %s, want full", got)
	}
}
