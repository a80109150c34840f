package remote

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/test/soak"
)

const (
	// mixedRate is so small that the logs of the simulations use both paths.
	mixedRate = 4 << 10

	putTime = 50 * time.Millisecond
	txnTime = 4 * time.Millisecond
)

// useFastCommits applies to the next nodes, each of which gets half of the rate.
func (c *cluster) useFastCommits(rate int64) {
	c.options.Fast = FastCommits{
		Rate: rate, For: []string{FastRecords}, Brokers: func() int { return 2 }, Obstacle: func() Fallback { return "" },
	}
}

// simulateFast runs a test with fast commits at the highest rate.
func simulateFast(t *testing.T, test func(*cluster)) {
	t.Helper()
	simulate(t, func(c *cluster) {
		c.useFastCommits(MaxFastRate)
		test(c)
	})
}

// startTimed starts a node whose calls take putTime and txnTime.
func (c *cluster) startTimed() *node {
	n := c.start()
	n.bucket.SetFault(fault.Fault{Delay: putTime})
	n.kv.SetFault(fault.Fault{Delay: txnTime})
	return n
}

// refuseUploads leaves the node's downloads working.
func (n *node) refuseUploads() {
	n.bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == objecttest.Put {
			return fault.Fault{Outcome: fault.Fail}
		}
		return fault.Fault{}
	})
}

// timeCommit returns how long the commit of a batch takes.
func (c *cluster) timeCommit(l storage.Log, value string) time.Duration {
	c.Helper()
	start := time.Now()
	c.commit(l, value)
	return time.Since(start)
}

func (n *node) copyKeys() []kv.Entry {
	entries, _, err := n.c.kv.List(n.c.Context(), wal.CopiesPrefix(n.name))
	n.c.must(err)
	return entries
}

func (n *node) fallbacks(reason Fallback) float64 {
	return testutil.ToFloat64(n.metrics.fallbacks[reason])
}

// slowCommit is the time of a batch that waits for the bucket on an idle node from startTimed.
const slowCommit = idleLinger + putTime + txnTime

var largeValue = strings.Repeat("L", maxCopyBytes)

func TestSmallBatchIsCommittedThroughEtcd(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		n := c.startTimed()
		l := n.own(0)
		for _, value := range []string{"a", "c", "b"} {
			equal(c, "time of a commit", c.timeCommit(l, value), txnTime)
		}
		equal(c, "values", c.values(l), "acb")
		equal(c, "size", l.Size(), 3*batchOf("a").Size())
		found, err := l.OffsetFor(c.Context(), 'b')
		c.must(err)
		equal(c, "offset for a time", found.Offset, 1)
		found, err = l.MaxTimestamp(c.Context())
		c.must(err)
		equal(c, "offset of the largest time", found.Offset, 1)
		time.Sleep(copiedObjectAge - 4*txnTime)
		equal(c, "keys and objects within a second", []int{len(n.copyKeys()), n.walObjects()}, []int{3, 0})

		time.Sleep(2 * putTime)
		equal(c, "keys and objects afterwards", []int{len(n.copyKeys()), n.walObjects()}, []int{0, 1})
		equal(c, "values afterwards", c.values(l), "acb")
		equal(c, "size afterwards", l.Size(), 3*batchOf("a").Size())
		equal(c, "buffer memory", n.session.Load().writer.stats().memory, 0)
		equal(c, "bytes through etcd", testutil.ToFloat64(n.metrics.etcdBytes), float64(l.Size()))
		equal(c, "bytes through the bucket", testutil.ToFloat64(n.metrics.bucketBytes), 0)
	})
}

