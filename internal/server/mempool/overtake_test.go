package mempool

import (
	"slices"
	"testing"
)

func TestTimeoutLetsTwoNewRequestsOfItsTenantGoFirst(t *testing.T) {
	p := NewWithReserve(4*LargeBytes, nil)
	reserve := func(tenant string) (r *Reservation, granted bool) {
		r = &Reservation{Owner: Owner{Tenant: tenant, Name: tenant}, Large: true}
		return r, p.Reserve(r, LargeBytes)
	}
	served, _ := reserve("a")
	var waiting []*Reservation
	for p.Stats().Waiting < 4 {
		if r, granted := reserve("a"); !granted && r != p.overflow {
			waiting = append(waiting, r)
		}
	}
	p.Abandoned(served)
	if r, _ := reserve("a"); r.Overtakes() {
		t.Error("a client that left without a wait lets a request overtake")
	} else {
		waiting = append(waiting, r)
	}

	p.Abandoned(waiting[0])
	if r, _ := reserve("b"); r.Overtakes() {
		t.Error("a request of another tenant overtakes")
	}
	first, _ := reserve("a")
	second, _ := reserve("a")
	third, _ := reserve("a")
	want := slices.Concat([]*Reservation{second, first}, waiting, []*Reservation{third})
	if got := served.account.waiting; !slices.Equal(got, want) {
		t.Errorf("got the order %v, want %v", got, want)
	}
}

func TestArrivedRequestPassesSlowOnesWithinThePartForFastOnes(t *testing.T) {
	p := NewWithReserve(16*LargeBytes, nil)
	_, waiting := fill(p, Owner{Name: "fleet"}, 4)
	var got []bool
	for _, r := range slices.Backward(waiting) {
		p.Arrived(r)
		p.Arrived(r)
		got = append(got, ready(r))
	}
	if want := []bool{true, true, false, false}; !slices.Equal(got, want) || p.Stats().Used != 14*LargeBytes {
		t.Errorf("got %v with %d bytes used, want %v with fourteen sixteenths", got, p.Stats().Used, want)
	}
}

// fill returns the reservations that have memory once that many others of the owner wait.
func fill(p *Pool, o Owner, waiters int) (holding, waiting []*Reservation) {
	for len(waiting) < waiters {
		r := &Reservation{Owner: o, Large: true}
		if p.Reserve(r, LargeBytes) || r == p.overflow {
			holding = append(holding, r)
		} else {
			waiting = append(waiting, r)
		}
	}
	return holding, waiting
}

func TestArrivedRequestPassesNoLighterTenant(t *testing.T) {
	p := NewWithReserve(16*LargeBytes, nil)
	_, waiting := fill(p, Owner{Name: "fleet"}, 1)
	other := &Reservation{Owner: Owner{Name: "other"}, Large: true}
	if p.Reserve(other, 3*LargeBytes) {
		t.Fatal("the other tenant does not wait")
	}
	if p.Arrived(waiting[0]); ready(waiting[0]) {
		t.Error("it has passed a tenant that holds nothing")
	}
}

func TestPatientRequestIsServedAmidTimeouts(t *testing.T) {
	const ahead = 20
	p := NewWithReserve(16*LargeBytes, nil)
	fleet := Owner{Name: "fleet"}
	holding, waiting := fill(p, fleet, ahead+1)
	patient := waiting[ahead]
	for served := 0; !ready(patient); served++ {
		if served > 3*(ahead+1) {
			t.Fatalf("it still waits after %d others, want every third turn for the oldest", served)
		}
		p.Abandoned(patient) // stands for any client that leaves
		_, retry := fill(p, fleet, 1)
		if !retry[0].Overtakes() || !retry[0].AmidTimeouts {
			t.Fatal("a retry does not overtake")
		}
		p.Release(holding[0])
		waiting = append(waiting, retry...)
		next := slices.IndexFunc(waiting, ready)
		holding = append(holding[1:], waiting[next])
		waiting = slices.Delete(waiting, next, next+1)
	}
}
