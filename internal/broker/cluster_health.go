//go:build !nocluster

package broker

import (
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/health"
)

const (
	// idleOutage is how long all requests to the bucket must fail on a broker that has nothing to commit. It
	// outlasts the pause between two heartbeats, in which one failed request stays the last one.
	idleOutage = registry.HeartbeatInterval + 3*time.Second
	// silentBucket tells an outage from a request that is merely on its way.
	silentBucket = 2 * time.Second
)

func (c *clusterBackend) health() admin.Health {
	return admin.Health{Verdict: health.Combine(c.faults()), PutsPerSecond: c.requests.PutRate()}
}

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
