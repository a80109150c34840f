//go:build !nocluster

package broker_test

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/vfs"
)

func TestBrokerWithAFailedDiskExits(t *testing.T) {
	t.Parallel()
	c, disk := brokertest.StartCluster(t, 1), vfs.NewCrash("/cache")
	b, err := c.Try(2, func(cfg *broker.Config) { cfg.DataDir, cfg.Storage.FS, cfg.Cluster.Lease = "/cache", disk, time.Hour })
	must(t, err)
	c.AwaitBalance()
	l := startLoad(t, c)
	disk.Fail(func(string) error { return syscall.EIO })
	l.awaitProgress()
	l.stop()
	eventually(t, "the broker has given up its lease", func() bool { return c.State().Broker(2) == nil })
	if err := b.TryStop(); !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), "data.dir /cache") {
		t.Errorf("got %v, want an I/O error that names data.dir", err)
	}
	c.Stop(2)
	c.AwaitBalance()
	l.verify(c)
}

func TestBrokerWithOutdatedMetadataLeavesAndReturns(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	b, err := c.Try(2, func(cfg *broker.Config) { cfg.Cluster.Lease = time.Second })
	must(t, err)
	c.AwaitBalance()
	l := startLoad(t, c)
	c.Links(2).Bucket.SetHook(func(call objecttest.Call) (f fault.Fault) {
		if strings.HasPrefix(call.Name, "meta/") {
			f.Outcome = fault.Fail
		}
		return f
	})
	writer, err := metadata.OpenShared(t.Context(), c.KV, c.Bucket, metadata.Options{}, zap.NewNop(), nil)
	must(t, err)
	_, err = writer.Commit(t.Context(), metadata.BrokerConfigsSet{Broker: "9", Configs: map[string]string{"too.large.for.etcd": strings.Repeat("x", 600<<10)}})
	must(t, err)

	eventually(t, "the broker is unregistered and not ready", func() bool { return c.State().Broker(2) == nil && !isReady(t, b) })
	l.awaitProgress()
	if isReady(t, b) {
		t.Error("the broker serves again with outdated metadata")
	}
	c.Links(2).Bucket.SetFault(fault.Fault{})
	eventually(t, "the broker is ready again", func() bool { return isReady(t, b) })
	c.AwaitBalance()
	l.awaitProgress()
	l.stop()
	l.verify(c)
}
