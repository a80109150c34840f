//go:build !nocluster

package broker

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/registry"
)

var ping = peer.Method[struct{}, struct{}]{Name: "member/ping"}

func servePing(context.Context, struct{}) (struct{}, error) { return struct{}{}, nil }

// checkAddresses reports wrong addresses of the other brokers, once per lease. Produce and
// Fetch need no calls between brokers, so a wrong cluster.advertise would otherwise go
// unnoticed until the first transaction.
func (c *clusterBackend) checkAddresses(ctx context.Context) error {
	ticker := time.NewTicker(c.b.cfg.Cluster.Lease)
	defer ticker.Stop()
	var compared []*registry.Broker
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		state := c.member.State()
		self := state.Broker(c.member.Self())
		if self == nil || !c.member.Serving() {
			continue
		}
		var pings sync.WaitGroup
		for _, other := range state.Brokers {
			if other == self || other.Leaving {
				continue
			}
			if !slices.ContainsFunc(compared, func(b *registry.Broker) bool { return b.Modified == other.Modified }) {
				warnAboutListeners(c.b.log, self, other)
			}
			pings.Go(func() { _, _ = ping.Call(ctx, c.peers, other.ID, struct{}{}) }) // peer logs and counts a failure
		}
		pings.Wait()
		compared = state.Brokers
	}
}

// warnAboutListeners logs the listeners of self whose clients cannot reach other. They do
// not stop startup, because listeners differ during a rolling change.
func warnAboutListeners(log *zap.Logger, self, other *registry.Broker) {
	for _, l := range self.Listeners {
		fields := []zap.Field{zap.Int32("broker", int32(other.ID)), zap.String("listener", l.Listener)}
		i := slices.IndexFunc(other.Listeners, func(e cluster.Endpoint) bool { return e.Listener == l.Listener })
		switch {
		case i < 0:
			log.Warn("another broker lacks this listener, so its partitions are unreachable (use the same listener names on all brokers)", fields...)
		case other.Listeners[i] == l:
			log.Warn("another broker advertises the same address to clients (give each broker its own advertised.listeners)", fields...)
		}
	}
}
