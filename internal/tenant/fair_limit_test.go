package tenant

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

func TestFairLimitIsShownFromHalfOfItUnlessALimitComesFirst(t *testing.T) {
	for r := range NumResources {
		for _, tt := range []struct {
			used, limit int64
			observe     bool
			want        int64
		}{
			{449, 0, false, 0},
			{450, 0, false, 900},
			{450, 901, false, 900},
			{450, 900, false, 0},
			{450, 500, true, 900},
		} {
			pool := Pool{Observe: tt.observe}
			pool.Limits[r] = tt.limit
			n := newNeighbors(pool)
			n.SetBudget(r, Budget{Size: 1100})
			n.bob.Add(r, 100)
			n.etl.Add(r, tt.used)
			if s := n.Pool("etl"); s.NearFairLimit(r) != tt.want {
				t.Errorf("%s, %+v: got %d", r, tt, s.NearFairLimit(r))
			}
		}
	}
}

func TestRoundDownKeepsTwoDigits(t *testing.T) {
	for amount, want := range map[int64]int64{7: 7, 99: 99, 109: 100, 899: 890, 89_999: 89_000} {
		if got := Partitions.RoundDown(amount); got != want {
			t.Errorf("%d: got %d, want %d", amount, got, want)
		}
	}
	for amount, want := range map[int64]string{
		949: "940 B", 75 << 19: "37.0 MiB", 729 << 30: "720 GiB", 1640 << 20: "1.6 GiB", 2047 << 20: "1.9 GiB", unbounded - 1: "",
	} {
		got := Storage.RoundDown(amount)
		if got > amount || got < amount/11*10 || !strings.HasPrefix(Storage.Format(got), want) {
			t.Errorf("%d: got %d (%s), want %s", amount, got, Storage.Format(got), want)
		}
	}
}

func TestStorageLimitsAboveTheDiskAreReportedOncePerSum(t *testing.T) {
	core, logs := observer.New(zap.WarnLevel)
	l := New(zap.New(core))
	l.Open(Owner{User: "ann"}).Add(Storage, 40)
	l.SetFree(Storage, 60)
	for _, limit := range []int64{50, 51, 51, 52, 10, 52} {
		l.SetPolicy(byPrefix(Pool{Name: "a", Limits: Amounts{Storage: 50}}, Pool{Name: "b", Limits: Amounts{Storage: limit}}, Pool{Name: "c"}))
		l.WarnAboutStorageLimits()
	}
	var got []string
	for _, line := range logs.All() {
		got = append(got, fmt.Sprint(line.ContextMap()["max_storage"], " of ", line.ContextMap()["disk"]))
	}
	if want := []string{"101 B of 100 B", "102 B of 100 B", "102 B of 100 B"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Log queries select by the fields, so those keep the value that earlier releases gave them.
func TestStoredTenantIsCalledAPoolOnlyInLogFields(t *testing.T) {
	core, logs := observer.New(zap.WarnLevel)
	l := New(zap.New(core))
	l.SetPolicy(byPrefix(Pool{Name: "shop", Stored: true, Limits: Amounts{Groups: 3}}))
	shop, admin := l.Open(Owner{User: "shop"}), l.Open(Owner{User: "admin"})
	l.SetBudget(Offsets, Budget{Size: 100})
	for _, r := range []Resource{Groups, Offsets} {
		if _, j := fill(shop, r); !strings.HasPrefix(j.Error(), `tenant "shop" holds`) {
			t.Errorf("got %q, want the tenant's name first", j.Error())
		}
	}
	fill(admin, Offsets)
	for field, want := range map[string]int{"tenant": 2, "largest_holder": 1} {
		isShop := func(e observer.LoggedEntry) bool { return e.ContextMap()[field] == `pool "shop"` }
		if got := logs.Filter(isShop).Len(); got != want {
			t.Errorf("got the tenant in %s %d times, want %d: %v", field, got, want, logs.All())
		}
	}
}
