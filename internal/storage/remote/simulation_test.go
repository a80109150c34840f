package remote

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/test/soak"
)

// workload writes numbered rounds to one log and follows it from owner to owner. A round
// is an idempotent batch and a transaction of two batches, aborted in odd rounds. Retries
// are duplicates, so the offset of every batch is known in advance.
type workload struct {
	*cluster
	index  int32
	pick   func() *node // returns a live node
	owner  *node
	log    storage.Log
	rounds int32 // acknowledged
}

// eventually repeats step, and replaces a dead owner after each failure. An owner that
// has lost its lease thus keeps getting requests until one fails.
func (w *workload) eventually(step func(context.Context) error) {
	for attempt := 0; ; attempt++ {
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		err := step(ctx)
		cancel()
		if err == nil {
			return
		}
		if attempt == 200 {
			w.Fatalf("partition %d after %d rounds: %v", w.index, w.rounds, err)
		}
		if time.Sleep(50 * time.Millisecond); w.owner.dead.Load() {
			w.acquire()
		}
	}
}

func (w *workload) acquire() {
	w.owner, w.log = w.pick(), nil
	ownership := w.assign(partition(w.index))
	w.eventually(func(ctx context.Context) (err error) {
		if w.log == nil {
			w.log, err = w.owner.Acquire(ctx, ownership)
		}
		if kafka.CodeOf(err) == kafka.KafkaStorageError && !w.owner.dead.Load() {
			w.Fatalf("takeover found damage: %v", err)
		}
		return err
	})
}

// handOver moves the log while a round is in flight.
func (w *workload) handOver() {
	_ = w.sendRound() // produce repeats it
	w.eventually(func(ctx context.Context) error { return w.owner.Release(ctx, partition(w.index)) })
	w.acquire()
	w.produce()
}

// failOver moves the log away from an owner that goes on writing.
func (w *workload) failOver() {
	w.owner.expire()
	stale := w.log
	w.acquire()
	appendCode(stale)
}

func (w *workload) produce() {
	w.eventually(func(ctx context.Context) error {
		if err := w.sendRound(); err != nil {
			return err
		}
		return w.log.Wait(ctx, 4*int64(w.rounds+1))
	})
	w.rounds++
}

func (w *workload) sendRound() error {
	base := 4 * int64(w.rounds)
	for i, builder := range []*record.Builder{
		record.NewBuilder(record.None).Producer(1, 0, w.rounds),
		record.NewBuilder(record.None).Producer(2, 0, 2*w.rounds).Transactional(),
		record.NewBuilder(record.None).Producer(2, 0, 2*w.rounds+1).Transactional(),
	} {
		offset := base + int64(i)
		b := builder.Add(0, nil, fmt.Appendf(nil, "%d:%d ", w.index, offset)).Batch()
		guard, err := w.log.TxnGuard(b)
		if err != nil {
			return err
		}
		a, err := w.log.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard})
		if err != nil {
			return err
		}
		equal(w.cluster, "offset", a.BaseOffset, offset)
		time.Sleep(10 * time.Millisecond) // lets objects and checkpoints end inside a transaction
	}
	_, err := w.log.AppendMarker(storage.Marker{ProducerID: 2, Commit: w.rounds%2 == 0, Before: base + 3}, time.Now())
	return err
}

func (w *workload) verify() {
	var want strings.Builder
	for offset := range 4 * w.rounds {
		if offset%4 == 0 || offset%8 < 3 {
			fmt.Fprintf(&want, "%d:%d ", w.index, offset)
		}
	}
	w.eventually(func(ctx context.Context) error {
		got, err := consume(ctx, w.log)
		if err == nil {
			equal(w.cluster, "committed values", got, want.String())
		}
		return err
	})
}

// lifecycle passes through commit, takeover, a second takeover before the checkpoint,
// checkpoint, garbage collection and release.
func (w *workload) lifecycle() {
	w.acquire()
	for range 2 {
		w.produce()
		w.failOver()
	}
	w.produce()
	time.Sleep(3 * time.Second)
	w.produce()
	w.handOver()
	w.failOver()
	w.verify()
}

