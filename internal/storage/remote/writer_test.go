package remote

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/test/soak"
)

// once returns a hook that applies f to the first call.
func once[C any](f fault.Fault) func(C) fault.Fault {
	var done atomic.Bool
	return func(C) fault.Fault {
		if done.Swap(true) {
			return fault.Fault{}
		}
		return f
	}
}

func elapsed(f func()) time.Duration {
	start := time.Now()
	f()
	return time.Since(start)
}

func (n *node) hasCapacity() bool { return n.hasCapacityWithin(5 * time.Second) }

func (n *node) hasCapacityWithin(d time.Duration) bool {
	ctx, cancel := context.WithTimeout(n.c.Context(), d)
	defer cancel()
	return n.WaitForCapacity(ctx) == nil
}

func TestObjectsAreSealedByTimeAndSize(t *testing.T) {
	simulate(t, func(c *cluster) {
		l := c.start().own(0)
		equal(c, "latency when idle", elapsed(func() { c.commit(l, "a") }), time.Millisecond)
		equal(c, "latency after an upload", elapsed(func() { c.commit(l, "b") }), 25*time.Millisecond)
		large := strings.Repeat("c", wal.ObjectBytes)
		equal(c, "latency of a full object", elapsed(func() { c.commit(l, large) }), 0)
		equal(c, "values are intact", c.values(l) == "ab"+large, true)
	})
}

func TestCommitWaitsForEarlierObjects(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		first, second := n.own(0), n.own(1)
		n.bucket.SetHook(once[objecttest.Call](fault.Fault{Delay: time.Hour}))
		c.send(first, "a")
		time.Sleep(101 * time.Millisecond)
		c.send(second, "b")
		time.Sleep(100 * time.Millisecond)
		equal(c, "stored objects", n.walObjects(), 1)
		equal(c, "values", c.values(first)+c.values(second), "")
		equal(c, "stall", n.UploadStalledFor(), 200*time.Millisecond)

		equal(c, "time until the upload is repeated", elapsed(func() { c.must(second.Sync(c.Context())) }), 800*time.Millisecond)
		equal(c, "values", c.values(first)+c.values(second), "ab")
		equal(c, "stall", n.UploadStalledFor(), 0)
	})
}

func TestUnknownOutcomesAreResolved(t *testing.T) {
	for _, outcome := range []fault.Outcome{fault.Fail, fault.LoseReply, fault.ApplyLate} {
		simulate(t, func(c *cluster) {
			n := c.start()
			failNext := func() {
				n.kv.SetHook(once[kvtest.Call](fault.Fault{Outcome: outcome, Delay: 500 * time.Millisecond}))
			}
			failNext()
			n.register()
			l := n.own(0)
			failNext()
			c.commit(l, "a")
			failNext()
			c.must(l.(*Log).checkpoint(c.Context()))
			c.commit(l, "b")
			c.must(l.(*Log).checkpoint(c.Context()))
			c.commit(l, "c")
			time.Sleep(2 * time.Second) // late writes must not move the head or the root back
			equal(c, "fenced", n.notified.Load(), false)
			n.kill()
			equal(c, "values", c.values(c.start().own(0)), "abc")
		})
	}
}

func TestDuplicateWaitsForOriginal(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		n.bucket.SetFault(fault.Fault{Delay: 99 * time.Millisecond})
		b := record.NewBuilder(record.None).Producer(7, 0, 0).Add(0, nil, nil).Batch()
		_, err := l.Append(b, time.Now())
		c.must(err)
		retry, err := l.Append(b, time.Now())
		c.must(err)
		equal(c, "duplicate", retry.Duplicate, true)
		equal(c, "wait", elapsed(func() { c.must(l.Wait(c.Context(), retry.NextOffset)) }), 100*time.Millisecond)
	})
}

