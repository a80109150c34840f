package turns

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

func TestBytesFollowWeightsWhileRequestsAreCanceled(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		q := NewByteQueue(time.Now())
		tenants := []Tenant{{Pool: "a", Weight: 1}, {Pool: "b", Weight: 3}, {ClientID: "c", Weight: 1}}
		push := func(t Tenant) Ticket { return q.Push(t, nil, 1+random.Int64N(1e6)) }
		for _, tenant := range tenants {
			for range 1 + random.IntN(30) {
				push(tenant)
			}
		}
		perWeight := map[Tenant]float64{}
		for range 5000 {
			q.Cancel(push(tenants[random.IntN(3)]))
			q.Cancel(push(Tenant{ClientID: "gone", Weight: 1}))
			next := q.queue.peek()
			tenant := next.account.tenant
			perWeight[tenant] += float64(q.Next()) / tenant.Weight
			q.Cancel(Ticket{next})
			push(tenant)
		}
		for _, tenant := range tenants {
			if ratio := perWeight[tenant] / perWeight[tenants[0]]; math.Abs(ratio-1) > 0.01 || len(perWeight) != 3 {
				t.Errorf("seed %d: got %v bytes per weight, want three equal parts", seed, perWeight)
			}
		}
	}
}

func TestByteQueueBoundsAndForgetsTenants(t *testing.T) {
	now := time.Now()
	q := NewByteQueue(now)
	named := func(i int) Tenant { return Tenant{ClientID: fmt.Sprint(i), Weight: 1} }
	for i := range 2 * maxTenants {
		q.Note(named(i), now)
	}
	if got := len(q.accounts); got != maxTenants+1 {
		t.Errorf("got %d tenants, want %d", got, maxTenants+1)
	}
	q.Push(named(1), nil, 1)
	q.Note(named(0), now.Add(forgetAfter))
	if got := len(q.accounts); got != 2 {
		t.Errorf("got %d tenants, want the active and the waiting one", got)
	}
	q.Next()
	q.Note(named(0), now.Add(2*forgetAfter))
	if q.Shared() {
		t.Error("an idle tenant still counts")
	}
}
