package mempool

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

func TestWhomAWaiterDisplaces(t *testing.T) {
	device, sibling, other := Owner{Tenant: "t", Name: "a"}, Owner{Tenant: "t", Name: "b"}, Owner{Name: "t"}
	for name, tt := range map[string]struct {
		waiter   Owner
		need     int64
		overflow bool          // the slow request has the slot
		after    time.Duration // an hour is never
	}{
		"holds less":            {other, 300 * kib, false, 0},
		"holds as much":         {other, 512 * kib, false, EqualOwnersWait},
		"same tenant":           {sibling, 300 * kib, false, SameOwnerWait},
		"slow itself":           {device, 300 * kib, false, time.Hour},
		"needs the slot":        {other, 2048 * kib, false, time.Hour},
		"slot of another owner": {other, 2048 * kib, true, 0},
		"slot of its tenant":    {sibling, 300 * kib, true, SameOwnerWait},
	} {
		pool := NewWithReserve(4096*kib, nil)
		slow := &Reservation{Owner: device, Large: true}
		for i := range 9 { // the last one gets the slot
			r := &Reservation{Owner: Owner{Name: fmt.Sprint(i)}}
			if i == 0 && !tt.overflow || i == 8 && tt.overflow {
				r = slow
			}
			pool.Reserve(r, 512*kib)
		}
		waiter := &Reservation{Owner: tt.waiter, Large: true, Fast: tt.waiter == sibling}
		pool.Reserve(waiter, tt.need)
		waited := time.Duration(0)
		for waited < time.Hour && pool.SelectSlow([]Parked{pool.Park(slow, time.Time{})}, waiter.since.Add(waited)) < 0 {
			waited += time.Second
		}
		if waited != tt.after {
			t.Errorf("%s: displaced after %v, want %v", name, waited, tt.after)
		}
	}
}

func TestLightUserGoesFirstWithinItsTenant(t *testing.T) {
	pool := NewWithReserve(4096*kib, nil)
	var fleet []*Reservation
	for pool.waiting < 3 {
		fleet = append(fleet, &Reservation{Owner: Owner{Tenant: "t", Name: "fleet"}, Large: true})
		pool.Reserve(fleet[len(fleet)-1], 512*kib)
	}
	light := &Reservation{Owner: Owner{Tenant: "t", Name: "light"}, Large: true}
	if pool.Reserve(light, 512*kib) {
		t.Fatal("a user of a heavy tenant has used the reserve")
	}
	pool.Release(fleet[0])
	if !ready(light) {
		t.Error("the light user waits behind the fleet")
	}
}

func TestSharesFollowRandomHistories(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		pool := NewWithReserve(4096*kib, nil)
		all := make([]Reservation, 30)
		for i := range all {
			all[i].Owner = Owner{Tenant: []string{"", "a", "b"}[i%3], Name: fmt.Sprint(i % 4)}
		}
		release := func(r *Reservation) {
			if r.need > 0 {
				pool.cancel(r)
			}
			pool.Release(r)
		}
		for range 500 {
			switch r := &all[random.IntN(len(all))]; {
			case r.need > 0 || random.IntN(4) == 0:
				release(r)
			case random.IntN(4) == 0:
				pool.Shrink(r, r.held/2)
			default:
				r.Large = r.Large || random.IntN(2) == 0
				pool.Reserve(r, 1+random.Int64N(600*kib))
			}
			held := map[string]int64{}
			for i := range all {
				held[all[i].Owner.Tenant] += all[i].held
			}
			for name, s := range pool.tenants {
				if s.held != held[name] || s.small < 0 || s.small > s.held {
					t.Fatalf("seed %d: got %+v for tenant %s, want %d bytes", seed, *s, name, held[name])
				}
			}
			if pool.used > pool.limit || pool.waiting > 0 && pool.overflow == nil {
				t.Fatalf("seed %d: got %+v, want the limit kept and the slot in use", seed, pool.Stats())
			}
		}
		for i := range all {
			release(&all[i])
		}
		if len(pool.tenants) > 0 || len(pool.accounts) > 0 || pool.used != 0 {
			t.Errorf("seed %d: an empty pool has %d tenants, %d accounts and %d bytes", seed, len(pool.tenants), len(pool.accounts), pool.used)
		}
	}
}
