package top

import (
	"slices"
	"strings"
	"testing"

	"kaasd/internal/health"
	"kaasd/internal/limit/turns"
)

func TestFaultReplacesTheAdviceOnSyncs(t *testing.T) {
	r := Report{Clients: []Row{{Waiting: turns.Waiting{For: "sync", Share: 0.9}}}}
	advises := func() bool {
		return slices.ContainsFunc(r.problemLines(), func(line string) bool { return strings.HasPrefix(line, "sync: ") })
	}
	if !advises() {
		t.Errorf("healthy: got %q, want advice", r.problemLines())
	}
	r.Health = health.Combine([]health.Fault{{Kind: health.DiskFull}})
	if advises() {
		t.Errorf("with a fault: got %q, want no advice", r.problemLines())
	}
}

func TestThrottlesOfRetriesAreExplained(t *testing.T) {
	for kind, want := range map[health.Kind]int{health.Stalled: 2, health.DiskFull: 2, health.Down: 1} {
		r := Report{Health: health.Combine([]health.Fault{{Kind: kind, Brokers: []int32{1}}})}
		if got := r.faultLines(); len(got) != want || got[0] != r.Health.Text || strings.Contains(got[want-1], "retry") != (want == 2) {
			t.Errorf("%s: got %q, want the verdict and %d lines on retries", kind, got, want-1)
		}
	}
}
