package segment

import (
	"errors"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/test/soak"
)

// The producers offer three times the disk, from a cold start.
func TestProducerThatOutrunsACachingDiskIsSlowedEvenly(t *testing.T) {
	soak.RacedInSoak(t)
	for name, tt := range map[string]struct {
		rate, deferred    float64
		partitions        int32
		connections, size int
		longest           time.Duration // of a request; the disk needs connections*size/rate for one of each
	}{
		"large batches":           {400e6, 0.5, 8, 4, 1e6, 100 * time.Millisecond},
		"one partition":           {100e6, 0.9, 1, 4, 1e6, 250 * time.Millisecond},
		"a fast cache":            {100e6, 0.9, 8, 4, 1e6, 250 * time.Millisecond},
		"no cache":                {60e6, 0, 8, 4, 1e6, 250 * time.Millisecond},
		"many on one partition":   {100e6, 0.5, 1, 1000, 16_000, time.Second},
		"many on many partitions": {100e6, 0.5, 200, 1000, 16_000, 1500 * time.Millisecond},
		"many connections":        {100e6, 0.9, 8, 1000, 16_000, 1500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			onSlowDisk(t, tt.rate, 0, func(d *slowStore) {
				d.slow.change(func() { d.slow.deferred = tt.deferred })
				logs := d.topic("busy", tt.partitions, storage.FlushInterval)
				busy := d.produce(newTeam("busy"), logs, tt.connections, tt.size, 3*tt.rate)
				time.Sleep(4 * time.Second) // the first backlog drains
				d.between("use of the disk", d.watch(4*time.Second, busy)/tt.rate, keptBusy, 1.05)
				d.atMost("the longest request", time.Duration(busy.ack.Load()), tt.longest)
				d.atMost("the longest wait for a sync", max(d.slow.longestUnsynced(), d.backlog.Age()), 3*time.Second)
			})
		})
	}
}

func TestSlowFlushesLeaveNoMoreUnsynced(t *testing.T) {
	for _, cost := range []time.Duration{3 * time.Millisecond, 10 * time.Millisecond, 30 * time.Millisecond} {
		onSlowDisk(t, 100e6, 0, func(d *slowStore) {
			d.slow.change(func() {
				d.slow.deferred = 0.9
				d.slow.perFlush = cost
			})
			busy := d.busy("busy", 1, 300e6)
			time.Sleep(4 * time.Second)
			d.watch(5*time.Second, busy)
			d.atMost("the longest request", time.Duration(busy.ack.Load()), 700*time.Millisecond)
			d.atMost("the longest wait for a sync", max(d.slow.longestUnsynced(), d.backlog.Age()), 3*time.Second)
		})
	}
}

func TestDurableWriteFindsTheCacheShort(t *testing.T) {
	onSlowDisk(t, 400e6, 0, func(d *slowStore) {
		d.slow.change(func() { d.slow.deferred = 0.5 })
		d.busy("busy", 1, 1200e6)
		time.Sleep(3 * time.Second)
		durable := newTeam("durable")
		d.produce(durable, d.topic("durable", 1, storage.FlushAlways), 1, 1000, 1400) // too rare to keep it short
		d.watch(5*time.Second, durable)
		d.atMost("a durable ack", time.Duration(durable.ack.Load()), 120*time.Millisecond)
	})
}

func TestTenantThatSlowsDownWaitsNoMore(t *testing.T) {
	for _, partitions := range []int32{1, 8} {
		onSlowDisk(t, 100e6, 0, func(d *slowStore) {
			busy := d.busy("busy", partitions, 200e6)
			time.Sleep(3 * time.Second)
			d.slow.change(func() { d.slow.rate = 300e6 })
			time.Sleep(3 * time.Second)
			if busy.waits.Swap(0) == 0 {
				d.t.Error("the tenant has not waited for the slow disk")
			}
			d.watch(3*time.Second, busy)
			d.neverWaited(busy)
		})
	}
}

// The bursts use half of the disk, and each fits the tenant's backlog.
func TestBurstsAfterABackfillWaitNoMore(t *testing.T) {
	onSlowDisk(t, 100e6, 0, func(d *slowStore) {
		logs := d.topic("shop", maxPhases, storage.FlushInterval) // so that some are always unsynced
		writer := newTeam("shop").writer
		b := batch(1, 0, strings.Repeat("x", 1e6))
		var flow turns.Flow
		burst := func(requests int) (waits int) {
			next := time.Now().Add(400 * time.Millisecond)
			for i := range requests {
				turn, done := d.AdmitProduce(writer, &flow, len(b))
				if turn != nil {
					waits++
					<-turn
				}
				_, err := logs[i%len(logs)].AppendWith(b, noon, storage.AppendOptions{Writer: writer})
				must(d.t, err)
				if done != nil {
					done()
				}
				time.Sleep(time.Millisecond)
			}
			time.Sleep(time.Until(next))
			return waits
		}
		if burst(300) == 0 {
			d.t.Error("the backfill has not waited for the disk")
		}
		for i := range 15 {
			if waits := burst(20); i >= 5 && waits > 0 {
				d.t.Errorf("burst %d waited %d times, want no wait", i, waits)
			}
		}
	})
}

