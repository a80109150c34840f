package tenant

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
)

// byPrefix puts a user or topic in the first pool whose name it starts with. "admin" is exempt.
func byPrefix(pools ...Pool) Policy {
	return Policy{Pools: pools, Match: func(topic string, o Owner) (int, bool) {
		for _, name := range []string{topic, o.User} {
			if i := slices.IndexFunc(pools, func(p Pool) bool { return strings.HasPrefix(name, p.Name) }); i >= 0 {
				return i, false
			}
		}
		return -1, o.User == "admin"
	}}
}

// fill reserves one at a time until that fails.
func fill(h *Holding, r Resource) (int64, *Rejection) {
	for {
		if j, ok := errors.AsType[*Rejection](h.Reserve(r, 1)); ok {
			return h.Held(r), j
		}
	}
}

func TestFairBudget(t *testing.T) {
	ann, bob, admin := Owner{User: "ann"}, Owner{User: "bob"}, Owner{User: "admin"}
	tests := []struct {
		name     string
		resource Resource
		unfair   bool
		others   []Owner
		owner    Owner
		want     int64
		cause    Cause
	}{
		{"beside another tenant", Offsets, false, []Owner{bob}, ann, 900, Unfair},
		{"alone", Offsets, false, []Owner{ann}, ann, 1000, Full},
		{"beside unowned state", Offsets, false, []Owner{{}}, ann, 1000, Full},
		{"turned off", Offsets, true, []Owner{bob}, ann, 1000, Full},
		{"exempt", Offsets, false, []Owner{bob}, admin, 1000, Full},
		{"unowned", Offsets, false, []Owner{ann, bob}, Owner{}, 1000, Full},
		{"disk beside an empty topic", Storage, false, []Owner{bob}, ann, 1000, Full},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			l := New(zap.NewNop())
			p := byPrefix()
			p.Unfair = tt.unfair
			l.SetPolicy(p)
			l.SetBudget(tt.resource, Budget{Size: 1000})
			for _, o := range tt.others {
				l.OpenTopic("other", o)
			}
			if got, j := fill(l.OpenTopic("t", tt.owner), tt.resource); got != tt.want || j.Cause != tt.cause || j.Limit != tt.want {
				t.Errorf("stopped at %d with %+v, want %d and cause %d", got, j, tt.want, tt.cause)
			}
		})
	}
}

func TestEachRunawayTenantLeavesSomethingForTheNext(t *testing.T) {
	l := New(zap.NewNop())
	l.SetFree(Storage, 10_000)
	var topics []*Holding
	for _, user := range []string{"a", "b", "c"} {
		topics = append(topics, l.OpenTopic(user, Owner{User: user}))
	}
	l.OpenTopic("d", Owner{User: "d"}).Add(Storage, 1000)
	for i, want := range []int64{8100, 810, 81} {
		if got, _ := fill(topics[i], Storage); got != want {
			t.Errorf("tenant %d stopped at %d, want %d", i, got, want)
		}
	}
}

func TestLimitOfPool(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	l := New(zap.New(core))
	pool := Pool{Name: "etl", Limits: Amounts{Groups: 3}}
	l.SetPolicy(byPrefix(pool))
	first, second := l.Open(Owner{User: "etl-1"}), l.Open(Owner{User: "etl-2"})
	first.Add(Groups, 2)
	got, j := fill(second, Groups)
	if want := `pool "etl" holds 3 groups and needs 1 more, but its max_groups is 3`; got != 1 || j.Error() != want || kafka.CodeOf(j) != kafka.GroupMaxSizeReached {
		t.Errorf("stopped at %d with %v, want 1 and %s", got, j.Unwrap(), want)
	}
	if n := logs.FilterField(zap.String("tenant", `pool "etl"`)).Len(); n != 1 {
		t.Errorf("got %d log lines about the pool, want 1", n)
	}
	if err := first.Reserve(Groups, -1); err != nil {
		t.Errorf("shrinking at the limit: %v", err)
	}

	pool.Observe = true
	l.SetPolicy(byPrefix(pool))
	if err := second.Reserve(Groups, 5); err != nil {
		t.Errorf("observe mode: %v", err)
	}
	if s := l.Tenants()[0]; s.Used[Groups] != 7 || s.Counters.Rejections[Groups] != 2 {
		t.Errorf("got %+v, want 7 groups and 2 rejections", s)
	}
}

func TestFullBudgetNamesItsLargestHolderOnlyInTheLog(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	l := New(zap.New(core))
	l.SetBudget(Offsets, Budget{Size: 10})
	l.Open(Owner{User: "small"}).Add(Offsets, 1)
	l.Open(Owner{User: "hog"}).Add(Offsets, 20)
	if err := l.Open(Owner{User: "bob"}).Reserve(Offsets, 1); err == nil || strings.Contains(err.Error(), "hog") {
		t.Errorf("got %v, want an error that names no other tenant", err)
	}
	if got := logs.All()[0].ContextMap()["largest_holder"]; got != `user "hog"` {
		t.Errorf("largest_holder = %v, want hog", got)
	}
}

func TestConcurrentReservationsDoNotOvershoot(t *testing.T) {
	l := New(zap.NewNop())
	l.SetPolicy(byPrefix(Pool{Name: "p", Limits: Amounts{Groups: 5000}}))
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() { fill(l.Open(Owner{User: "p"}), Groups) })
	}
	wg.Wait()
	if got := l.Total(Groups); got != 5000 {
		t.Errorf("got %d groups, want 5000", got)
	}
}