// etcd visits the deleted keys of a range too, of which it can hold ten minutes.
func TestEachCopyIsInOneDeletedRange(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		n := c.startTimed()
		l := n.own(0)
		deletions := map[string]int{}
		n.kv.SetHook(func(call kvtest.Call) fault.Fault {
			for _, op := range call.Txn.Then {
				if op.End == "" && strings.HasPrefix(op.Key, wal.CopiesPrefix(n.name)) {
					deletions[op.Key] = 0
				}
				for key := range deletions {
					if op.Key <= key && key < op.End {
						deletions[key]++
					}
				}
			}
			return fault.Fault{Delay: txnTime}
		})
		const commits = 30
		for range commits {
			c.commit(l, "a")
			time.Sleep(170 * time.Millisecond)
		}
		c.must(l.Sync(c.Context()))
		equal(c, "keys that were written, and that are left", []int{len(deletions), len(n.copyKeys())}, []int{commits, 0})
		for key, count := range deletions {
			equal(c, "deleted ranges with "+key, count, 1)
		}
	})
}

func TestDefaultRateWritesOnlyTheHead(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.startTimed()
		l := n.own(0)
		var ops []string
		n.kv.SetHook(func(call kvtest.Call) fault.Fault {
			for _, op := range call.Txn.Then {
				ops = append(ops, op.Key)
			}
			return fault.Fault{Delay: txnTime}
		})
		equal(c, "time of a commit", c.timeCommit(l, "a"), slowCommit)
		equal(c, "keys", ops, []string{wal.HeadPrefix + n.name})
	})
}

func TestBatchesWithoutACopy(t *testing.T) {
	transactional := func(l storage.Log) (storage.Appended, error) {
		b := record.NewBuilder(record.None).Producer(2, 0, 0).Transactional().Add(0, nil, []byte("t")).Batch()
		guard, err := l.TxnGuard(b)
		if err != nil {
			return storage.Appended{}, err
		}
		return l.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard})
	}
	plain := func(l storage.Log) (storage.Appended, error) { return l.Append(batchOf("a"), time.Now()) }
	for name, tc := range map[string]struct {
		topic    string
		ownFlush bool
		append   func(storage.Log) (storage.Appended, error)
		reason   Fallback
	}{
		"transactional": {append: transactional, reason: fallbackExempt},
		"coordinator":   {topic: "__kaasd_groups", append: plain, reason: fallbackExempt},
		"flush config":  {ownFlush: true, append: plain, reason: fallbackExempt},
		"marker": {reason: fallbackExempt, append: func(l storage.Log) (storage.Appended, error) {
			return l.AppendMarker(storage.Marker{ProducerID: 2, Before: 1}, time.Now())
		}},
		"kept offsets": {reason: fallbackExempt, append: func(l storage.Log) (storage.Appended, error) {
			return l.AppendWith(batchOf("a"), time.Now(), storage.AppendOptions{KeepOffsets: true})
		}},
		"large": {reason: fallbackSize, append: func(l storage.Log) (storage.Appended, error) {
			return l.Append(batchOf(largeValue), time.Now())
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulateFast(t, func(c *cluster) {
				n := c.startTimed()
				quiet := n.own(1)
				p := partition(0)
				if tc.topic != "" {
					p.Topic = tc.topic
				}
				c.config.OwnFlush = tc.ownFlush
				l, err := n.Acquire(c.Context(), c.assign(p))
				c.must(err)
				c.commit(quiet, "q")
				time.Sleep(copiedObjectAge / 2) // its object is still open
				start := time.Now()
				a, err := tc.append(l)
				c.must(err)
				c.must(l.Wait(c.Context(), a.NextOffset))
				equal(c, "time of the commit", time.Since(start), slowCommit)
				equal(c, "fallbacks", n.fallbacks(tc.reason), 1)
			})
		})
	}
}

func TestUploadOfCopiesDoesNotDelayTheNextObject(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		l := c.startTimed().own(0)
		c.commit(l, "a")
		time.Sleep(copiedObjectAge + txnTime)
		equal(c, "time of a large batch", c.timeCommit(l, largeValue), slowCommit)
	})
}

