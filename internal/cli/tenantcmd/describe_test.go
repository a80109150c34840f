package tenantcmd

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/cli/tenantadmin"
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
