package compare

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/cli/client"
)

const (
	// window is the number of records or keys that the comparison of a partition remembers.
	window         = 1 << 20
	parallelTopics = 8
)

// compareTopics returns the result of topic for each name. Topics overlap while their records fit
// into one window together, so a large one is compared alone.
func (c *Comparison) compareTopics(ctx context.Context, topics []client.Topic) map[string][]client.Partition {
	sourceSizes := c.countOffsets(ctx, c.Source, topics)
	targetSizes := c.countOffsets(ctx, c.Target, topics)
	for _, size := range sourceSizes {
		c.total += size
	}
	var mu sync.Mutex // guards compared, c.done, c.read and the calls of c.Progress
	compared := map[string][]client.Partition{}
	findings := make([][]Finding, len(topics))
	memory := semaphore.NewWeighted(window)
	var running sync.WaitGroup
	for i, t := range topics {
		weight := min(max(sourceSizes[i], targetSizes[i], window/parallelTopics), window)
		_ = memory.Acquire(context.WithoutCancel(ctx), weight) // if ctx ends, each topic still reports that
		running.Go(func() {
			defer memory.Release(weight)
			part := Comparison{Source: c.Source, Target: c.Target, Skip: c.Skip, groups: c.groups}
			var counted int64 // the topic's part of c.done
			part.Progress = func(subject string, done, _ int64) {
				mu.Lock()
				defer mu.Unlock()
				c.done += done - counted
				counted = done
				c.Progress(subject, c.done, c.total)
			}
			part.Progress(t.Name, 0, 0)
			partitions := part.topic(ctx, t.Name)
			findings[i] = part.findings
			part.Progress(t.Name, sourceSizes[i], 0) // also if the topic was not read

			mu.Lock()
			defer mu.Unlock()
			compared[t.Name] = partitions
			c.read += part.read
		})
	}
	running.Wait()
	c.findings = append(c.findings, slices.Concat(findings...)...)
	return compared
}

// countOffsets returns the number of offsets that each topic has in a cluster.
func (c *Comparison) countOffsets(ctx context.Context, cluster *client.Cluster, topics []client.Topic) (sizes []int64) {
	read := func(ctx context.Context, t client.Topic) ([]client.Partition, error) {
		return cluster.SelectPartitions(ctx, t.Name, nil)
	}
	for t, r := range client.ReadEach(ctx, topics, read) {
		c.Progress(t.Name, 0, 0)
		var size int64
		for _, p := range r.Value { // topic reports a failure
			size += p.End - p.Start
		}
		sizes = append(sizes, size)
	}
	return sizes
}

// checkUnchanged reports the topics and records that the source has gained since compareTopics.
func (c *Comparison) checkUnchanged(ctx context.Context, compared map[string][]client.Partition) {
	topics, err := c.Source.Topics(ctx)
	c.failed("topics", err)
	read := func(ctx context.Context, t client.Topic) ([]client.Partition, error) {
		if compared[t.Name] == nil {
			return nil, nil
		}
		return c.Source.SelectPartitions(ctx, t.Name, nil)
	}
	sameEnd := func(x, y client.Partition) bool { return x.End == y.End }
	for t, after := range client.ReadEach(ctx, topics, read) {
		before, known := compared[t.Name]
		if !known && !c.Exclude(t.Name) {
			c.add(Unchecked, "topic "+t.Name, "was created on the source during the comparison")
		}
		if !c.failed("topic "+t.Name, after.Err) && !slices.EqualFunc(before, after.Value, sameEnd) {
			c.add(Unchecked, "topic "+t.Name, "the source received records during the comparison")
		}
	}
}
