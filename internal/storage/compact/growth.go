package compact

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"
)

// growthBudget bounds the bytes that recompression has added to the batches of all threads.
//
// A batch that needs more than the budget takes all of it, and so is cleaned alone. Failing it would
// stop the compaction of its log. Skipping it would bring deleted keys back once their tombstones expire.
type growthBudget struct {
	size   int64
	free   *semaphore.Weighted
	memory prometheus.Gauge
}

func newGrowthBudget(size int64, memory prometheus.Gauge) *growthBudget {
	size = max(size, 1)
	return &growthBudget{size: size, free: semaphore.NewWeighted(size), memory: memory}
}

// reserve waits for n bytes, in order of arrival. The caller must hold none.
func (g *growthBudget) reserve(ctx context.Context, n int64) error {
	if err := g.free.Acquire(ctx, min(n, g.size)); err != nil {
		return err
	}
	g.memory.Add(float64(n))
	return nil
}

func (g *growthBudget) release(n int64) {
	g.memory.Sub(float64(n))
	g.free.Release(min(n, g.size))
}
