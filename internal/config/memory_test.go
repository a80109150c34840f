package config

import (
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestDetectMemoryLimit(t *testing.T) {
	unknown := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	ram := memlimit.Limit(8 << 30)
	for _, tt := range []struct {
		name           string
		cgroup, system memlimit.Provider
		want           int64
	}{
		{"cgroup limit", memlimit.Limit(512 << 20), ram, 512 << 20},
		{"no cgroup limit", unknown, ram, 2 << 30},
		{"cgroup limit above RAM", memlimit.Limit(1 << 50), ram, 2 << 30},
		{"RAM unknown", memlimit.Limit(512 << 20), unknown, 512 << 20},
		{"both unknown", unknown, unknown, 0},
	} {
		if got := detectMemoryLimit(tt.cgroup, tt.system); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
}
