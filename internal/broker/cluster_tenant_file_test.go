//go:build !nocluster

package broker

import (
	"testing"

	"kaasd/internal/cluster"
)

func TestTenantFileWaitsForMovingCoordinators(t *testing.T) {
	led, unowned := cluster.Assignment{Leader: 1}, cluster.Assignment{Leader: cluster.NoBroker}
	for name, tt := range map[string]struct {
		before, after cluster.Assignment
		wantError     bool
	}{
		"settled":            {led, led, false},
		"without a leader":   {unowned, unowned, true},
		"released meanwhile": {led, unowned, true},
		"moved and returned": {led, cluster.Assignment{Leader: 1, LeaderEpoch: 2}, true},
	} {
		current := tt.before
		err := whileSettled(func() []cluster.Assignment { return []cluster.Assignment{led, current} }, func() error {
			current = tt.after
			return nil
		})
		if (err != nil) != tt.wantError {
			t.Errorf("%s: got %v, want an error: %t", name, err, tt.wantError)
		}
	}
}
