package quota

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"kaasd/internal/limit"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

func statusOf(e *Enforcer, pool string, held tenant.Status) stored.Status {
	r := report.TenantReports{Broker: 7, Held: held}
	r.Pool, r.Applications = e.PoolUsage(time.Now(), pool)
	return r.Status()
}

func applicationsOf(e *Enforcer, pool string) (names []string) {
	_, applications := e.PoolUsage(time.Now(), pool)
	for _, c := range applications {
		names = append(names, c.User+" "+c.Application)
	}
	return names
}

func TestStatusShowsATenantAndNothingOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setPolicy(t, e, `
quotas: [{user: shop.mail, produce: 10}]
topics: [{name: "secret.*", produce: 1}]
pools: [{name: shop, users: ["shop*"], produce: 1000}, {name: secret, users: [secret], produce: 1000}]`)
		connect := func(user, clientID string) *Client {
			c := e.Client(user, clientID)
			t.Cleanup(c.Close)
			return c
		}
		mutedAt := time.Now()
		mutes := []*Mute{}
		produce := func(c *Client, n int) { mutes = append(mutes, c.Mute(c.Charge(model.Produce, n, time.Now()))) }
		produce(connect("shop.mail", "mailer"), 500)
		produce(connect("shop", "checkout-1"), 40_000)
		produce(connect("shop", "checkout-2"), 40_000)
		produce(connect("secret", "secret-app"), 900_000)
		sharer := connect("shop", "sharer")
		mutes = append(mutes, sharer.Mute(sharer.ChargeTopic("secret.events", 100, time.Now())))
		connect("shop", "logger").NoteRejection(usage.Rejection{At: time.Now(), Message: "secret", Resource: "storage", Pool: "secret"})
		for range 2 {
			time.Sleep(time.Second)
			e.shared.sample(e.ticksOf(time.Now()))
		}
		var held tenant.Status
		held.Used[tenant.Storage] = 90
		held.Limits[tenant.Storage] = 100
		held.Counters.Rejections[tenant.Storage] = 3
		held.RejectedBy[tenant.Storage] = tenant.Limited.String()

		got := statusOf(e, "shop", held)
		for _, m := range mutes {
			m.Done()
		}
		by := func(scope string, limit float64, level string) *stored.ThrottledBy {
			return &stored.ThrottledBy{Quota: "produce", Scope: scope, Limit: limit, Level: level}
		}
		want := stored.Status{
			Broker: 7, Mode: "enforce", WindowSeconds: 11,
			Rates: []stored.RateStatus{
				{Quota: "produce", Limit: 1000, UsedMostBy: &stored.HeaviestApplication{User: "shop", Application: "checkout-*"}},
				{Quota: "fetch"},
			},
			Resources: []stored.ResourceStatus{{Resource: "storage", Unit: "bytes", Used: 90, Limit: 100, Rejections: 3, Rejecting: true}},
			Users:     []stored.UserStatus{{User: "shop", Connections: 4}, {User: "shop.mail", Connections: 1}},
			Applications: []stored.ApplicationStatus{
				{User: "shop", Application: "logger", Clients: 1, Connections: 1, RejectedFor: "storage"},
				{User: "shop", Application: "checkout-*", Clients: 2, Connections: 2, ThrottledBy: by(stored.ScopeTenant, 1000, "")},
				{User: "shop.mail", Application: "mailer", Clients: 1, Connections: 1, ThrottledBy: by(stored.ScopeQuota, 10, "user")},
				{User: "shop", Application: "sharer", Clients: 1, Connections: 1, ThrottledBy: by(stored.ScopeTopic, 1, "")},
			},
		}
		want.Rates[0].LastThrottledAt = &mutedAt
		for i := 1; i < len(want.Applications); i++ {
			want.Applications[i].LastThrottledAt = &mutedAt
		}
		measured := cmp.Options{
			cmpopts.IgnoreFields(stored.RateStatus{}, "Rate", "ThrottledShare"),
			cmpopts.IgnoreFields(stored.HeaviestApplication{}, "Rate"),
			cmpopts.IgnoreFields(stored.ApplicationStatus{}, "ProduceRate", "ThrottledShare"),
		}
		if diff := cmp.Diff(want, got, measured); diff != "" {
			t.Error(diff)
		}
		if r := got.Rates[0]; r.UsedMostBy.Rate/r.Rate < 0.99 || r.UsedMostBy.Rate > r.Rate || r.ThrottledShare == 0 {
			t.Errorf("got %+v and %+v, want a throttled rate that is nearly all checkout's", r, r.UsedMostBy)
		}
		if text := got.Encode(); strings.Contains(text, "secret") {
			t.Errorf("the status names another tenant: %s", text)
		}
	})
}

func TestClientsLeaveAPoolsStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := DefaultOptions()
		o.UsageMemory = 50 * limit.ClientUsageBytes
		e, _ := newWithMetrics(o)
		setPolicy(t, e, "pools: [{name: p, users: [a, b]}, {name: q, users: [c]}]")
		produceOnce(e, "a", "app", 2000)
		produceOnce(e, "b", "app", 1000)
		setPolicy(t, e, "pools: [{name: p, users: [a]}, {name: q, users: [b, c]}]")
		for pool, want := range map[string][]string{"p": {"a app"}, "q": {"b app"}, "unknown": nil} {
			if diff := cmp.Diff(want, applicationsOf(e, pool)); diff != "" {
				t.Errorf("pool %s after a reload: %s", pool, diff)
			}
		}
		for i := range 1000 {
			produceOnce(e, "a", fmt.Sprint("once-", i), 1)
		}
		if _, rows := e.PoolUsage(time.Now(), "p"); rows[0].Clients+rows[1].Clients > 50 {
			t.Errorf("got %+v, want only the clients that the table holds", rows)
		}
	})
}

func TestClientIsRejectedForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setPolicy(t, e, "pools: [{name: p, users: [a], max_connections: 1}]")
		for _, id := range []string{"first", "second"} {
			c := e.Client("a", id)
			defer c.Close()
			_ = c.CountRequest()
		}
		f := report.UsageFilter{Rejected: true}
		u := report.MergeUsage([]report.Usage{e.Usage(time.Now(), f.ForBrokers()), e.Usage(time.Now(), f.ForBrokers())}, f, false)
		if len(u.Clients) != 1 || u.Summary.RejectedClients != 1 {
			t.Fatalf("got %+v, want one rejected client", u)
		}
		if c := u.Clients[0]; c.ClientID != "second" || c.Rejected.Resource != "connections" || c.Rejected.Pool != "p" {
			t.Errorf("got %s with %+v, want second at the connections of p", c.ClientID, c.Rejected)
		}
		time.Sleep(usage.RejectionWindow)
		if u := e.Usage(time.Now(), f); len(u.Clients) != 0 || u.Summary.RejectedClients != 0 {
			t.Errorf("after a minute: got %+v, want no rejected client", u)
		}
	})
}

func TestClientsOfADeletedTenantAreForgotten(t *testing.T) {
	e := newKafka()
	activate := func(names ...string) {
		var set *stored.Set
		for _, name := range names {
			team, err := stored.Parse(name, map[string]string{"users": name})
			if err != nil {
				t.Fatal(err)
			}
			set = set.With(name, team)
		}
		e.SetPolicy(new(policy.Policy).WithStored(set))
	}
	wantUsers := func(want ...string) {
		t.Helper()
		var got []string
		for _, c := range e.Usage(time.Now(), report.UsageFilter{}).Clients {
			got = append(got, c.User)
		}
		if diff := cmp.Diff(want, got, cmpopts.SortSlices(strings.Compare)); diff != "" {
			t.Errorf("users (-want +got):\n%s", diff)
		}
	}
	activate("shop", "bank")
	for _, user := range []string{"shop", "bank", "alice"} {
		e.Client(user, "closed").Close()
	}
	open := e.Client("shop", "open")
	activate("bank")
	wantUsers("alice", "bank", "shop")
	activate("bank")
	open.Close()
	wantUsers("alice", "bank")
}
