//go:build !nocluster

package broker_test

import (
	"errors"
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/kv/kvtest"
)

func TestBrokerStopsWhenAnotherClusterTakesTheBucket(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	b := c.Broker(1)
	eventually(t, "the controller writes a heartbeat", func() bool {
		heartbeat, err := registry.ReadHeartbeat(t.Context(), c.Bucket)
		return err == nil && heartbeat != ""
	})
	must(t, registry.Publish(t.Context(), kvtest.NewMemory(), c.Bucket, registry.NewIdentity(b.Member().ID(), 1)))
	eventually(t, "the broker leaves", func() bool { return c.State().Broker(1) == nil })
	if err := b.TryStop(); !errors.Is(err, registry.ErrBucketTaken) {
		t.Errorf("got %v, want ErrBucketTaken", err)
	}
}
