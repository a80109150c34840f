package remote

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/vfs"
)

func TestWALIsDeletedAfterCheckpoints(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.CheckpointInterval, c.options.GCDelay = time.Minute, 10*time.Second
		n := c.start()
		logs := n.ownAll(3)
		c.commit(logs[0], "a")
		c.commit(logs[2], "deleted")
		c.must(n.Delete(partition(2).TopicPartition, partition(2).ID))
		time.Sleep(30 * time.Second)
		c.commit(logs[1], "b")
		c.commit(logs[0], "c")
		time.Sleep(35 * time.Second)
		equal(c, "checkpointed", []bool{c.root(0).Manifest != "", c.root(1).Manifest != ""}, []bool{true, false})
		equal(c, "objects during the delay", n.walObjects(), 4)
		time.Sleep(10 * time.Second)
		equal(c, "objects from the oldest tail on", n.walObjects(), 2)
		time.Sleep(30 * time.Second)
		equal(c, "objects at the end", n.walObjects(), 0)

		unexpected := fault.Fault{After: func() { c.Error("recent reads and idle logs must not call the stores") }}
		n.kv.SetHook(once[kvtest.Call](unexpected))
		n.bucket.SetHook(once[objecttest.Call](unexpected))
		time.Sleep(2 * time.Minute)
		equal(c, "values", c.values(logs[0])+c.values(logs[1]), "acb")
	})
}

func TestEvictedBatchesAreDownloaded(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.CacheBytes = 256 << 10
		n := c.start()
		l := n.own(0)
		var want strings.Builder
		for _, letter := range "abcdefghijklmnopqrstuvwxyz" {
			value := strings.Repeat(string(letter), 50<<10)
			c.commit(l, value)
			want.WriteString(value)
		}
		equal(c, "values are intact", c.values(l) == want.String(), true)
		equal(c, "the spool is within its capacity", n.session.Load().spool.Size() <= c.options.spoolBytes(), true)
	})
}

func TestFullDiskLosesNothing(t *testing.T) {
	simulate(t, func(c *cluster) {
		disk := vfs.NewCrash(c.options.Dir)
		c.options.FS = disk
		l := c.start().own(0)
		disk.Fail(func(string) error { return vfs.ErrFull })
		c.commit(l, "a")
		equal(c, "read", c.readCode(l, 0), kafka.KafkaStorageError)
		disk.Fail(nil)
		time.Sleep(time.Second)
		equal(c, "values", c.values(l), "a")
	})
}

func TestCheckpointReplacesCorruptLocalCopy(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.FS, c.options.CheckpointInterval = vfs.Memory(), time.Second
		n := c.start()
		c.commit(n.own(0), "a")
		file, err := c.options.FS.OpenWrite("/data/cluster-cache/wal/1")
		c.must(err)
		_, err = file.WriteAt([]byte("rot"), 65)
		c.must(err)
		time.Sleep(3 * time.Second)
		equal(c, "checkpointed", c.root(0).Manifest != "", true)
		n.kill()
		equal(c, "values", c.values(c.start().own(0)), "a")
	})
}

// failOver commits each byte of values in an object of its own, kills the owner and returns
// its successor.
func (c *cluster) failOver(values string) (*node, storage.Log) {
	old := c.start()
	l := old.own(0)
	for _, value := range values {
		c.commit(l, string(value))
	}
	old.kill()
	n := c.start()
	return n, n.own(0)
}

