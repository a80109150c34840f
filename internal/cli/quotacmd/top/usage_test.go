package top

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

func TestUsageNamesTheLimitThatThrottles(t *testing.T) {
	throttling := usage.Throttling{ThrottledShare: 0.9, ThrottledRequests: 7, MutedConnections: 1}
	client := func(id, quota, scope, name string) report.ClientUsage {
		c := report.ClientUsage{User: "shop", ClientID: id, Pool: "shop", Stored: true, Throttling: throttling}
		c.ThrottledBy = &report.Cause{Quota: quota, Scope: scope, Name: name}
		if traffic := c.Traffic(quota); traffic != nil {
			traffic.Traffic = usage.Traffic{Bytes: 1, Rate: 1024, Throttling: throttling}
			traffic.Limit = &report.AppliedLimit{Scope: scope, Name: name, Limit: 1024, Utilisation: 1}
		}
		return c
	}
	flood := client("e", "request", report.ScopePool, "shop")
	flood.Produce.Traffic = usage.Traffic{Bytes: 1, Rate: 10}
	flood.Produce.Limit = &report.AppliedLimit{Scope: report.ScopeQuota, Limit: 1000, Utilisation: 0.01}
	shop := report.PoolStatus{Stored: true, Request: &report.RequestStatus{Limit: 2, Percent: 2.1, Throttling: throttling},
		Name: "shop"}

	var s sample
	s.policy.Pools = []report.PoolStatus{shop}
	s.usage.Clients = []report.ClientUsage{
		client("a", "produce", report.ScopeQuota, ""),
		client("b", "produce", report.ScopePool, "shop"),
		client("c", "fetch", report.ScopeTopic, "logs.*"),
		client("d", "produce", report.ScopeBroker, ""),
		flood,
		client("f", "request", report.ScopeQuota, ""),
		client("g", "mutation", report.ScopeQuota, ""),
	}
	v := &view{Sort: "user", Limit: 20}
	v.update(s)
	want := []string{
		"USAGE     USER  CLIENT-ID  LIMIT      RATE       THROTTLED  BY            MUTED",
		"produce   shop  a          1 KiB/s    1.0 KiB/s  90%        quota         1",
		"produce   shop  b          1 KiB/s    1.0 KiB/s  90%        tenant shop   1",
		"fetch     shop  c          1 KiB/s    1.0 KiB/s  90%        topic logs.*  1",
		"produce   shop  d          1.0 KiB/s  1.0 KiB/s  90%        broker        1",
		"request   shop  e          -          -          90%        tenant shop   1",
		"produce   shop  e          1 kB/s     10 B/s     0%         -             0",
		"request   shop  f          -          -          90%        quota         1",
		"mutation  shop  g          -          -          90%        quota         1",
		"",
		"SHARED   NAME         LIMIT  RATE  USE   THROTTLED  TOTAL  LAST  MUTED",
		"request  tenant shop  2%     2.1%  105%  90%        7      -     1",
	}
	if diff := cmp.Diff(want, v.report().Lines(80)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestUsageNamesAWait(t *testing.T) {
	writes := report.ClientTraffic{Bytes: 1, Rate: 1024}
	var s sample
	s.usage.Clients = []report.ClientUsage{
		{User: "shop", ClientID: "a", Produce: writes, Waiting: turns.Waiting{For: "disk", Share: 0.8}},
		{User: "shop", ClientID: "b", Produce: writes},
		{User: "shop", ClientID: "c", Waiting: turns.Waiting{For: "cpu", Share: 0.3}},
		{User: "shop", ClientID: "d", Waiting: turns.Waiting{For: "cpu", Share: 0.3, CPULimit: 0.5}},
	}
	v := &view{Sort: "user", Limit: 20}
	v.update(s)
	want := []string{
		"USAGE    USER  CLIENT-ID  LIMIT  RATE       THROTTLED  WAITING        TOTAL  MUTED",
		"produce  shop  a          none   1.0 KiB/s  0%         80% disk       0      0",
		"produce  shop  b          none   1.0 KiB/s  0%         -              0      0",
		"request  shop  c          -      -          0%         30% cpu        0      0",
		"request  shop  d          -      -          0%         30% cpu limit  0      0",
	}
	if diff := cmp.Diff(want, v.report().Lines(85)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestBusiestClientIsShownAndEachClientOnce(t *testing.T) {
	var s sample
	limited := func(user, clientID string, rate float64) {
		c := report.ClientUsage{User: user, ClientID: clientID, Produce: report.ClientTraffic{Bytes: 1, Rate: rate}}
		c.Produce.Limit = &report.AppliedLimit{Scope: report.ScopeQuota, Limit: 1000, Utilisation: 0.5}
		s.usage.Clients = append(s.usage.Clients, c)
	}
	for i := range 24 {
		user := fmt.Sprintf("user%02d", i)
		limited(user, "app", 500)
		quota := report.QuotaStatus{Limit: new(1000.0), Enforced: true, Rate: 500, Utilisation: 0.5, Requests: 1}
		s.quotas.Entities = append(s.quotas.Entities, report.EntityStatus{
			Entity: report.EntityName{User: &user}, Quotas: map[string]report.QuotaStatus{"produce": quota},
		})
	}
	limited("user01", "second", 500)
	limited("a-sleeper", "app", 0)
	s.usage.Clients = append(s.usage.Clients,
		report.ClientUsage{User: "flooder", ClientID: "app", Fetch: report.ClientTraffic{Bytes: 1, Rate: 1 << 20}})

	for _, order := range []string{"use", "rate"} {
		v := &view{Sort: order, Limit: 20}
		v.update(s)
		for name, lines := range map[string][]string{"once": v.report().Lines(200), "screen": v.render(200, 14)} {
			text := strings.Join(lines, "\n")
			// user01 has two applications, and a row for their sum.
			for user, want := range map[string]int{"flooder": 1, "user00": 1, "user01": 3, "a-sleeper": 0} {
				if got := strings.Count(text, user); got != want {
					t.Errorf("%s by %s: got %d rows of %s, want %d:\n%s", name, order, got, user, want, text)
				}
			}
		}
	}
}