func TestCopyPassesOtherLogsButNotItsOwn(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		n := c.startTimed()
		busy, quiet := n.own(0), n.own(1)
		start := time.Now()
		c.send(busy, largeValue)
		time.Sleep(2 * idleLinger) // the next batches go to another object
		behind := c.send(busy, "a")
		equal(c, "time of the quiet log's commit", c.timeCommit(quiet, "q"), txnTime)
		equal(c, "high watermark of the busy log", busy.Offsets().HighWatermark, 0)

		c.must(busy.Wait(c.Context(), behind))
		equal(c, "time of the copy behind a large batch", time.Since(start), slowCommit+txnTime)
		equal(c, "time of the next commit", c.timeCommit(busy, "b"), txnTime)
		equal(c, "values", c.values(busy), largeValue+"ab")
	})
}

func TestCopyBeforeAnOpenTransactionWakesCommittedReaders(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		l := c.startTimed().own(0)
		next := c.send(l, "a")
		b := record.NewBuilder(record.None).Producer(2, 0, 0).Transactional().Add(0, nil, []byte("t")).Batch()
		guard, err := l.TxnGuard(b)
		c.must(err)
		_, err = l.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard})
		c.must(err)
		w := storage.NewWaiter(1)
		w.Committed = true
		l.Watch(w, 0, new(storage.Registration))
		start := time.Now()
		<-w.C()
		equal(c, "time until the reader wakes", time.Since(start), txnTime)
		equal(c, "last stable offset", l.Offsets().LastStable, next)
		equal(c, "values", c.values(l), "a")
	})
}

func TestValuesAreBoundedAndPaced(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		n := c.start()
		n.bucket.SetFault(fault.Fault{Delay: time.Second})
		logs := n.ownAll(3)
		var times []time.Time
		n.kv.SetHook(func(call kvtest.Call) fault.Fault {
			ops := call.Txn.Then
			equal(c, "last key of a transaction", ops[len(ops)-1].Key, wal.HeadPrefix+n.name)
			if size := len(ops[0].Value); size > wal.MaxCopiesBytes {
				c.Errorf("got a value of %d bytes", size)
			}
			times = append(times, time.Now())
			return fault.Fault{}
		})
		const batches = 5
		value := strings.Repeat("v", 10_000)
		start := time.Now()
		for _, l := range logs {
			for range batches {
				c.send(l, value)
			}
		}
		for _, l := range logs {
			c.must(l.Wait(c.Context(), batches))
			equal(c, "values", c.values(l), strings.Repeat(value, batches))
		}
		n.kv.SetHook(nil)
		if took := time.Since(start); len(times) < 3 || took > 10*fastSpacing {
			c.Fatalf("got %d transactions in %v, want at least 3, and no wait for the bucket", len(times), took)
		}
		for i := range len(times) - 1 {
			equal(c, "time between two transactions of one of two brokers", times[i+1].Sub(times[i]), 2*fastSpacing)
		}
	})
}

func TestObjectWithCopiesIsSealedAfterASecond(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		c.options.WALInterval = time.Minute
		n := c.startTimed()
		l, other := n.own(0), n.own(1)
		c.commit(other, largeValue)
		c.send(other, largeValue)
		for range 50 {
			equal(c, "time of a commit", c.timeCommit(l, "a"), txnTime)
			time.Sleep(107 * time.Millisecond)
		}
		equal(c, "objects", n.walObjects(), 6)
	})
}

func TestSyncAndCheckpointsWaitForTheBucket(t *testing.T) {
	for name, call := range map[string]func(*cluster, *node, storage.Log) error{
		"Sync":    func(c *cluster, _ *node, l storage.Log) error { return l.Sync(c.Context()) },
		"Release": func(c *cluster, n *node, _ storage.Log) error { return n.Release(c.Context(), partition(0)) },
		"DeleteRecords": func(c *cluster, _ *node, l storage.Log) error {
			_, err := l.DeleteRecords(c.Context(), 1)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateFast(t, func(c *cluster) {
				n := c.startTimed()
				l := n.own(0)
				c.commit(l, "a")
				c.commit(l, "b")
				start := time.Now()
				c.must(call(c, n, l))
				equal(c, "keys and objects", []int{len(n.copyKeys()), n.walObjects()}, []int{0, 1})
				if took := time.Since(start); took > copiedObjectAge/2 {
					c.Errorf("the call took %v, so the object stayed open", took)
				}
				n.kill()
				c.must(l.Wait(c.Context(), 2))
				if got := c.values(c.start().own(0)); !strings.HasSuffix(got, "b") {
					c.Errorf("got %q from the next owner", got)
				}
			})
		})
	}
}

