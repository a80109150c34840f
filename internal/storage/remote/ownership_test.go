package remote

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
)

// Without the fence in the commit, both brokers acknowledge a record at offset 1.
func TestPausedOwnerCannotAcknowledge(t *testing.T) {
	simulate(t, func(c *cluster) {
		paused := c.start()
		stale := paused.own(0)
		c.commit(stale, "a")
		paused.kv.SetFault(fault.Fault{Delay: 10 * time.Second})
		next := c.send(stale, "x")
		time.Sleep(6 * time.Second)
		paused.expire()
		successor := c.start()
		c.commit(successor.own(0), "b")

		equal(c, "wait of the paused owner", kafka.CodeOf(stale.Wait(c.Context(), next)), kafka.NotLeaderOrFollower)
		synctest.Wait()
		equal(c, "fenced", paused.notified.Load(), true)
		equal(c, "logs", len(paused.Partitions()), 0)

		successor.kill()
		paused.kv.SetHook(nil)
		paused.register()
		equal(c, "values in its next incarnation", c.values(paused.own(0)), "ab")
	})
}

func TestRootWritesNeedBothFences(t *testing.T) {
	for _, lose := range []func(*node){(*node).expire, func(n *node) { n.c.assign(partition(0)) }} {
		simulate(t, func(c *cluster) {
			n := c.start()
			l := n.own(0)
			c.commit(l, "a")
			lose(n)
			_, err := l.DeleteRecords(c.Context(), -1)
			equal(c, "DeleteRecords", kafka.CodeOf(err), kafka.NotLeaderOrFollower)
			time.Sleep(2 * floorInterval)
			equal(c, "values", c.values(c.start().own(0)), "a")
		})
	}
}

func TestStaleOwnershipFailsAlone(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		n.kv.SetFault(fault.Fault{Delay: time.Millisecond})
		var wg sync.WaitGroup
		for i := range int32(20) {
			o, want := c.assign(partition(i)), kafka.NoError
			if i%7 == 3 {
				c.assign(partition(i))
				want = kafka.NotLeaderOrFollower
			}
			wg.Go(func() {
				_, err := n.Acquire(c.Context(), o)
				equal(c, "Acquire", kafka.CodeOf(err), want)
			})
		}
		wg.Wait()
		equal(c, "logs", len(n.Partitions()), 17)
	})
}

func TestOutOfRangeIsConfirmed(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		equal(c, "read as the owner", c.readCode(l, 1), kafka.OffsetOutOfRange)
		n.kv.CutOff()
		equal(c, "read without etcd", c.readCode(l, 1), kafka.NotLeaderOrFollower)
		n.kv.Restore()
		n.expire()
		equal(c, "read without a lease", c.readCode(l, 1), kafka.NotLeaderOrFollower)
	})
}

func TestTakeoverSharesRequests(t *testing.T) {
	simulate(t, func(c *cluster) {
		old := c.start()
		logs := old.ownAll(300)
		for range 66 {
			for _, l := range logs[:10] {
				c.send(l, "x")
			}
			c.must(logs[9].Sync(c.Context()))
		}
		equal(c, "objects", old.walObjects(), 66)
		old.kill()

		n := c.start()
		gets := n.count(objecttest.Get)
		var txns atomic.Int64
		n.kv.SetHook(func(kvtest.Call) fault.Fault {
			txns.Add(1)
			return fault.Fault{Delay: time.Millisecond}
		})
		logs = n.ownAll(300)
		equal(c, "directory reads", gets.Swap(0), 3)
		if got := txns.Load(); got > 12 {
			c.Errorf("takeover made %d transactions, want at most 12", got)
		}
		equal(c, "sources of an idle log", len(c.root(10).Sources), 1)
		equal(c, "sources of a busy log", len(c.root(0).Sources), 2)
		for _, l := range logs[:10] {
			equal(c, "values", c.values(l), strings.Repeat("x", 66))
		}
		time.Sleep(2 * inheritedAge)
		equal(c, "block reads", gets.Load(), 66)
		equal(c, "sources after the checkpoint", len(c.root(0).Sources), 1)
	})
}

