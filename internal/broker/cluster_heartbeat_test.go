//go:build !nocluster

package broker_test

import (
	"errors"
	"slices"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cluster/heartbeat"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage/kv/kvtest"
)

func TestBrokerStopsWhenAnotherClusterTakesTheBucket(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	b := c.Broker(1)
	must(t, registry.Publish(t.Context(), kvtest.NewMemory(), c.Bucket, registry.NewIdentity(b.Member().ID(), 1)))
	eventually(t, "the broker leaves", func() bool { return c.State().Broker(1) == nil })
	if err := b.TryStop(); !errors.Is(err, heartbeat.ErrBucketTaken) {
		t.Errorf("got %v, want ErrBucketTaken", err)
	}
}

func TestBrokerRejectsStoresOfDifferentMoments(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	snapshot, copied := c.KV.Snapshot(), c.Bucket.Copy()
	_, err := c.Try(2, func(cfg *broker.Config) { cfg.Cluster.Bucket = copied })
	if !errors.Is(err, heartbeat.ErrBucketBehind) {
		t.Errorf("start on a copy of the bucket: got %v, want ErrBucketBehind", err)
	}

	b := c.Start(2)
	c.Stop(1)
	c.KV.Restore(snapshot, 1e9)
	eventually(t, "the broker stops serving", func() bool { return !b.Member().Serving() })
	if err := b.TryStop(); !errors.Is(err, heartbeat.ErrEtcdBehind) {
		t.Errorf("running broker: got %v, want ErrEtcdBehind", err)
	}
	objects := c.Bucket.Names("")
	if _, err := c.Try(3); !errors.Is(err, heartbeat.ErrEtcdBehind) {
		t.Errorf("start on a restored etcd: got %v, want ErrEtcdBehind", err)
	}
	if got := c.Bucket.Names(""); !slices.Equal(got, objects) {
		t.Errorf("got the objects %q, want %q", got, objects)
	}
}
