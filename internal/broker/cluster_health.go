//go:build !nocluster

package broker

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/health"
	"kaasd/internal/kafka"
)

const (
	// idleOutage is how long all requests to the bucket must fail on a broker that has nothing to commit. It
	// outlasts the pause between two heartbeats, in which one failed request stays the last one.
	idleOutage = registry.HeartbeatInterval + 3*time.Second
	// silentBucket tells an outage from a request that is merely on its way.
	silentBucket = 2 * time.Second
)

var _ clusterHealth = (*clusterBackend)(nil)

func (c *clusterBackend) faults() []health.Fault {
	stalled, forEtcd := c.store.StalledFor()
	failing := c.requests.FailingFor()
	var cause health.Cause
	switch {
	case stalled > 0 && forEtcd:
		cause = health.Etcd
	case stalled > 0 && failing < silentBucket:
		cause = health.Uploads
	case stalled > 0 || failing >= idleOutage:
		cause = health.Bucket
		stalled = max(stalled, failing)
	default:
		return c.member.Faults()
	}
	self := []int32{int32(c.b.cfg.NodeID)}
	return append(c.member.Faults(), health.Fault{Kind: health.Stalled, Cause: cause, Brokers: self, Seconds: int64(stalled.Seconds())})
}

func (c *clusterBackend) putRate() float64 { return c.requests.PutRate() }

// lackingCredentials leaves out the brokers that are stopping, because they get no new clients.
func (c *clusterBackend) lackingCredentials(ctx context.Context) []kafka.BrokerID {
	others := slices.DeleteFunc(slices.Clone(c.member.State().Brokers), func(b *registry.Broker) bool {
		return b.ID == c.b.cfg.NodeID || b.Leaving
	})
	return c.checks.Lacking(ctx, credentialsSubject, others)
}
