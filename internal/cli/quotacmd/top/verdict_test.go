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