func TestTakeoverNeverTruncates(t *testing.T) {
	second := wal.ObjectName("node1", 2)
	for name, damage := range map[string]func(*cluster){
		"missing object":    func(c *cluster) { c.must(c.bucket.Delete(c.Context(), second)) },
		"corrupt directory": func(c *cluster) { c.bucket.Corrupt(second, 40) },
		"gap":               func(c *cluster) { c.write(kv.Put(wal.FloorPrefix+"node1", wal.EncodeNumber(2))) },
		"missing head":      func(c *cluster) { c.write(kv.Delete(wal.HeadPrefix + "node1")) },
	} {
		simulate(t, func(c *cluster) {
			old := c.start()
			l := old.own(0)
			c.commit(l, "a")
			c.commit(l, "b")
			old.kill()
			damage(c)
			before := c.root(0)
			n := c.start()
			_, err := n.Acquire(c.Context(), c.assign(partition(0)))
			equal(c, name, kafka.CodeOf(err), kafka.KafkaStorageError)
			equal(c, "root", c.root(0), before)
			equal(c, "damaged logs", n.session.Load().damagedLogs(), 1)
			c.must(n.Release(c.Context(), partition(0)))
			equal(c, "damaged logs after the release", n.session.Load().damagedLogs(), 0)
		})
	}
}

func TestReleaseAcknowledgesPendingAppends(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		n.bucket.SetFault(fault.Fault{Delay: 50 * time.Millisecond})
		released := make(chan error)
		time.AfterFunc(time.Second, func() { released <- n.Release(c.Context(), partition(0)) })
		for appendCode(l) == kafka.NoError {
			time.Sleep(10 * time.Millisecond)
		}
		if pause := elapsed(func() { c.must(<-released) }); pause > 175*time.Millisecond {
			c.Errorf("appends were rejected for %v, want at most one interval and three uploads", pause)
		}
		end := l.Offsets().End
		c.must(l.Wait(c.Context(), end))
		equal(c, "read", c.readCode(l, 0), kafka.NotLeaderOrFollower)
		equal(c, "sources", len(c.root(0).Sources), 0)
		equal(c, "values", c.values(c.start().own(0)), strings.Repeat("x", int(end)))
	})
}

func TestCoordinatorLogFailsWaitAfterRelease(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, p := c.start(), storage.Partition{Topic: kafka.InternalPrefix + "groups", ID: kafka.TopicID{2}}
		l, err := n.Acquire(c.Context(), c.assign(p))
		c.must(err)
		c.commit(l, "a")
		c.must(n.Release(c.Context(), p))
		equal(c, "wait", kafka.CodeOf(l.Wait(c.Context(), 1)), kafka.NotLeaderOrFollower)
	})
}

func TestAbandonedReleaseKeepsLog(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.GCDelay = 0
		n := c.start()
		l := n.own(0)
		c.commit(l, "a")
		n.kv.CutOff()
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		equal(c, "Release timed out", errors.Is(n.Release(ctx, partition(0)), context.DeadlineExceeded), true)
		time.Sleep(time.Second)
		n.kv.Restore()
		time.Sleep(5 * time.Second)
		equal(c, "WAL objects after the checkpoint took effect", n.walObjects(), 0)
		c.commit(l, "b")
		equal(c, "values", c.values(l), "ab")
	})
}

func TestAcquireIsRepeatable(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, o := c.start(), c.assign(partition(0))
		_, err := n.Open(o.Partition.TopicPartition, o.Partition.ID, c.config)
		equal(c, "Open before Acquire", kafka.CodeOf(err), kafka.NotLeaderOrFollower)
		first, err := n.Acquire(c.Context(), o)
		c.must(err)
		second, err := n.Acquire(c.Context(), o)
		c.must(err)
		equal(c, "same log", first == second, true)

		c.commit(first, "a")
		c.must(n.Release(c.Context(), o.Partition))
		third, err := n.Acquire(c.Context(), o)
		c.must(err)
		c.commit(third, "b")
		n.kill()
		equal(c, "values", c.values(c.start().own(0)), "ab")
	})
}

func TestDeleteDuringAcquire(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, p := c.start(), partition(0)
		n.kv.SetFault(fault.Fault{After: func() { c.must(n.Delete(p.TopicPartition, p.ID)) }})
		_, err := n.Acquire(c.Context(), c.assign(p))
		equal(c, "Acquire", kafka.CodeOf(err), kafka.UnknownTopicOrPartition)
		equal(c, "logs", len(n.Partitions()), 0)
	})
}
