package member

import (
	"context"
	"slices"

	"go.uber.org/zap"

	"kaasd/internal/cluster/registry"
)

// delayJoin waits for Options.JoinDelay, so that load balancers find the broker's listeners before
// clients are sent to them. It waits only while another broker can lead the partitions.
func (m *Member) delayJoin(ctx context.Context) {
	if m.opts.JoinDelay == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.opts.JoinDelay)
	defer cancel()
	// The view has no brokers until it is loaded.
	if m.awaitRevision(ctx, 1) != nil || m.isAlone(m.State()) {
		return
	}
	m.log.Info("waiting for cluster.join.delay before joining the cluster", zap.Stringer("delay", m.opts.JoinDelay))
	_ = m.await(ctx, m.isAlone)
}

// isAlone reports whether no other broker accepts logs. A registration with this broker's ID is that of
// a killed predecessor.
func (m *Member) isAlone(state *registry.State) bool {
	return !slices.ContainsFunc(state.Brokers, func(b *registry.Broker) bool { return b.ID != m.opts.Self && !b.Leaving })
}
