package mempool

import (
	"fmt"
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
		"same tenant":           {sibling, 300 * kib, false, time.Hour},
		"same user":             {device, 300 * kib, false, time.Hour},
		"needs the slot":        {other, 2048 * kib, false, time.Hour},
		"slot of another owner": {other, 2048 * kib, true, 0},
		"slot of its tenant":    {sibling, 300 * kib, true, time.Hour},
	} {
		pool := NewWithReserve(4224*kib, nil)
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
