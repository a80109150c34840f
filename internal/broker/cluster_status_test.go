//go:build !nocluster

package broker

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/admin"
	"kaasd/internal/cluster"
	"kaasd/internal/cluster/registry"
)

func TestOwnershipStates(t *testing.T) {
	const none = cluster.NoBroker
	state := &registry.State{Brokers: []*registry.Broker{{ID: 0, Incarnation: "live"}}}
	zero, two := new(int32(0)), new(int32(2))
	for owner, want := range map[*registry.Owner]admin.Log{
		nil: {State: admin.LogOffline},
		{Incarnation: "dead", Loaded: true, Target: 2, Pin: 2}:                 {State: admin.LogOffline, PinnedTo: two},
		{Incarnation: "live", Target: none, Pin: none}:                         {State: admin.LogLoading, Owner: zero},
		{Incarnation: "live", Loaded: true, Target: 2, Pin: none}:              {State: admin.LogMoving, Owner: zero, MovingTo: two},
		{Incarnation: "live", Loaded: true, Target: none, Pin: none, Epoch: 7}: {State: admin.LogOnline, Owner: zero, Epoch: 7},
	} {
		if diff := cmp.Diff(want, ownership(state, owner)); diff != "" {
			t.Errorf("%+v (-want +got):\n%s", owner, diff)
		}
	}
}
