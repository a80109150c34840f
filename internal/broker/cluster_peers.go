//go:build !nocluster

package broker

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// ping returns a broker's authorization settings.
var ping = peer.Method[struct{}, Access]{Name: "member/ping"}

func (c *clusterBackend) servePing(context.Context, struct{}) (Access, error) {
	return c.b.cfg.Access, nil
}

// checkPeers reports wrong settings of the other brokers, once per lease. Produce and
// Fetch need no calls between brokers, so a wrong cluster.advertise would otherwise go
// unnoticed until the first transaction.
func (c *clusterBackend) checkPeers(ctx context.Context) error {
	ticker := time.NewTicker(c.b.cfg.Cluster.Lease)
	defer ticker.Stop()
	var warnings limit.LogLimiter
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
			pings.Go(func() { c.checkAccess(ctx, other.ID, &warnings) })
		}
		pings.Wait()
		compared = state.Brokers
	}
}

// checkAccess warns if another broker authorizes requests differently. Such a broker may
// join, because the settings differ during a rolling change.
func (c *clusterBackend) checkAccess(ctx context.Context, id kafka.BrokerID, warnings *limit.LogLimiter) {
	other, err := ping.Call(ctx, c.peers, id, struct{}{}) // peer logs and counts a failure
	own := c.b.cfg.Access
	var setting string
	switch {
	case err != nil || !own.Enabled && !other.Enabled:
		return
	case own.Enabled != other.Enabled:
		setting = "authorizer.class.name"
	case own.AllowEveryoneIfNoACL != other.AllowEveryoneIfNoACL:
		setting = "allow.everyone.if.no.acl.found"
	case !slices.Equal(slices.Sorted(slices.Values(own.SuperUsers)), slices.Sorted(slices.Values(other.SuperUsers))):
		setting = "super.users"
	default:
		return
	}
	if _, ok := warnings.Allow(setting, strconv.Itoa(int(id)), time.Now()); ok {
		c.b.log.Warn("another broker authorizes requests differently (use the same value on all brokers)", zap.Int32("broker", int32(id)), zap.String("setting", setting))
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
