package group

import (
	"context"
	"fmt"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// fill commits 100,000 offsets: 1,000 groups with 100 partitions in 4 topics. It uses
// one commit per offset if single is set, and otherwise one per group.
func fill(b *testing.B, c *Coordinator, single bool) {
	b.Helper()
	ctx, now := context.Background(), time.Now()
	for g := range 1000 {
		topics := make([]Topic, 4)
		for t := range topics {
			topics[t] = Topic{ID: kafka.TopicID{byte(t), 1}, Name: fmt.Sprint("a-topic-of-some-length-", t)}
			for p := range int32(25) {
				topics[t].Partitions = append(topics[t].Partitions, Partition{Partition: p, Offset: int64(g), LeaderEpoch: 3, At: now.UnixMilli(), Expires: -1})
			}
		}
		commits := [][]Topic{topics}
		if single {
			commits = nil
			for _, t := range topics {
				for _, p := range t.Partitions {
					commits = append(commits, []Topic{{ID: t.ID, Name: t.Name, Partitions: []Partition{p}}})
				}
			}
		}
		for _, topics := range commits {
			if err := c.Commit(ctx, now, fmt.Sprint("a-group-of-some-length-", g), &CommitRequest{Generation: -1, Topics: topics}); err != nil {
				b.Fatal(err)
			}
		}
	}
}

func openOnDisk(b *testing.B, dir string) (*Coordinator, func()) {
	b.Helper()
	c, stop, err := openDir(vfs.OS(), dir, LogConfig(storage.FlushInterval), DefaultOptions())
	if err != nil {
		b.Fatal(err)
	}
	return c, stop
}

// BenchmarkOpen replays 100,000 offsets from a log with few records and from one with
// many.
func BenchmarkOpen(b *testing.B) {
	for name, single := range map[string]bool{"short": false, "long": true} {
		b.Run(name, func(b *testing.B) {
			dir := b.TempDir()
			c, stop := openOnDisk(b, dir)
			fill(b, c, single)
			size := float64(c.shard.Load().log.Size())
			stop()
			for b.Loop() {
				c, stop := openOnDisk(b, dir)
				b.StopTimer()
				if c.Count("") != 1000 {
					b.Fatal(c.Count(""))
				}
				stop()
				b.StartTimer()
			}
			b.ReportMetric(size/(1<<20), "MiB")
		})
	}
}

// BenchmarkCommit commits one partition with log.flush=interval.
func BenchmarkCommit(b *testing.B) {
	c, stop := openOnDisk(b, b.TempDir())
	defer stop()
	ctx := context.Background()
	r := &CommitRequest{Generation: -1, Topics: offset(1, 0, 7)}
	b.ReportAllocs()
	for b.Loop() {
		if err := c.Commit(ctx, time.Now(), "group", r); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkSnapshot takes a snapshot of 100,000 offsets.
func BenchmarkSnapshot(b *testing.B) {
	c, stop := openOnDisk(b, b.TempDir())
	defer stop()
	fill(b, c, false)
	for b.Loop() {
		if err := c.shard.Load().snapshot(context.Background()); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(c.shard.Load().log.Size())/(1<<20), "MiB")
}
