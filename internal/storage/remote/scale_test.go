package remote

import (
	"path"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/test/soak"
)

// slowNode owns many logs on a bucket that takes 150 ms per call.
type slowNode struct {
	*node
	logs     []storage.Log
	segments atomic.Int64 // uploads
}

// unspread returns one of many partitions whose merges all coincide, which is the worst case.
func unspread(index int) storage.Partition {
	p := partition(0)
	p.ID[1], p.ID[2] = byte(index>>8), byte(index)
	return p
}

// startSlowNode checkpoints at the rate of 10,000 logs a minute. Without SOAK it has a
// tenth of the logs and of the interval.
func startSlowNode(c *cluster) *slowNode {
	count := int32(1000)
	if soak.On {
		count = 10_000
	}
	interval := time.Minute * time.Duration(count) / 10_000
	c.options.CheckpointInterval, c.options.GCDelay, c.options.Budgets = interval, interval, limit.NewClusterBudgets(512<<20)
	n := &slowNode{node: c.start()}
	n.logs = make([]storage.Log, count)
	var acquiring sync.WaitGroup
	for i := range n.logs {
		acquiring.Go(func() {
			var err error
			n.logs[i], err = n.Acquire(c.Context(), c.assign(unspread(i)))
			c.must(err)
		})
	}
	acquiring.Wait()
	n.kv.SetFault(fault.Fault{Delay: 2 * time.Millisecond})
	n.bucket.SetHook(func(call objecttest.Call) fault.Fault {
		if call.Method == objecttest.Put && path.Ext(call.Name) == ".segment" {
			n.segments.Add(1)
		}
		return fault.Fault{Delay: 150 * time.Millisecond}
	})
	return n
}

func (n *slowNode) writeAll() {
	for _, l := range n.logs {
		n.c.send(l, "a")
	}
}

// checkpointAll waits until the checkpoints are due, and gives them half an interval.
func (n *slowNode) checkpointAll() {
	time.Sleep(n.o.CheckpointInterval * 3 / 2)
	equal(n.c, "logs without a checkpoint", n.session.Load().scheduler.latest().backlogLogs, 0)
}

func (n *slowNode) logMemory() {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	n.c.Logf("heap and stacks, including the in-memory stores: %d MiB", (m.HeapAlloc+m.StackInuse)>>20)
}

func TestBackgroundWorkKeepsUpOnSlowStore(t *testing.T) {
	soak.NeverRaced(t)
	simulate(t, func(c *cluster) {
		const rounds = 16 // until a merge
		n := startSlowNode(c)
		expiring := n.own(int32(len(n.logs)))
		for range rounds {
			n.writeAll()
			n.checkpointAll()
		}
		n.logMemory()
		deadline := time.Now().Add(rounds * 3 / 4 * n.o.CheckpointInterval)

		expiring.Configure(storage.Config{SegmentBytes: 1 << 30, RetentionAge: -1, RetentionBytes: 0})
		c.commit(expiring, "a")
		n.checkpointAll()
		equal(c, "start offset after retention during the merges", expiring.Offsets().Start, 1)

		time.Sleep(time.Until(deadline))
		equal(c, "segments from checkpoints and merges", int(n.segments.Load()), (rounds+1)*len(n.logs)+1)
		equal(c, "segments and manifests left", len(c.bucket.Names("log/")), 2*len(n.logs)+1)
		n.kill()
		equal(c, "merged values", c.values(c.start().own(0)), strings.Repeat("a", rounds))
	})
}

// The default shutdown.timeout leaves 15 s for 10,000 logs.
func TestBusyLogsAreReleasedInTimeOnSlowStore(t *testing.T) {
	soak.NeverRaced(t)
	simulate(t, func(c *cluster) {
		n := startSlowNode(c)
		start := time.Now()
		var tasks sync.WaitGroup
		for i, l := range n.logs {
			c.send(l, "a")
			tasks.Go(func() { c.must(n.Release(c.Context(), unspread(i))) })
		}
		for ; n.session.Load().count() > 0; time.Sleep(100 * time.Millisecond) {
			for _, l := range n.logs {
				appendCode(l) // fails once the release has begun
			}
		}
		tasks.Wait()
		c.Logf("released %d logs in %v", len(n.logs), time.Since(start))
		equal(c, "released in time", time.Since(start) < 15*time.Second*time.Duration(len(n.logs))/10_000, true)
	})
}