func TestNoCopyWhileTheBucketIsBehind(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		n.refuseUploads()
		for range 30 {
			c.send(l, "a")
			time.Sleep(101 * time.Millisecond)
		}
		equal(c, "committed batches", l.Offsets().HighWatermark, 20)
		equal(c, "reason", n.FastCommitsPaused(), FallbackBucketBehind)
		equal(c, "age of the oldest batch", n.session.Load().writer.stats().unstored, 3030*time.Millisecond)
		time.Sleep(minStall)
		equal(c, "append during the stall", appendCode(l), kafka.NotEnoughReplicas)

		n.bucket.SetHook(nil)
		c.must(l.Wait(c.Context(), 30))
		equal(c, "time of a commit afterwards", c.timeCommit(l, "b") <= 2*fastSpacing, true)
		equal(c, "values", c.values(l), strings.Repeat("a", 30)+"b")
	})
}

func TestObstacleSendsBatchesToTheBucket(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		var blocked atomic.Bool
		c.options.Fast.Obstacle = func() Fallback {
			if blocked.Load() {
				return FallbackMetadata
			}
			return ""
		}
		n := c.startTimed()
		l := n.own(0)
		blocked.Store(true)
		equal(c, "time of a commit", c.timeCommit(l, "a"), slowCommit)
		blocked.Store(false)
		time.Sleep(time.Second)

		// The obstacle appears while a copy waits for the transaction in flight.
		c.send(l, "b")
		time.Sleep(txnTime / 2)
		start := time.Now()
		next := c.send(l, "c")
		blocked.Store(true)
		c.must(l.Wait(c.Context(), next))
		equal(c, "time of the copy that is withdrawn", time.Since(start), txnTime/2+slowCommit)
		equal(c, "fallbacks", n.fallbacks(FallbackMetadata), 2)
		equal(c, "values", c.values(l), "abc")
	})
}

func TestPausedOwnerCommitsNoCopy(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		old := c.start()
		stale := old.own(0)
		c.commit(stale, "a")
		old.expire()
		l := c.start().own(0)
		err := stale.Wait(c.Context(), c.send(stale, "x"))
		equal(c, "error of the old owner", kafka.CodeOf(err), kafka.NotLeaderOrFollower)
		c.must(stale.Wait(c.Context(), 1))
		c.commit(l, "b")
		equal(c, "values", c.values(l), "ab")
	})
}

func TestLateTransactionBringsNoKeyBack(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		var calls atomic.Int32
		n.kv.SetHook(func(kvtest.Call) fault.Fault {
			if calls.Add(1) == 1 {
				return fault.Fault{Outcome: fault.ApplyLate, Delay: 3 * time.Second}
			}
			return fault.Fault{}
		})
		c.commit(l, "a")
		time.Sleep(4 * time.Second)
		equal(c, "keys", len(n.copyKeys()), 0)
		head, err := kv.Read(c.Context(), c.kv, wal.HeadPrefix+n.name)
		c.must(err)
		equal(c, "head", head.Value, wal.EncodeNumber(1))
	})
}

// failWithCopies commits values through a new owner that cannot upload, and kills it.
func (c *cluster) failWithCopies(values ...string) *node {
	n := c.start()
	l := n.own(0)
	n.refuseUploads()
	for _, value := range values {
		c.commit(l, value)
	}
	n.kill()
	return n
}

