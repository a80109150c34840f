package remote

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/test/soak"
)

func (n *node) checkpointAge() time.Duration { return n.session.Load().scheduler.latest().age }

// untilCheckpoint returns the whole seconds until a log is checkpointed. The reported age
// must stay near a minute.
func (n *node) untilCheckpoint(l storage.Log) time.Duration {
	start, limit := time.Now(), n.o.BaseCheckpointInterval()+time.Second
	for time.Sleep(time.Second / 2); l.(*Log).tailBytes() > 0; time.Sleep(time.Second) {
		if age := n.checkpointAge(); age > limit || time.Since(start) > time.Hour {
			n.c.Fatalf("after %v: got a checkpoint age of %v, want at most %v", time.Since(start), age, limit)
		}
	}
	return time.Since(start).Truncate(time.Second)
}

// unshifted gives the first tail of an empty log its full limits. Otherwise only one log of a node has them.
func unshifted(l storage.Log) storage.Log {
	l.(*Log).spread.settled = true
	return l
}

func (n *node) failCheckpoints() {
	n.bucket.SetHook(func(call objecttest.Call) (f fault.Fault) {
		if strings.HasPrefix(call.Name, "log/") {
			f.Outcome = fault.Fail
		}
		return f
	})
}

func TestWaitForCheckpoint(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(*cluster)
		bytes   int
		want    time.Duration
	}{
		"small":           {func(*cluster) {}, lazyBytes - 1000, 10 * time.Minute},
		"large":           {func(*cluster) {}, lazyBytes, time.Minute},
		"interval set":    {func(c *cluster) { c.options.CheckpointInterval = time.Minute }, 1, time.Minute},
		"long interval":   {func(c *cluster) { c.options.CheckpointInterval = 11 * time.Minute }, 1, 11 * time.Minute},
		"retention.ms":    {func(c *cluster) { c.config.RetentionAge = 3 * time.Minute }, 1, 3 * time.Minute},
		"segment.ms":      {func(c *cluster) { c.config.SegmentAge = 5 * time.Second }, 1, 5 * time.Second},
		"retention.bytes": {func(c *cluster) { c.config.RetentionBytes = 1 << 20 }, 1 << 20, 0},
		"compaction lag": {func(c *cluster) {
			c.config.Compact, c.config.Compaction.MaxLag = true, 2*time.Minute
		}, 1, 2 * time.Minute},
		"small cache": {func(c *cluster) { c.options.CacheBytes = 1 << 20 }, 200 << 10, 0},
		"small index": {func(c *cluster) { c.options.Budgets.WAL = 4 * entryBytes }, 1, 0},
	} {
		simulate(t, func(c *cluster) {
			tt.prepare(c)
			n := c.start()
			l := n.own(0)
			c.commit(l, strings.Repeat("x", tt.bytes))
			equal(c, name, n.untilCheckpoint(l), tt.want)
		})
	}
}

func TestSmallTailStaysNearTheHead(t *testing.T) {
	for _, tt := range []struct{ perObject, want time.Duration }{
		{50 * time.Millisecond, 2 * time.Minute},
		{10 * time.Millisecond, time.Minute}, // never sooner than with the interval set
	} {
		simulate(t, func(c *cluster) {
			c.options.WALInterval = tt.perObject
			n := c.start()
			small, busy := unshifted(n.own(0)), n.own(1)
			c.commit(small, "a")
			got := elapsed(func() {
				for range lazyObjects {
					c.commit(busy, "b")
				}
			})
			equal(c, "checkpointed earlier", c.root(0).Manifest != "", false)
			equal(c, "wait", got+n.untilCheckpoint(small), tt.want)
		})
	}
}

func TestCheckpointAgeCountsFromTheEndOfTheWait(t *testing.T) {
	soak.RacedInSoak(t)
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		n.failCheckpoints()
		c.commit(l, "a")
		ageAfter := func(d time.Duration) time.Duration {
			time.Sleep(d)
			return n.checkpointAge().Round(time.Second)
		}
		equal(c, "age at first", ageAfter(30*time.Second), 30*time.Second)
		equal(c, "age during the wait", ageAfter(9*time.Minute), time.Minute)
		equal(c, "age five minutes after it", ageAfter(5*time.Minute+30*time.Second), 6*time.Minute)
		n.bucket.SetHook(nil)
		equal(c, "age after a checkpoint", ageAfter(2*time.Second), 0)

		n.failCheckpoints()
		c.commit(l, "b")
		time.Sleep(3 * time.Minute)
		c.commit(l, strings.Repeat("c", lazyBytes))
		equal(c, "age five minutes after the tail has grown", ageAfter(5*time.Minute), 6*time.Minute)
	})
}

func TestFailedCheckpointEndsTheWait(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		c.commit(l, "a")
		n.failCheckpoints()
		equal(c, "released", n.Release(c.Context(), partition(0)) == nil, false)
		n.bucket.SetHook(nil)
		equal(c, "wait", n.untilCheckpoint(l), time.Minute)
	})
}

func TestInheritedTailDoesNotWait(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, l := c.failOver("a")
		n.session.Load().takeovers.Add(1) // as if another log took that long to load
		equal(c, "wait", n.untilCheckpoint(l), time.Minute)
	})
}

func TestWaitingTailKeepsItsWAL(t *testing.T) {
	for _, crash := range []bool{true, false} {
		simulate(t, func(c *cluster) {
			c.options.GCDelay = 0
			n := c.start()
			small, other := unshifted(n.own(0)), n.own(1)
			c.commit(other, "x")
			c.commit(small, "a")
			c.must(other.(*Log).checkpoint(c.Context()))
			time.Sleep(9 * time.Minute)
			equal(c, "objects", n.walObjects(), 1)
			if !crash {
				c.must(n.Release(c.Context(), partition(0)))
				equal(c, "sources after a handover", len(c.root(0).Sources), 0)
			}
			n.kill()
			equal(c, "values", c.values(c.start().own(0)), "a")
		})
	}
}

func TestCheckpointAgeOfATailThatNeverWaited(t *testing.T) {
	soak.RacedInSoak(t)
	commit := func(c *cluster, bytes int) *node {
		n := c.start()
		l := n.own(0)
		n.failCheckpoints()
		c.commit(l, strings.Repeat("x", bytes))
		return n
	}
	for name, start := range map[string]func(*cluster) *node{
		"large": func(c *cluster) *node { return commit(c, lazyBytes) },
		"interval set": func(c *cluster) *node {
			c.options.CheckpointInterval = time.Minute
			return commit(c, 1)
		},
		"inherited": func(c *cluster) *node {
			n, _ := c.failOver("a")
			n.failCheckpoints()
			return n
		},
	} {
		simulate(t, func(c *cluster) {
			n := start(c)
			time.Sleep(6 * time.Minute)
			equal(c, name, n.checkpointAge().Round(time.Minute), 6*time.Minute)
		})
	}
}
