package remote

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
)

// faultOn applies f to the node's calls on objects with a prefix.
func (n *node) faultOn(prefix string, f fault.Fault) {
	n.bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if strings.HasPrefix(call.Name, prefix) {
			return f
		}
		return fault.Fault{}
	})
}

// ownCheckpointed acquires partition 0 and archives the record "a".
func (n *node) ownCheckpointed() *Log {
	l := n.own(0).(*Log)
	n.c.commit(l, "a")
	n.c.must(l.checkpoint(n.c.Context()))
	return l
}

// expireFirst publishes a manifest as retention does, without a checkpoint.
func (c *cluster) expireFirst(l *Log) error {
	_, err := l.archive.DeleteRecords(c.Context(), 1)
	return err
}

func errorOf[T any](_ T, err error) error { return err }

func TestFormerOwnerServesNoTransaction(t *testing.T) {
	for name, lose := range map[string]func(*node){
		"lease in doubt": func(n *node) { n.leaseInDoubt.Store(true) },
		"released":       func(n *node) { n.c.must(n.Release(n.c.Context(), partition(0))) },
	} {
		simulate(t, func(c *cluster) {
			n := c.start()
			l := n.ownCheckpointed()
			lose(n)
			batch := record.NewBuilder(record.None).Producer(7, 0, 0).Transactional().Add(0, nil, nil).Batch()
			for call, err := range map[string]error{
				"AppendMarker": errorOf(l.AppendMarker(storage.Marker{ProducerID: 7}, time.Now())),
				"TxnGuard":     errorOf(l.TxnGuard(batch)),
				"PrepareTxn":   errorOf(l.PrepareTxn(7)),
				"Producers":    errorOf(l.Producers()),
				"checkpoint":   l.checkpoint(c.Context()),
			} {
				equal(c, name+": "+call, kafka.CodeOf(err), kafka.NotLeaderOrFollower)
			}
		})
	}
}

// The epoch's fence holds until the broker reports the release.
func TestLogIgnoresBackgroundWorkAfterRelease(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.ownCheckpointed()
		c.must(n.Release(c.Context(), partition(0)))
		root, puts := c.root(0), n.count(objecttest.Put)

		equal(c, "retention", kafka.CodeOf(c.expireFirst(l)), kafka.NotLeaderOrFollower)
		equal(c, "uploads", puts.Load(), 0)
		equal(c, "publish", kafka.CodeOf(l.publish(c.Context(), "late", 1)), kafka.NotLeaderOrFollower)
		equal(c, "root", c.root(0), root)
		equal(c, "replay", kafka.CodeOf((&replay{log: l}).inherit(nil, wal.Run{})), kafka.NotLeaderOrFollower)

		n.own(0)
		l.drop(errNotOwner)
		equal(c, "logs after the old one is dropped again", len(n.Partitions()), 1)
	})
}

func TestLogWithoutItsRootAcknowledgesNothing(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.ownCheckpointed()
		n.faultOn(wal.ObjectPrefix, fault.Fault{Delay: 500 * time.Millisecond})
		next := c.send(l, "x")
		c.assign(partition(0))
		equal(c, "retention", kafka.CodeOf(c.expireFirst(l)), kafka.NotLeaderOrFollower)
		time.Sleep(time.Second)
		equal(c, "wait", kafka.CodeOf(l.Wait(c.Context(), next)), kafka.NotLeaderOrFollower)
		equal(c, "append", appendCode(l), kafka.NotLeaderOrFollower)
	})
}

func TestRetentionKeepsTheInheritedTail(t *testing.T) {
	simulate(t, func(c *cluster) {
		first := c.start()
		c.commit(first.ownCheckpointed(), "b")
		first.kill()
		second := c.start()
		c.must(c.expireFirst(second.own(0).(*Log)))
		second.kill()
		equal(c, "values", c.values(c.start().own(0)), "b")
	})
}

func TestRetentionDoesNotReopenADamagedLog(t *testing.T) {
	simulate(t, func(c *cluster) {
		old := c.start()
		c.commit(old.ownCheckpointed(), "b")
		old.kill()
		l := c.start().own(0).(*Log)
		c.must(c.bucket.Delete(c.Context(), wal.ObjectName(old.name, 2)))
		equal(c, "checkpoint failed", l.checkpoint(c.Context()) != nil, true)
		c.must(c.expireFirst(l))
		equal(c, "append", appendCode(l), kafka.KafkaStorageError)
	})
}

func TestUncommittedRecordsCannotBeDeleted(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		n.faultOn(wal.ObjectPrefix, fault.Fault{Delay: 500 * time.Millisecond})
		_, err := l.DeleteRecords(c.Context(), c.send(l, "a"))
		equal(c, "DeleteRecords", kafka.CodeOf(err), kafka.OffsetOutOfRange)
	})
}

func TestAcquireInAnotherEpochFails(t *testing.T) {
	for _, step := range []int32{-1, 1} {
		simulate(t, func(c *cluster) {
			n, o := c.start(), c.assign(partition(0))
			c.must(errorOf(n.Acquire(c.Context(), o)))
			o.Epoch += step
			equal(c, "Acquire", kafka.CodeOf(errorOf(n.Acquire(c.Context(), o))), kafka.NotLeaderOrFollower)
			synctest.Wait()
			equal(c, "fenced, because a release was skipped", n.notified.Load(), step > 0)
		})
	}
}

func TestConcurrentAcquiresShareOneLog(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, o := c.start(), c.assign(partition(0))
		n.kv.SetFault(fault.Fault{Delay: time.Millisecond})
		var logs [2]storage.Log
		var wg sync.WaitGroup
		for i := range logs {
			wg.Go(func() { logs[i], _ = n.Acquire(c.Context(), o) })
		}
		wg.Wait()
		equal(c, "same log", logs[0] != nil && logs[0] == logs[1], true)
	})
}