func TestAccountsEqualTheirHoldings(t *testing.T) {
	names := []string{"", "a1", "a2", "b1", "c", "admin"}
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 0))
		pick := func() string { return names[rng.IntN(len(names))] }
		l := New(zap.NewNop())
		var open []*Holding
		for range 300 {
			switch op := rng.IntN(10); {
			case op < 3 || len(open) == 0:
				open = append(open, l.OpenTopic(pick(), Owner{User: pick()}))
			case op < 6:
				open[rng.IntN(len(open))].Set(Storage, rng.Int64N(100))
			case op < 7:
				open[rng.IntN(len(open))].SetOwner(Owner{User: pick()})
			case op < 9:
				i := rng.IntN(len(open))
				open[i].Close()
				open[i].Add(Storage, 1)
				open = slices.Delete(open, i, i+1)
			default:
				l.SetPolicy(byPrefix([]Pool{{Name: "a1"}, {Name: "b"}}[:rng.IntN(3)]...))
			}
			want, total := map[Name]int64{}, int64(0)
			for _, h := range open {
				name, _ := l.policy.resolve(h.name, h.isTopic, h.owner)
				want[name] += h.Held(Storage)
				total += h.Held(Storage)
			}
			for _, s := range l.Tenants() {
				if s.Used[Storage] != want[s.Name] {
					t.Fatalf("seed %d: %s holds %d, want %d", seed, s.Name, s.Used[Storage], want[s.Name])
				}
			}
			delete(want, Name{})
			storers := 0
			for _, held := range want {
				storers += int(min(held, 1))
			}
			if got := int(l.storers.Load()); got != storers {
				t.Fatalf("seed %d: %d tenants hold storage, want %d", seed, got, storers)
			}
			if l.Total(Storage) != total || int(l.holders.Load()) != len(want) {
				t.Fatalf("seed %d: %d bytes of %d tenants, want %d of %d", seed, l.Total(Storage), l.holders.Load(), total, len(want))
			}
		}
	}
}

func TestIdleUsersAreBounded(t *testing.T) {
	l := New(zap.NewNop())
	for i := range 3 * maxIdle {
		l.Open(Owner{User: fmt.Sprint(i)}).Close()
	}
	if got := len(l.Tenants()); got > maxIdle {
		t.Errorf("got %d tenants, want at most %d", got, maxIdle)
	}
}

func TestGrowthDoesNotAllocate(t *testing.T) {
	l := New(zap.NewNop())
	l.SetPolicy(byPrefix(Pool{Name: "p", Limits: Amounts{Storage: 1 << 40}}))
	l.SetFree(Storage, 1<<40)
	l.OpenTopic("other", Owner{User: "bob"})
	h := l.OpenTopic("p", Owner{})
	allocs := testing.AllocsPerRun(100, func() {
		if h.Probe(Storage, 100).Report() == nil {
			h.Add(Storage, 100)
		}
	})
	if allocs != 0 || h.Held(Storage) == 0 {
		t.Errorf("got %v allocations for %d bytes, want none", allocs, h.Held(Storage))
	}
}

func TestSeriesGoToPoolsAndTheLargestUsers(t *testing.T) {
	l := New(zap.NewNop())
	l.SetPolicy(byPrefix(Pool{Name: "etl", Limits: Amounts{Groups: 5}}))
	for user, groups := range map[string]int64{"": 4, "ann": 1, "bob": 2, UnownedLabel: 30} {
		l.Open(Owner{User: user}).Add(Groups, groups)
	}
	want := `# HELP kaasd_tenant_usage What the tenant holds on this broker, in bytes or as a count.
# TYPE kaasd_tenant_usage gauge
kaasd_tenant_usage{pool="",resource="groups",user="\\u005funowned"} 30
kaasd_tenant_usage{pool="",resource="groups",user="_other"} 3
kaasd_tenant_usage{pool="",resource="groups",user="_unowned"} 4
kaasd_tenant_usage{pool="etl",resource="groups",user=""} 0
`
	if err := testutil.CollectAndCompare(metric.Collector(NewCollector(l, 1, -1)), strings.NewReader(want), "kaasd_tenant_usage"); err != nil {
		t.Error(err)
	}
}

func TestPoolNearItsLimitGetsTheSeries(t *testing.T) {
	l := New(zap.NewNop())
	l.SetPolicy(byPrefix(Pool{Name: "big"}, Pool{Name: "full", Limits: Amounts{Groups: 5}}, Pool{Name: "small"}))
	for user, groups := range map[string]int64{"big": 40, "full": 5, "small": 2} {
		l.Open(Owner{User: user}).Add(Groups, groups)
	}
	want := `# HELP kaasd_tenant_usage What the tenant holds on this broker, in bytes or as a count.
# TYPE kaasd_tenant_usage gauge
kaasd_tenant_usage{pool="_other",resource="groups",user=""} 42
kaasd_tenant_usage{pool="full",resource="groups",user=""} 5
`
	c := NewCollector(l, 1, 1)
	if err := testutil.CollectAndCompare(metric.Collector(c), strings.NewReader(want), "kaasd_tenant_usage"); err != nil {
		t.Error(err)
	}
	if !c.HasSeries("full") || c.HasSeries("big") {
		t.Error("HasSeries disagrees with the scrape")
	}
}