func TestCorruptBlockIsNeverSkipped(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.CacheBytes = 1 << 20
		n, l := c.failOver("abc")
		name := wal.ObjectName("node1", 2)
		intact, err := object.Read(c.Context(), c.bucket, name)
		c.must(err)
		c.bucket.Corrupt(name, -1)
		c.commit(l, "d")
		for offset, want := range []kafka.Code{kafka.NoError, kafka.KafkaStorageError, kafka.NoError} {
			equal(c, "read", c.readCode(l, int64(offset)), want)
		}
		c.commit(n.own(1), strings.Repeat("x", 400<<10))
		time.Sleep(2 * inheritedAge)
		equal(c, "append", appendCode(l), kafka.KafkaStorageError)
		equal(c, "damaged logs", n.session.Load().damagedLogs(), 1)
		equal(c, "capacity for other logs", n.hasCapacity(), true)

		c.must(object.Write(c.Context(), c.bucket, name, intact))
		time.Sleep(damagedRetryDelay)
		c.commit(l, "e")
		equal(c, "values after restoring the object", c.values(l), "abcde")
	})
}

func TestInheritedCheckpointsYieldToTakeovers(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, _ := c.failOver("a")
		n.kv.SetHook(once[kvtest.Call](fault.Fault{Delay: 3*inheritedAge + scanInterval/2}))
		n.own(1)
		equal(c, "checkpointed during a takeover", c.root(0).Manifest != "", false)
		time.Sleep(scanInterval)
		equal(c, "checkpointed afterwards", c.root(0).Manifest != "", true)
	})
}

func TestMissOnInheritedTail(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, l := c.failOver("a")
		gets := n.count(objecttest.Get)
		read := func(miss storage.Miss) storage.Slice {
			s, err := l.Read(c.Context(), storage.Read{AtLeast1: true, Miss: miss})
			c.must(err)
			return s
		}
		equal(c, "MissSkip", read(storage.MissSkip), storage.Slice{Offsets: l.Offsets()})
		time.Sleep(time.Second)
		equal(c, "downloads", gets.Load(), 0)
		<-read(storage.MissLoad).Loading
		equal(c, "next offset once loaded", read(storage.MissSkip).Next, 1)
	})
}

func TestBlockingReadWaitsForAllBlocks(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, l := c.failOver("abc")
		n.bucket.SetHook(func(call objecttest.Call) (f fault.Fault) {
			if call.Name == wal.ObjectName("node1", 2) {
				f.Delay = time.Second
			}
			return f
		})
		batches, _, err := readBatches(c.Context(), l, 0)
		c.must(err)
		equal(c, "batches", len(batches), 3)
	})
}

func TestFailedDownloadIsRepeated(t *testing.T) {
	simulate(t, func(c *cluster) {
		n, l := c.failOver("a")
		n.bucket.SetHook(once[objecttest.Call](fault.Fault{Outcome: fault.Fail}))
		equal(c, "values", c.values(l), "a")
	})
}

func TestTimestampsSpanArchiveAndTail(t *testing.T) {
	simulate(t, func(c *cluster) {
		_, l := c.failOver("bm")
		time.Sleep(2 * inheritedAge)
		for _, step := range []struct {
			value  string
			newest int64
		}{{"m", 1}, {"x", 3}, {"c", 3}} {
			c.commit(l, step.value)
			got, err := l.MaxTimestamp(c.Context())
			c.must(err)
			equal(c, "MaxTimestamp", got.Offset, step.newest)
		}
		for ts, want := range map[int64]int64{'a': 0, 'c': 1, 'n': 3, 'y': -1} {
			got, err := l.OffsetFor(c.Context(), ts)
			c.must(err)
			equal(c, "OffsetFor", got.Offset, want)
		}
	})
}

func TestCompactionHidesCachedBatches(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.config.Compact, c.config.SegmentAge = true, time.Second
		n := c.start()
		n.ConfigureCleaner(compact.Options{
			Threads: 1, Backoff: time.Second, KeyMapBytes: 1 << 16, LoadFactor: 0.9, BufferBytes: 1 << 16, BytesPerSecond: 1e9, MemoryBytes: 1 << 20,
		})
		l := n.own(0)
		c.commit(l, "a")
		c.commit(l, "b")
		time.Sleep(10 * time.Second)
		c.commit(l, "c")
		equal(c, "values", c.values(l), "bc")
	})
}