func TestOnlyHeavyEarlyWritesFlushTheCache(t *testing.T) {
	for name, tt := range map[string]struct {
		flush storage.Flush
		rate  float64
		want  bool
	}{
		"busy":             {storage.FlushInterval, 120e6, true},
		"quiet":            {storage.FlushInterval, 5e6, false},
		"log.flush=always": {storage.FlushAlways, 120e6, false},
		"log.flush=os":     {storage.FlushOS, 120e6, false},
	} {
		onSlowDisk(t, 60e6, 0, func(d *slowStore) {
			logs := d.topic("events", 2, tt.flush)
			var flushed atomic.Bool
			d.slow.onFlush = func(name string) error {
				flushed.Store(true)
				if dir := path.Dir(name); dir != logs[0].dir() && dir != logs[1].dir() {
					d.t.Errorf("flushed through %s, which may be on another disk than the logs", name)
				}
				return nil
			}
			d.watch(5*time.Second, d.produce(newTeam("shop"), logs, 8, 1e6, tt.rate))
			if got := flushed.Load(); got != tt.want {
				d.t.Errorf("%s: got flushes=%t, want %t", name, got, tt.want)
			}
		})
	}
}

func noPeriodicSyncs(o *Options) { o.FlushInterval = 30 * time.Second }

func TestFlushOfTheCacheMakesNothingDurable(t *testing.T) {
	onSlowDisk(t, 60e6, 0, func(d *slowStore) {
		var flushed atomic.Bool
		d.slow.onFlush = func(string) error {
			flushed.Store(true)
			return nil
		}
		l := d.topic("busy", 1, storage.FlushInterval)[0]
		d.appendMiB(l, newTeam("busy").writer, 20)
		time.Sleep(time.Second)
		if point, age := l.currentEntry().recoveryPoint, d.backlog.Age(); !flushed.Load() || point != 0 || age != time.Second {
			d.t.Errorf("got flushes=%t, the recovery point %d and the age %v, want true, 0 and 1s", flushed.Load(), point, age)
		}
	}, noPeriodicSyncs)
}

// failNextFlush makes a new log flush the cache, which reports an error after 200 ms. As on Linux, later calls
// succeed. It returns once the flush has begun.
func (d *slowStore) failNextFlush() {
	var reported atomic.Bool
	begun := make(chan struct{})
	d.slow.onFlush = func(string) error {
		if reported.Swap(true) {
			return nil
		}
		close(begun)
		time.Sleep(200 * time.Millisecond)
		return errInjected
	}
	l := d.topic("flusher", 1, storage.FlushInterval)[0]
	d.appendMiB(l, newTeam("flusher").writer, 12)
	select {
	case <-begun:
	case <-time.After(time.Second):
		d.t.Error("the cache was not flushed")
	}
}

func TestFailedFlushFailsTheCleanersOutput(t *testing.T) {
	onSlowDisk(t, 60e6, 0, func(d *slowStore) {
		c := defaultConfig()
		c.Flush = storage.FlushInterval
		c.Compact = true
		c.SegmentBytes = 3 << 19
		l := openTopicOf(d.t, d.Store, nil, "compacted", 1, c)[0]
		d.appendMiB(l, newTeam("shop").writer, 2) // seals the first segment
		content := func(write func(record.Batch) error) ([]storage.AbortedTxn, error) {
			err := write(batch(1, 0, strings.Repeat("x", 2<<20)))
			d.failNextFlush()
			return nil, err
		}
		err := cleanable{l}.Replace(d.ctx, []compact.Segment{{Base: 0, Next: 1}}, nil, content)
		if !errors.Is(err, ErrSync) {
			d.t.Errorf("got %v, want the error of the flush", err)
		}
	}, noPeriodicSyncs)
}

func TestCacheIsStillFlushedAfterTheDiskHasSlowedDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := writeCache{flushing: make(orderedMutex, 1)}
		flushesIn10s := func(mibPerSecond time.Duration) (flushes int) {
			for range 10 * mibPerSecond {
				time.Sleep(time.Second / mibPerSecond)
				c.flushIfFull(1<<20, func() { flushes++ })
			}
			return flushes
		}
		flushesIn10s(1000)
		if got := flushesIn10s(20); got < 20 {
			t.Errorf("got %d flushes for 200 MiB, want about one for each 8 MiB", got)
		}
		if got := flushesIn10s(4); got > 1 {
			t.Errorf("got %d flushes for slow writes, want at most that of the earlier ones", got)
		}
	})
}