// Its tail is no longer holding back the floor.
func TestDeletedLogCannotBeAcquiredAgain(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, o := c.start(), c.assign(partition(0))
		c.must(errorOf(n.Acquire(c.Context(), o)))
		c.must(n.Delete(o.Partition.TopicPartition, o.Partition.ID))
		equal(c, "Acquire", kafka.CodeOf(errorOf(n.Acquire(c.Context(), o))), kafka.UnknownTopicOrPartition)
	})
}

func TestFailedReleaseKeepsServing(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		c.commit(l, "a")
		n.faultOn("log/", fault.Fault{Outcome: fault.Fail})
		equal(c, "Release failed", n.Release(c.Context(), partition(0)) != nil, true)
		c.commit(l, "b")
	})
}

// A batch after the last checkpoint would be lost when the release removes the source.
func TestDrainedLogRejectsAppends(t *testing.T) {
	simulate(t, func(c *cluster) {
		l := c.start().own(0).(*Log)
		c.must(l.drain(c.Context()))
		equal(c, "append", appendCode(l), kafka.NotLeaderOrFollower)
	})
}

func TestDeletionCompletesARelease(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, p := c.start(), partition(0)
		c.commit(n.own(0), "a")
		n.faultOn("log/", fault.Fault{Delay: time.Minute})
		time.AfterFunc(time.Second, func() { c.must(n.Delete(p.TopicPartition, p.ID)) })
		c.must(n.Release(c.Context(), p))
	})
}

// The WAL has "a" and "b" of one epoch and "c" of the next. The root names only the first.
func TestReplayTakesOnlyTheEpochOfItsSource(t *testing.T) {
	for floor, want := range map[int64]kafka.Code{1: kafka.NoError, 2: kafka.KafkaStorageError} {
		simulate(t, func(c *cluster) {
			old := c.start()
			l := old.own(0)
			root := c.root(0)
			c.commit(l, "a")
			c.commit(l, "b")
			c.must(old.Release(c.Context(), partition(0)))
			c.commit(old.own(0), "c")
			old.kill()
			c.write(kv.Put(wal.LogKey(logID(partition(0))), root.Encode()))
			c.write(kv.Put(wal.FloorPrefix+old.name, wal.EncodeNumber(floor)))

			l, err := c.start().Acquire(c.Context(), c.assign(partition(0)))
			equal(c, "Acquire", kafka.CodeOf(err), want)
			if err == nil {
				equal(c, "values", c.values(l), "ab")
			}
		})
	}
}

// Otherwise the former owner would delete the objects that its manifest replaces.
func TestRejectedRootWriteIsNotTakenForALostReply(t *testing.T) {
	for name, lose := range map[string]func(*cluster){
		"the root has the same value": func(c *cluster) { c.assign(partition(0)) },
		"a successor wrote the root":  func(c *cluster) { c.start().own(0) },
	} {
		simulate(t, func(c *cluster) {
			l := c.start().own(0).(*Log)
			lose(c)
			_, err := l.session.roots.replace(l.id, l.fence, l.root, l.root.Root)
			equal(c, name, kafka.CodeOf(err), kafka.NotLeaderOrFollower)
		})
	}
}

func TestOneOfTwoWritesOfARootWins(t *testing.T) {
	simulate(t, func(c *cluster) {
		s := c.start().session.Load()
		first := &swap{key: "log/x", value: []byte("first"), fence: s.Fence}
		second := &swap{key: "log/x", value: []byte("second"), fence: s.Fence}
		c.must(s.roots.swapAll([]*swap{first, second}))
		equal(c, "written", [2]bool{first.written > 0, second.written > 0}, [2]bool{true, false})
	})
}

func TestRootWriteRevealsAnExpiredLease(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.ownCheckpointed()
		n.expire()
		equal(c, "retention failed", c.expireFirst(l) != nil, true)
		synctest.Wait()
		equal(c, "fenced", n.notified.Load(), true)
	})
}

func TestBeginNeedsANewRegisteredIncarnation(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		current := n.session.Load().Session
		equal(c, "the same incarnation failed", n.Begin(c.Context(), current) != nil, true)

		expired := current
		expired.Incarnation, expired.Fence = "expired", kv.ValueEqual("expired", []byte("alive"))
		equal(c, "an expired incarnation failed", n.Begin(c.Context(), expired) != nil, true)
		head, err := kv.Read(c.Context(), c.kv, wal.HeadPrefix+"expired")
		c.must(err)
		equal(c, "it has a head", head.Exists(), false)
	})
}

func TestEndedSessionCommitsAndInstallsNothing(t *testing.T) {
	for name, tt := range map[string]struct {
		fail   func(*node)
		stored float64
	}{
		"upload interrupted": {func(n *node) { n.bucket.CutOff() }, 0},
		"commit rejected":    {(*node).expire, 1},
	} {
		simulate(t, func(c *cluster) {
			n := c.start()
			l := n.own(0).(*Log)
			tt.fail(n)
			c.send(l, "a")
			time.Sleep(time.Second)
			n.End()
			equal(c, name+": stored objects", testutil.ToFloat64(n.metrics.objects), tt.stored)
			equal(c, name+": head", l.session.writer.head.object, 0)

			l.session.transitions[l.id] = new(transition)
			equal(c, name+": late takeover", kafka.CodeOf(l.session.install(l)), kafka.NotLeaderOrFollower)
		})
	}
}
