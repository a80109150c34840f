//go:build !nocluster

package broker

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/kv"
)

// raiseVersion runs on the controller. It raises the version of the cluster as soon as every live broker
// can read it, and copies the identity to the bucket.
func (c *clusterBackend) raiseVersion(ctx context.Context, fence kv.Cond) {
	_ = registry.SaveIdentity(ctx, c.kv, c.bucket) // for what a registration has changed; it is repeated below
	for ; ctx.Err() == nil; ctxtime.Sleep(ctx, time.Second) {
		if registry.Outdated(c.member.State().Brokers) != nil {
			continue
		}
		from, isCurrent, err := registry.Raise(ctx, c.kv, fence)
		if isCurrent && from < registry.MaxVersion {
			c.b.log.Warn("raised the format of the cluster; there is no way back to an older release",
				zap.Int("from", from), zap.Int("to", registry.MaxVersion))
		}
		if err == nil && isCurrent && registry.SaveIdentity(ctx, c.kv, c.bucket) == nil {
			return
		}
	}
}

// CheckExpiring implements quotaPeers. The version never falls, so it still holds at the commit.
func (c *clusterBackend) CheckExpiring(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	id, err := registry.ReadIdentity(ctx, c.kv)
	if err != nil {
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	if id.Version >= registry.ExpiringQuotaVersion {
		return nil
	}
	remedy := "the controller is about to raise its format, so try again"
	if b := registry.Outdated(c.member.State().Brokers); b != nil {
		remedy = fmt.Sprintf("upgrade broker %d, which runs kaasd %s", b.ID, b.Release)
	}
	return kafka.Errorf(kafka.UnsupportedVersion, "the cluster cannot store a quota that expires until all brokers are upgraded (%s)", remedy)
}
