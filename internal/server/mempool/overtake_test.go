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
	var waiting []*Reservation
	for len(waiting) < 4 {
		r := &Reservation{Owner: Owner{Name: "fleet"}, Large: true}
		if !p.Reserve(r, LargeBytes) && r != p.overflow {
			waiting = append(waiting, r)
		}
	}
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
