//go:build !nocluster

package broker

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/registry"
)

// monitorBucket stops the broker if another cluster takes over the bucket. On the
// controller it also writes the heartbeat, which keeps a recovery from doing so.
func (c *clusterBackend) monitorBucket(ctx context.Context) error {
	select {
	case <-c.member.Joined():
	case <-ctx.Done():
	}
	for tick, failing := time.Tick(registry.HeartbeatInterval), false; ctx.Err() == nil; {
		err := c.bucket.Verify(ctx)
		if errors.Is(err, registry.ErrBucketTaken) {
			return err
		}
		if err == nil && c.member.Serving() && c.member.Controller().Leader == c.member.Self() {
			err = registry.WriteHeartbeat(ctx, c.bucket)
		}
		if err != nil && !failing && ctx.Err() == nil {
			c.b.log.Warn("periodic check of the bucket failed", zap.Error(err))
		}
		failing = err != nil
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}
	return nil
}
