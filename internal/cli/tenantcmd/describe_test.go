package tenantcmd

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/health"
	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant/stored"
)

func TestDescribeNamesAWait(t *testing.T) {
	s := tenantadmin.Status{
		Waiting: turns.Waiting{For: "disk", Share: 0.9},
		Applications: []stored.ApplicationStatus{
			{User: "shop", Application: "loader", Clients: 1, Waiting: turns.Waiting{For: "disk", Share: 0.8}},
		},
	}
	want := [][]string{
		{"disk", "-", "-", "waiting 90% of the time"},
		{"loader", "shop", "1", "0 B/s", "0 B/s", "waiting 80% for the broker's disk"},
	}
	got := append(tenantLimitRows(&stored.Tenant{}, s)[1:], tenantApplicationRows(s)[1:]...)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestDescribeSaysWhenAThrottleWas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		past := new(time.Now().Add(-71 * time.Second))
		s := tenantadmin.Status{
			Rates: []stored.RateStatus{
				{LastThrottledAt: past},
				{LastThrottledAt: past, ThrottledShare: 0.5},
				{LastThrottledAt: new(time.Now().Add(time.Minute))},
				{},
			},
			Applications: []stored.ApplicationStatus{{LastThrottledAt: past}, {}},
		}
		var got []string
		for _, row := range append(tenantLimitRows(&stored.Tenant{}, s)[1:], tenantApplicationRows(s)[1:]...) {
			got = append(got, row[len(row)-1])
		}
		const earlier = "last throttled 1m11s ago"
		want := []string{earlier, "throttled 50% of the time", "last throttled 0s ago", "-", earlier, "-"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}

func TestFaultReplacesTheAdviceOnSyncs(t *testing.T) {
	for want, faults := range map[bool][]health.Fault{true: nil, false: {{Kind: health.DiskFull}}} {
		var out strings.Builder
		s := tenantadmin.Status{Waiting: turns.Waiting{For: "sync", Share: 0.9}, Health: health.Combine(faults)}
		printTenantStatus(app.New(app.Options{Stdout: &out}), &stored.Tenant{}, s)
		if strings.Contains(out.String(), "send without waiting") != want || strings.HasPrefix(out.String(), "tenant") != want {
			t.Errorf("faults %v: got\n%s\nwant the advice instead of the verdict: %t", faults, &out, want)
		}
	}
}
