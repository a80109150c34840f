package cli

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant/stored"
)

func TestRequestTimeKeepsItsFraction(t *testing.T) {
	for rate, want := range map[float64]string{0: "0%", 0.05: "0.05%", 0.5: "0.5%", 12.3456: "12.35%", 1200: "1200%"} {
		if got := formatRate("request", rate); got != want {
			t.Errorf("formatRate(request, %v) = %s, want %s", rate, got, want)
		}
	}
}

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
