//go:build !nocluster

package provision

import (
	"io"
	"net/http"
	"regexp"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kv/kvtest"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/remote/wal"
)

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func reportsDamagedLogs(t *testing.T, b *brokertest.Broker) bool {
	resp, err := http.Get("http://" + b.HTTP + "/metrics")
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return regexp.MustCompile(`(?m)^kaasd_cluster_damaged_logs [1-9]`).Match(body)
}

func TestRecoverAfterUnreadableWALDirectory(t *testing.T) {
	t.Parallel()
	fsys, _ := stoppedDir(t)
	c := brokertest.StartCluster(t, 0, func(c *broker.Config) { c.Quota.Model, c.Cluster.CheckpointInterval = "kafka", time.Hour })
	o := Options{KV: c.KV, Bucket: c.Bucket, Shards: shards}
	must(t, importDir(t, fsys, o))
	connect(t, c.Start(1).Plain).write("unused", "kept")
	c.Stop(1) // checkpoints
	connect(t, c.Start(1).Plain).write("unused", "lost")
	c.Kill(1)
	for _, name := range c.Bucket.Names(wal.ObjectPrefix) {
		c.Bucket.Corrupt(name, 20)
	}

	successor, err := c.Try(2, func(c *broker.Config) {
		c.Cluster.Lease, c.Cluster.CheckpointInterval = 3*time.Second, 100*time.Millisecond
	})
	must(t, err)
	eventually(t, "the damage is reported", func() bool { return reportsDamagedLogs(t, successor) })
	live := connect(t, successor.Plain)
	equal(t, "leader", live.partition("unused").Leader, -1)
	_, err = live.admin.CreateTopic(t.Context(), 1, 1, nil, "later")
	must(t, err)
	live.write("later", "kept")
	eventually(t, "the metadata is copied", func() bool {
		image, _, err := metadata.ReadImageCopy(t.Context(), c.Bucket)
		must(t, err)
		_, copied := image.Topic("later")
		return copied
	})
	c.Stop(2)

	o.KV = kvtest.NewMemory()
	must(t, recoverCluster(t, o))
	recovered := startCluster(t, o)
	equal(t, "records of the failed broker", recovered.committed("unused"), []string{"0:kept"})
	equal(t, "records of its successor", recovered.committed("later"), []string{"0:kept"})
	equal(t, "offset", recovered.offset("billing"), 1)
}
