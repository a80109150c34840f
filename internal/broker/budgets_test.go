package broker

import (
	"testing"
)

func TestExplicitRequestMemoryOverridesBudget(t *testing.T) {
	c := Config{MemoryLimit: 32 << 20}
	if got := c.Budgets().Requests; got > 4<<20 {
		t.Errorf("derived request budget = %d, want at most 4 MiB", got)
	}
	c.Network.RequestMemory = 64 << 20
	if got := c.Budgets().Requests; got != 64<<20 {
		t.Errorf("explicit request budget = %d, want 64 MiB", got)
	}
}