func TestCrashAtEachStep(t *testing.T) {
	soak.RacedInSoak(t)
	const late = 2 * time.Second
	crashes := map[string]fault.Fault{
		"before the call": {Outcome: fault.Fail},
		"after the call":  {Outcome: fault.LoseReply},
		"applied late":    {Outcome: fault.ApplyLate, Delay: late},
		"paused":          {Delay: late},
	}
	for name, crash := range crashes {
		for _, rate := range []int64{0, MaxFastRate} {
			t.Run(fmt.Sprint(name, " at rate ", rate), func(t *testing.T) {
				step := int64(1)
				for crashAt(t, step, crash, rate) {
					step++
				}
				if step < 30 {
					t.Errorf("the lifecycle made only %d calls", step)
				}
			})
		}
	}
}

// crashAt runs a lifecycle in which the node that makes a given call loses its lease and,
// unless it is only paused, its network. It reports whether there was such a call.
func crashAt(t *testing.T, step int64, crash fault.Fault, fastRate int64) bool {
	var calls atomic.Int64
	simulate(t, func(c *cluster) {
		c.options.CheckpointInterval, c.options.GCDelay = 500*time.Millisecond, 0
		c.useFastCommits(fastRate)
		w := &workload{cluster: c, pick: func() *node {
			n := c.start()
			decide := func() fault.Fault {
				if calls.Add(1) != step {
					return fault.Fault{}
				}
				c.Logf("%s crashes at call %d", n.name, step)
				time.AfterFunc(time.Microsecond, n.expire)
				if crash.Outcome != fault.Pass {
					n.kv.SetFault(fault.Fault{Outcome: fault.Fail})
					n.bucket.SetFault(fault.Fault{Outcome: fault.Fail})
				}
				return crash
			}
			n.kv.SetHook(func(kvtest.Call) fault.Fault { return decide() })
			n.bucket.SetHook(func(objecttest.Call) fault.Fault { return decide() })
			return n
		}}
		w.lifecycle()
		time.Sleep(crash.Delay)
		w.failOver()
		w.verify()
	})
	return calls.Load() >= step
}

func TestRandomFaults(t *testing.T) {
	for seed := range soak.Runs(9, 750) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.options.CheckpointInterval, c.options.GCDelay = 200*time.Millisecond<<(seed%5), 0
				if seed%7 >= 5 {
					c.options.CheckpointInterval, c.options.WALInterval = LazyCheckpoints, AutoWALInterval
				}
				if seed%2 == 1 {
					c.options.CacheBytes = 64 << 10
				}
				c.useFastCommits([]int64{0, MaxFastRate, mixedRate}[seed%3])
				pick := unreliableNodes(c, seed)
				var wg sync.WaitGroup
				for index := range int32(4) {
					w := &workload{cluster: c, index: index, pick: pick}
					wg.Go(func() { w.runRandom(rand.New(rand.NewPCG(seed, uint64(index)))) })
				}
				wg.Wait()
			})
		})
	}
}

// unreliableNodes returns a function that alternates between two live nodes, a tenth of
// whose calls fail.
func unreliableNodes(c *cluster, seed uint64) func() *node {
	var mu sync.Mutex
	var nodes [2]*node
	return func() *node {
		mu.Lock()
		defer mu.Unlock()
		nodes[0], nodes[1] = nodes[1], nodes[0]
		if nodes[0] == nil || nodes[0].dead.Load() {
			seed += 1000
			nodes[0] = c.start()
			nodes[0].kv.SetHook(fault.Random[kvtest.Call](seed, 0.1, 10*time.Millisecond))
			nodes[0].bucket.SetHook(fault.Random[objecttest.Call](seed, 0.1, 40*time.Millisecond))
		}
		return nodes[0]
	}
}

func (w *workload) runRandom(rng *rand.Rand) {
	w.acquire()
	for range 60 {
		switch rng.IntN(50) {
		case 0:
			w.failOver()
		case 1, 2:
			w.handOver()
		case 3:
			w.verify()
		case 4:
			owner := w.owner
			owner.leaseInDoubt.Store(true)
			time.AfterFunc(200*time.Millisecond, func() { owner.leaseInDoubt.Store(false) })
		case 5:
			time.Sleep(2 * time.Second)
		default:
			w.produce()
		}
	}
	w.failOver()
	w.verify()
}
