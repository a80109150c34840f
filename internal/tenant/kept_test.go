package tenant

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"go.uber.org/zap"
)

const diskSize = 1_000_000

// sharedDisk is a Ledger whose time passes only in tick.
type sharedDisk struct {
	*Ledger
	now time.Time
}

func newSharedDisk() *sharedDisk {
	d := &sharedDisk{Ledger: New(zap.NewNop()), now: time.Unix(1e9, 0)}
	d.SetBudget(Storage, Budget{Size: diskSize})
	return d
}

func (d *sharedDisk) tick(elapsed time.Duration) {
	d.now = d.now.Add(elapsed)
	d.UpdateKeptLimits(d.now)
}

func (d *sharedDisk) holder(user string, held int64) *Holding {
	h := d.Open(Owner{User: user})
	h.Add(Storage, held)
	return h
}

// runAway writes until it is rejected, and returns what the tenant then holds.
func (d *sharedDisk) runAway(h *Holding) int64 {
	for d.tick(time.Second); h.TryReserve(Storage, 1000) == nil; {
		d.tick(time.Second)
	}
	return h.TenantHeld(Storage)
}

func expectHeld(t *testing.T, what string, got, want int64) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %d, want %d", what, got, want)
	}
}

func TestOnlyTheRunawayIsStopped(t *testing.T) {
	d := newSharedDisk()
	shop, bank := d.holder("shop", 600_000), d.holder("bank", 0)
	expectHeld(t, "the runaway", d.runAway(bank), 342_000)
	for range 48 { // the shop's retention deletes what it writes
		shop.Add(Storage, -100_000)
		expectProbe(t, bank, Storage, 1000, "unfair")
		d.tick(time.Hour)
		expectProbe(t, bank, Storage, 1000, "unfair")
		if j := shop.TryReserve(Storage, 100_000); j != nil {
			t.Fatal(j)
		}
		d.tick(time.Hour)
	}
	expectProbe(t, d.holder("new", 0), Storage, 30_000, "allowed")
	expectHeld(t, "the steady tenant, once it grows too", d.runAway(shop), 620_000)
	if fair, _ := d.fairPart(shop.account.Load(), Storage); fair != 620_000 {
		t.Errorf("the status has the limit %d, want 620000", fair)
	}
}

func TestSteadyTenantWritesAfterARestart(t *testing.T) {
	d := newSharedDisk()
	shop, bank := d.holder("shop", 600_000), d.holder("bank", 342_000)
	if held := d.runAway(bank); held > 362_000 {
		t.Errorf("the runaway has reached %d", held)
	}
	expectProbe(t, shop, Storage, 10_000, "allowed")
}

func TestKeptRoomIsGivenUp(t *testing.T) {
	for name, giveUp := range map[string]func(*sharedDisk, *Holding){
		"after a day": func(d *sharedDisk, h *Holding) {
			h.Set(Storage, 0)
			d.tick(23 * time.Hour)
			expectProbe(t, d.holder("shop", 0), Storage, 500_000, "unfair")
			d.tick(time.Hour)
		},
		"with a deleted topic": func(_ *sharedDisk, h *Holding) { h.Close() },
		"at a lower max_storage": func(d *sharedDisk, h *Holding) {
			h.Set(Storage, 0)
			pool := Pool{Name: "etl"}
			pool.Limits[Storage] = 100_000
			d.SetPolicy(byPrefix(pool))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newSharedDisk()
			d.SetPolicy(byPrefix(Pool{Name: "etl"}))
			shop := d.holder("shop", 1000)
			d.holder("etl", 1000)
			runaway := d.holder("etl", 0)
			d.runAway(runaway)
			giveUp(d, runaway)
			d.tick(time.Second)
			expectProbe(t, shop, Storage, 500_000, "allowed")
		})
	}
}

func TestManySmallTenantsKeepLittle(t *testing.T) {
	d := newSharedDisk()
	for i := range 40 {
		d.holder(fmt.Sprint("u", i), 11_000)
	}
	expectHeld(t, "a large tenant", d.runAway(d.holder("bank", 0)), 464_000)
}

func TestKeptLimitsFitTheDisk(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 0))
		d := newSharedDisk()
		var holders []*Holding
		for i := range 2 + rng.IntN(8) {
			holders = append(holders, d.holder(fmt.Sprint("u", i), 1))
		}
		for step := range 300 {
			h := holders[rng.IntN(len(holders))]
			switch rng.IntN(10) {
			case 0:
				h.Add(Storage, -rng.Int64N(h.Held(Storage)))
			case 1: // something else uses the disk
				d.SetFree(Storage, rng.Int64N(diskSize-d.Total(Storage)+1))
			default:
				h.TryReserve(Storage, rng.Int64N(100_000))
			}
			d.tick(time.Duration(rng.Int64N(int64(time.Hour))))
			if _, unused := d.kept(nil, Storage); d.Total(Storage)+unused > d.BudgetSize(Storage) {
				t.Fatalf("seed %d, step %d: %d are held and %d kept, of %d", seed, step, d.Total(Storage), unused, d.BudgetSize(Storage))
			}
		}
	}
}