func TestSuccessorsInheritCopies(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		first := c.failWithCopies("a", "b")

		// The second owner has the setting off, and fails before its upload.
		c.useFastCommits(0)
		second := c.start()
		second.refuseUploads()
		equal(c, "values before the upload", c.values(second.own(0)), "ab")
		second.kill()

		third := c.start()
		l := third.own(0)
		equal(c, "sources", c.root(0).Sources, []wal.Source{{Incarnation: first.name, Epoch: 1}, {Incarnation: third.name, Epoch: 3}})
		c.commit(l, "c")
		third.kill()

		// The third owner's WAL now has all batches.
		c.write(wal.DeleteCopies(first.name, 1, 1))
		fourth := c.start()
		l = fourth.own(0)
		equal(c, "values", c.values(l), "abc")
		epochs, err := l.Epochs()
		c.must(err)
		equal(c, "epochs", fmt.Sprint(epochs), "[{1 0} {3 2} {4 3}]")
		equal(c, "first source", c.root(0).Sources[0].Incarnation, third.name)
	})
}

// While the root names the failed broker, its WAL stays in the bucket and its copies in etcd.
func TestInheritedCopiesAreCheckpointedSoon(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		c.options.CheckpointInterval = LazyCheckpoints
		c.failWithCopies("a")
		successor := c.start()
		successor.own(0)
		time.Sleep(2 * inheritedAge)
		equal(c, "sources", c.root(0).Sources, []wal.Source{{Incarnation: successor.name, Epoch: 2}})
	})
}

func TestRetryOfAnInheritedCopyIsADuplicate(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		produce := func(l storage.Log) bool {
			a, err := l.Append(record.NewBuilder(record.None).Producer(1, 0, 0).Add(0, nil, []byte("a")).Batch(), time.Now())
			c.must(err)
			c.must(l.Wait(c.Context(), a.NextOffset))
			return a.Duplicate
		}
		n := c.start()
		n.refuseUploads()
		produce(n.own(0))
		n.kill()
		equal(c, "duplicate", produce(c.start().own(0)), true)
	})
}

func TestFirstBatchOfASuccessorWaitsForTheBucket(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		c.failWithCopies()
		n := c.startTimed()
		l := n.own(0)
		equal(c, "times", []time.Duration{c.timeCommit(l, "a"), c.timeCommit(l, "b")}, []time.Duration{slowCommit, txnTime})
		equal(c, "fallbacks", n.fallbacks(fallbackNewLeader), 1)
	})
}

func TestDamagedCopiesFailTheTakeover(t *testing.T) {
	for name, damage := range map[string]func(kv.Entry) kv.Op{
		"missing":   func(e kv.Entry) kv.Op { return kv.Delete(e.Key) },
		"truncated": func(e kv.Entry) kv.Op { return kv.Put(e.Key, e.Value[:len(e.Value)-1]) },
	} {
		t.Run(name, func(t *testing.T) {
			simulateFast(t, func(c *cluster) {
				middle := c.failWithCopies("a", "b", "c").copyKeys()[1]
				c.write(damage(middle))
				n := c.start()
				ownership := c.assign(partition(0))
				_, err := n.Acquire(c.Context(), ownership)
				equal(c, "error", kafka.CodeOf(err), kafka.KafkaStorageError)
				equal(c, "damaged logs", n.session.Load().damagedLogs(), 1)

				c.write(kv.Put(middle.Key, middle.Value))
				l, err := n.Acquire(c.Context(), ownership)
				c.must(err)
				equal(c, "values after the repair", c.values(l), "abc")
			})
		})
	}
}

// A broker's WAL keeps the batches of its earlier epochs, which say nothing about another WAL's end.
func TestArchivedEpochDoesNotExcuseAnUnreadDirectory(t *testing.T) {
	simulate(t, func(c *cluster) {
		x, y := c.start(), c.start()
		c.commit(x.own(1), "holds the floor")
		c.commit(x.own(0), "a")
		c.must(x.Release(c.Context(), partition(0)))
		c.commit(y.own(0), "b")
		y.kill()
		x.own(0)
		x.kill()
		c.must(c.bucket.Delete(c.Context(), wal.ObjectName(y.name, 1)))
		_, err := c.start().Acquire(c.Context(), c.assign(partition(0)))
		equal(c, "error", kafka.CodeOf(err), kafka.KafkaStorageError)
	})
}

