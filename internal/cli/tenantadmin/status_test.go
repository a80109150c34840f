package tenantadmin

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant/stored"
)

func TestStatusCombinesBrokers(t *testing.T) {
	byTenant := &stored.ThrottledBy{Quota: "produce", Scope: stored.ScopeTenant, Limit: 100}
	byQuota := &stored.ThrottledBy{Quota: "produce", Scope: stored.ScopeQuota, Limit: 50}
	heaviest := func(name string, rate float64) *stored.HeaviestApplication {
		return &stored.HeaviestApplication{User: "a", Application: name, Rate: rate}
	}
	sum := newStatus()
	sum.add(stored.Status{
		Broker:    1,
		Rates:     []stored.RateStatus{{Quota: "produce", Rate: 100, Limit: 100, ThrottledShare: 0.5, UsedMostBy: heaviest("cart", 60)}},
		Resources: []stored.ResourceStatus{{Resource: "storage", Used: 5, Limit: 10, Rejections: 1}},
		Users:     []stored.UserStatus{{User: "a", Connections: 2}},
		Applications: []stored.ApplicationStatus{
			{User: "a", Application: "cart", Clients: 1, Connections: 1, ProduceRate: 60},
			{User: "a", Application: "pay-*", Clients: 2, Connections: 1, ProduceRate: 40, ThrottledShare: 0.5, ThrottledBy: byTenant},
		},
	})
	sum.add(stored.Status{
		Broker:    2,
		Rates:     []stored.RateStatus{{Quota: "produce", Rate: 50, Limit: 100}},
		Resources: []stored.ResourceStatus{{Resource: "storage", Used: 6, Limit: 10, Rejections: 2, Rejecting: true}},
		Users:     []stored.UserStatus{{User: "b", Connections: 1}, {User: "a", Connections: 3}},
		Applications: []stored.ApplicationStatus{
			{User: "a", Application: "pay-*", Clients: 3, Connections: 3, ProduceRate: 50, ThrottledShare: 0.1, ThrottledBy: byQuota},
			{User: "b", Application: "cart", Clients: 1, Connections: 1, RejectedFor: "storage"},
		},
	})
	sum.finish()
	want := Status{
		Brokers: []int32{1, 2}, MissingBrokers: []int32{},
		Rates:     []stored.RateStatus{{Quota: "produce", Rate: 150, Limit: 100, ThrottledShare: 0.5, UsedMostBy: heaviest("pay-*", 90)}},
		Resources: []stored.ResourceStatus{{Resource: "storage", Used: 11, Limit: 10, Rejections: 3, Rejecting: true}},
		Users:     []stored.UserStatus{{User: "a", Connections: 5}, {User: "b", Connections: 1}},
		Applications: []stored.ApplicationStatus{
			{User: "b", Application: "cart", Clients: 1, Connections: 1, RejectedFor: "storage"},
			{User: "a", Application: "pay-*", Clients: 3, Connections: 4, ProduceRate: 90, ThrottledShare: 0.5, ThrottledBy: byTenant},
			{User: "a", Application: "cart", Clients: 1, Connections: 1, ProduceRate: 60},
		},
	}
	if diff := cmp.Diff(want, sum); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestFairLimitIsThatOfTheFullestBroker(t *testing.T) {
	sum := newStatus()
	for _, r := range []stored.ResourceStatus{
		{Used: 1}, {Used: 60, FairUsed: 60, FairLimit: 100}, {Used: 9, FairUsed: 9, FairLimit: 10}, {Used: 5, FairUsed: 5, FairLimit: 8},
	} {
		sum.add(stored.Status{Resources: []stored.ResourceStatus{r}})
	}
	if got, want := sum.Resources[0], (stored.ResourceStatus{Used: 75, FairUsed: 9, FairLimit: 10}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestLongestWaitStandsForAllBrokers(t *testing.T) {
	want := turns.Waiting{For: "uploads", Share: 0.6}
	sum := newStatus()
	for _, w := range []turns.Waiting{{For: "cpu", Share: 0.2}, want, {}} {
		sum.add(stored.Status{Waiting: w, Applications: []stored.ApplicationStatus{{Application: "cart", Waiting: w}}})
	}
	if sum.Waiting != want || sum.Applications[0].Waiting != want {
		t.Errorf("got %v, and %v for the application, want %v", sum.Waiting, sum.Applications[0].Waiting, want)
	}
}

func TestStatusKeepsTheLatestThrottle(t *testing.T) {
	want := new(time.Unix(200, 0))
	sum := newStatus()
	for _, at := range []*time.Time{nil, new(time.Unix(100, 0)), want, new(time.Unix(150, 0)), nil} {
		sum.add(stored.Status{
			Rates:        []stored.RateStatus{{LastThrottledAt: at}},
			Applications: []stored.ApplicationStatus{{LastThrottledAt: at}},
		})
	}
	if rate, application := sum.Rates[0].LastThrottledAt, sum.Applications[0].LastThrottledAt; rate != want || application != want {
		t.Errorf("got %v and %v, want %v", rate, application, want)
	}
}