func TestBackpressure(t *testing.T) {
	tests := map[string]struct {
		failing       string // prefix of the objects
		memory, cache int64
		batches, size int
	}{
		"buffers": {"wal/", 2 << 20, 1 << 30, 11, 100 << 10},
		"spool":   {"log/", 1 << 30, 2 << 20, 8, 100 << 10},
		"index":   {"log/", 128 << 10, 1 << 30, 700, 1},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.options.Budgets.WAL, c.options.CacheBytes = tt.memory, tt.cache
				n := c.start()
				l := n.own(0)
				n.bucket.SetHook(func(call objecttest.Call) (f fault.Fault) {
					if strings.HasPrefix(call.Name, tt.failing) {
						f.Outcome = fault.Fail
					}
					return f
				})
				for range tt.batches {
					c.send(l, strings.Repeat("x", tt.size))
				}
				time.Sleep(time.Second)
				equal(c, "capacity during the outage", n.hasCapacityWithin(minStall-2*time.Second), false)
				n.bucket.SetHook(nil)
				equal(c, "capacity afterwards", n.hasCapacity(), true)
				equal(c, "bytes", len(c.values(l)), tt.batches*tt.size)
				time.Sleep(time.Second)
				v := n.session.Load().scheduler.latest()
				equal(c, "the index is trimmed", v.archived+v.backlogEntries <= c.options.indexEntries()/3, true)
			})
		})
	}
}

func TestSlowCheckpointsPaceProducers(t *testing.T) {
	soak.RacedInSoak(t)
	simulate(t, func(c *cluster) {
		c.options.CacheBytes = 8 << 20
		n := c.start()
		logs := n.ownAll(10 * maxCheckpoints)
		n.bucket.SetHook(func(call objecttest.Call) (f fault.Fault) {
			if strings.HasSuffix(call.Name, ".segment") {
				f.Delay = time.Second // a round of checkpoints takes 10 s
			}
			return f
		})
		var longest time.Duration
		for range 50 {
			longest = max(longest, elapsed(func() { c.must(n.WaitForCapacity(c.Context())) }))
			for _, l := range logs {
				c.send(l, strings.Repeat("x", 400))
			}
			time.Sleep(scanInterval)
		}
		if longest == 0 || longest > 5*time.Second {
			c.Errorf("the longest wait was %v, want a fraction of a round", longest)
		}
	})
}

func TestLargeTailsBlockProducers(t *testing.T) {
	s := &session{store: &Store{o: DefaultOptions()}}
	for _, tt := range []struct {
		logs  int
		bytes int64
		want  bool
	}{{20, 64 << 20, false}, {1, 300 << 20, false}, {1, 330 << 20, true}, {8, 100 << 20, true}} {
		var v survey
		for range tt.logs {
			v.add(&Log{session: s, tail: tail{batches: entries{{block: new(block)}}, bytes: tt.bytes}})
		}
		if got := v.headroom(&s.store.o, tt.logs) <= 0; got != tt.want {
			t.Errorf("blocked with %d tails of %d bytes = %t, want %t", tt.logs, tt.bytes, got, tt.want)
		}
	}
}

func TestLeaseInDoubtSuspendsLogs(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		fetch := storage.NewWaiter(1 << 20)
		l.Watch(fetch, 0, new(storage.Registration))
		n.kv.CutOff()
		time.AfterFunc(5*time.Second, func() { n.leaseInDoubt.Store(true) })
		equal(c, "wait", kafka.CodeOf(l.Wait(c.Context(), c.send(l, "a"))), kafka.NotLeaderOrFollower)
		equal(c, "fetch wakeups", len(fetch.C()), 1)
		equal(c, "append", appendCode(l), kafka.NotLeaderOrFollower)
		equal(c, "read", c.readCode(l, 0), kafka.NotLeaderOrFollower)

		n.kv.Restore()
		n.leaseInDoubt.Store(false)
		c.must(l.Sync(c.Context()))
		time.Sleep(time.Millisecond)
		c.commit(l, "b")
		equal(c, "values", c.values(l), "ab")
	})
}