func TestCopiesAreUploadedAfterTheSession(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		c.options.Fast.Bucket = c.bucket
		c.options.SaveMetadata = func(ctx context.Context) error { return errors.New("etcd is gone") }
		n := c.start()
		n.refuseUploads() // as the heartbeat does once etcd has gone back
		c.commit(n.own(0), "a")
		start := time.Now()
		n.stop()
		equal(c, "objects", n.walObjects(), 1)
		equal(c, "time to stop", time.Since(start), 0)
	})
	simulateFast(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		n.bucket.SetFault(fault.Fault{Delay: 2 * time.Second})
		c.commit(l, "a")
		time.Sleep(copiedObjectAge + putTime)
		c.commit(l, "b")
		n.stop()
		equal(c, "objects after uploads that were slow", n.walObjects(), 2)
	})
	simulateFast(t, func(c *cluster) {
		start := time.Now()
		c.failWithCopies("a")
		equal(c, "time to give up", time.Since(start), finalUploadTime)
	})
}

// TestPlainRecordsSurviveRandomFaults has no transactions, which would keep the bucket current.
// Whatever was acknowledged or read must stay.
func TestPlainRecordsSurviveRandomFaults(t *testing.T) {
	soak.RacedInSoak(t)
	for seed := range soak.Runs(6, 500) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.options.CheckpointInterval, c.options.GCDelay = 500*time.Millisecond<<(seed%5), 0
				c.useFastCommits([]int64{MaxFastRate, mixedRate}[seed%2])
				pick := unreliableNodes(c, seed)
				var wg sync.WaitGroup
				for index := range int32(3) {
					w := &workload{cluster: c, index: index, pick: pick}
					wg.Go(func() { w.runPlain(rand.New(rand.NewPCG(seed, uint64(index)))) })
				}
				wg.Wait()
			})
		})
	}
}

func (w *workload) runPlain(rng *rand.Rand) {
	var sent []string
	acknowledged, visible := 0, 0
	check := func(ctx context.Context) error {
		got, err := consume(ctx, w.log)
		if err != nil {
			return err
		}
		visible = max(visible, len(strings.Join(sent[:acknowledged], "")))
		if len(got) < visible || !strings.HasPrefix(strings.Join(sent, ""), got) {
			w.Errorf("partition %d: got %d bytes, want at least %d of those sent", w.index, len(got), visible)
		}
		visible = len(got)
		return nil
	}
	send := func() error {
		for i := acknowledged; i < len(sent); i++ {
			b := record.NewBuilder(record.None).Producer(1, 0, int32(i)).Add(0, nil, []byte(sent[i])).Batch()
			if _, err := w.log.Append(b, time.Now()); err != nil {
				return err
			}
		}
		return nil
	}
	w.acquire()
	for range 60 {
		for range 1 + rng.IntN(3) {
			value := fmt.Sprintf("%d:%d ", w.index, len(sent))
			if rng.IntN(40) == 0 {
				value += largeValue
			}
			sent = append(sent, value)
		}
		_ = send() // repeated below
		time.Sleep(time.Duration(rng.IntN(20)) * time.Millisecond)
		switch rng.IntN(16) {
		case 0:
			w.eventually(check)
			w.failOver()
		case 1:
			w.eventually(func(ctx context.Context) error { return w.owner.Release(ctx, partition(w.index)) })
			w.acquire()
		case 2:
			time.Sleep(time.Second)
		}
		w.eventually(check)
		w.eventually(func(ctx context.Context) error {
			if err := send(); err != nil {
				return err
			}
			return w.log.Wait(ctx, int64(len(sent)))
		})
		acknowledged = len(sent)
	}
	w.failOver()
	w.eventually(check)
}
