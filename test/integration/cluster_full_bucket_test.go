//go:build !nocluster

package integration

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/remote/archive"
)

// quotaBucket rejects uploads while its objects exceed a quota, and allows everything else.
type quotaBucket struct {
	object.Bucket
	quota *atomic.Int64
}

func (b quotaBucket) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	var used int64
	for info, err := range b.List(ctx, "") {
		if err != nil {
			return err
		}
		used += info.Size
	}
	if used > b.quota.Load() {
		return fmt.Errorf("put %s: %w", name, object.ErrFull)
	}
	return b.Bucket.Put(ctx, name, content, size)
}

// The test follows "A full bucket" in docs/cluster-operations.md.
func TestFullBucketIsFreed(t *testing.T) {
	t.Parallel()
	const topicBytes = 500_000
	for name, makeRoom := range map[string]func(*rawClient, *atomic.Int64){
		"delete a topic":  func(p *rawClient, _ *atomic.Int64) { p.deleteTopic("spare") },
		"raise the quota": func(_ *rawClient, quota *atomic.Int64) { quota.Add(topicBytes) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var quota atomic.Int64
			quota.Store(100 * topicBytes)
			c := brokertest.StartCluster(t, 1, func(cfg *broker.Config) {
				cfg.Cluster.Bucket, cfg.Cluster.Shards = quotaBucket{cfg.Cluster.Bucket, &quota}, 1
				cfg.Cluster.CheckpointInterval, cfg.Cluster.GCDelay = time.Second, 100*time.Millisecond
				cfg.Storage.RetentionInterval = 100 * time.Millisecond
			})
			hasSegments := func(topic kafka.TopicID) bool {
				return slices.ContainsFunc(c.Bucket.Names(archive.TopicPrefix(topic)), func(name string) bool { return strings.HasSuffix(name, ".segment") })
			}
			p := dial(t, c.Broker(1).Plain)
			old, spare := p.newTopic("old"), p.newTopic("spare")
			p.mustProduce("old", batch(topicBytes))
			p.mustProduce("spare", batch(topicBytes))
			eventually(t, "both topics are checkpointed", func() bool { return scrape(t, c.Broker(1)).sum("kaasd_cluster_checkpoints_total") >= 2 })

			quota.Store(topicBytes * 3 / 2)
			c.Kill(1)
			b := c.Start(1)
			p = dial(t, b.Plain)
			eventually(t, "the records are readable", func() bool { return len(p.fetchOne(12, fetchRequest("old", 0)).Records.Bytes) >= topicBytes/2 })

			retention := []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}
			altered, err := kadm.NewClient(newClient(t, b.Plain)).AlterTopicConfigs(t.Context(), retention, "old")
			noErrors(t, err)
			noErrors(t, altered[0].Err)
			eventually(t, "retention fails", func() bool { return scrape(t, b).sum("kaasd_cluster_maintenance_errors_total") > 1 })
			expectEqual(t, "segments exist while their manifest names them", hasSegments(old), true)

			makeRoom(p, &quota)
			eventually(t, "retention frees the space", func() bool { return !hasSegments(old) })
			expectEqual(t, "the other topic has its segments", hasSegments(spare), name != "delete a topic")
			p.mustProduce("old", batch(100))
		})
	}
}
