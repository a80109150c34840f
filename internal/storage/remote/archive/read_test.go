package archive

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"path"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/object"
)

func TestReadSelectsWholeBatchesWithinLimits(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		rng := rand.New(rand.NewPCG(1, 1))
		for range 200 {
			f.append(sized(rng.IntN(1 << rng.IntN(19))))
		}
		f.checkpoint()
		equal(t, "fits one block", f.log.State().Size <= blockBytes, true)
		for range 500 {
			r := storage.Read{Offset: rng.Int64N(f.end), MaxBytes: rng.IntN(1 << rng.IntN(19)), AtLeast1: rng.IntN(2) == 0}
			limit, size := min(r.Offset+rng.Int64N(40), f.end), 0
			var want []record.Batch
			for i, b := range f.batches[r.Offset:limit] {
				if size += len(b); size <= r.MaxBytes || i == 0 && r.AtLeast1 {
					want = append(want, b)
				}
			}
			f.sameBatches(f.take(f.log.Read(t.Context(), r, limit, nil)), want)
		}
	})
}

func TestNarrowedRecordsYieldTheirHeaders(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1), sized(bufferBytes), sized(3), sized(4))
		s, err := f.read(0, storage.MissWait)
		must(t, err)
		s.Records, s.Next = s.Records.Narrow(len(f.batches[0]), len(f.batches[1])+len(f.batches[2])), 3
		var offsets []int64
		for header, err := range s.Records.Headers() {
			must(t, err)
			offsets = append(offsets, header.BaseOffset())
		}
		equal(t, "offsets", offsets, []int64{1, 2})
		f.sameBatches(f.take(s, nil), f.batches[1:3])
	})
}

func TestMissesShareOneLoadAndReadAhead(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		for range readAheadBlocks + 3 {
			f.checkpoint(sized(10))
		}
		gets := f.countGets()
		s, err := f.read(0, storage.MissSkip)
		must(t, err)
		sleep(time.Minute)
		equal(t, "result of MissSkip", s, storage.Slice{})
		equal(t, "GETs after MissSkip", gets.Load(), 0)

		for range 3 {
			s, err = f.read(0, storage.MissLoad)
			must(t, err)
		}
		<-s.Loading
		equal(t, "GETs after three misses", gets.Load(), 1)
		f.sameBatches(f.take(f.read(0, storage.MissLoad)), f.batches[:1])

		sleep(time.Second)
		equal(t, "GETs after a hit", gets.Load(), 1+8)
		f.sameBatches(f.take(f.read(readAheadBlocks, storage.MissSkip)), f.batches[readAheadBlocks:][:1])
	})
}

func TestReadAheadShrinksWhileItsBlocksAreEvictedUnread(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.configure(func(c *storage.Config) { c.SegmentAge = time.Millisecond }) // prevents merges
		for range 30 {
			f.checkpoint(sized(10))
			sleep(time.Second)
		}
		gets := f.countGets()
		readAhead := func(offset int64) int64 {
			before := gets.Load()
			f.take(f.read(offset, storage.MissWait))
			sleep(time.Second)
			return int64(gets.Load()-before) - 1
		}
		evictAll := func() {
			f.store.blocks.reserve(f.options.CacheBytes)
			f.store.blocks.reserve(-f.options.CacheBytes)
		}
		equal(t, "blocks at the end of the log", readAhead(28), 1)
		f.take(f.read(29, storage.MissLoad))
		evictAll()
		equal(t, "blocks after used ones were evicted", readAhead(0), readAheadBlocks)
		evictAll()
		equal(t, "blocks after unused ones were evicted", readAhead(10), crowdedReadAheadBlocks)
		sleep(crowdedFor)
		equal(t, "blocks later", readAhead(20), readAheadBlocks)
	})
}

func TestCanceledReaderDoesNotCancelTheLoad(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(10))
		gets := f.countGets()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := f.log.Read(ctx, storage.Read{AtLeast1: true}, 1, nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want the context's error", err)
		}
		f.sameBatches(f.readAll(), f.batches)
		equal(t, "GETs", gets.Load(), 1)
	})
}

func TestPendingLoadsAreBounded(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.configure(func(c *storage.Config) { c.SegmentBytes = 1 })
		for range maxPendingLoads + 10 {
			f.append(sized(1))
		}
		f.checkpoint()
		gets := f.countGets()
		var wg sync.WaitGroup
		for i := range f.end {
			wg.Go(func() { f.sameBatches(f.take(f.read(i, storage.MissWait)), f.batches[i:i+1]) })
		}
		sleep(time.Millisecond)
		_, pending := f.store.blocks.stats()
		running := gets.Load()
		wg.Wait()
		equal(t, "pending loads", pending, maxPendingLoads)
		equal(t, "running loads", running, maxRunningLoads)
	})
}

func TestCacheEvictsOnlyUnusedBlocks(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.options.CacheBytes = 2 * blockBytes
		f.checkpoint(sized(3<<20), sized(blockBytes), sized(3<<20), sized(3<<20))
		f.restart()
		held, err := f.read(0, storage.MissWait)
		must(t, err)
		f.sameBatches(f.readAll(), f.batches)
		files, err := f.options.FS.ReadDir(f.options.Dir)
		equal(t, "cached files", len(files), 2)
		f.sameBatches(f.take(held, err), f.batches[:1])
	})
}

func TestDamagedSegmentFailsOnlyItsRange(t *testing.T) {
	const large = blockBytes / 2 // two of them need an index
	for name, tt := range map[string]struct {
		size   int
		damage func(f *fixture, name string, data []byte)
	}{
		"missing": {10, func(f *fixture, name string, _ []byte) { must(f.t, f.objects.Delete(f.t.Context(), name)) }},
		"truncated": {10, func(f *fixture, name string, data []byte) {
			must(f.t, object.Write(f.t.Context(), f.objects, name, data[:70]))
		}},
		"base offset": {10, func(f *fixture, name string, _ []byte) { f.objects.Corrupt(name, 7) }},
		"length":      {10, func(f *fixture, name string, _ []byte) { f.objects.Corrupt(name, 8) }},
		"record":      {10, func(f *fixture, name string, _ []byte) { f.objects.Corrupt(name, 75) }},
		"index":       {large, func(f *fixture, name string, _ []byte) { f.objects.Corrupt(name, -6) }},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, f *fixture) {
				f.checkpoint(sized(tt.size), sized(tt.size))
				f.checkpoint(sized(1))
				name := f.segments()[0].id.name(f.log.id, segmentSuffix)
				backup, err := object.Read(t.Context(), f.objects, name)
				must(t, err)
				tt.damage(f, name, backup)

				s, err := f.read(0, storage.MissLoad)
				must(t, err)
				<-s.Loading
				_, err = f.read(0, storage.MissLoad)
				equal(t, "error", kafka.CodeOf(err), kafka.KafkaStorageError)
				equal(t, "damaged objects", testutil.ToFloat64(f.store.metrics.damaged), 1)
				f.sameBatches(f.take(f.read(2, storage.MissWait)), f.batches[2:])

				must(t, object.Write(t.Context(), f.objects, name, backup))
				f.sameBatches(f.readAll(), f.batches)
			})
		})
	}
}

func TestCachedReadsContinueWhileStoreIsDown(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1))
		f.readAll()
		f.checkpoint(sized(2))
		f.bucket.CutOff()
		f.sameBatches(f.take(f.read(0, storage.MissWait)), f.batches[:1])
		_, err := f.read(1, storage.MissWait)
		equal(t, "error", kafka.CodeOf(err), kafka.KafkaStorageError)
		equal(t, "damaged objects", testutil.ToFloat64(f.store.metrics.damaged), 0)

		f.bucket.Restore()
		sleep(failureLifetime)
		s, err := f.read(1, storage.MissLoad)
		must(t, err)
		<-s.Loading
		f.sameBatches(f.take(f.read(1, storage.MissLoad)), f.batches[1:])
	})
}

func TestLostCacheIsLoadedAgain(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.checkpoint(sized(1))
		f.readAll()
		must(t, errors.Join(f.options.FS.Remove(path.Join(f.options.Dir, "1")), f.options.FS.Remove(f.options.Dir)))
		_, err := f.read(0, storage.MissWait)
		equal(t, "error", kafka.CodeOf(err), kafka.KafkaStorageError)
		f.sameBatches(f.readAll(), f.batches)
	})
}

func timed(timestamps ...int64) record.Batch {
	b := record.NewBuilder(record.Snappy)
	for _, ts := range timestamps {
		b.Add(ts, nil, []byte("value"))
	}
	return b.Batch()
}

func TestTimestampLookupsIgnoreDeletedRecords(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		times := []int64{10, 90, 20, 70, 30, 70, 50, 5}
		f.checkpoint(timed(times[:3]...), timed(times[3]))
		f.checkpoint(timed(times[4:6]...))
		f.checkpoint(timed(times[6:]...))
		for start := range f.end + 1 {
			_, err := f.log.DeleteRecords(t.Context(), start)
			must(t, err)
			newest := storage.NoTimeOffset
			for ts := int64(0); ts < 100; ts += 5 {
				want := storage.NoTimeOffset
				for i := f.end - 1; i >= start; i-- {
					if times[i] >= ts {
						want = storage.TimeOffset{Offset: i, Timestamp: times[i], Epoch: 1}
						newest = want
					}
				}
				got, err := f.log.OffsetFor(t.Context(), ts)
				must(t, err)
				equal(t, "OffsetFor", got, want)
			}
			got, err := f.log.MaxTimestamp(t.Context())
			must(t, err)
			equal(t, "MaxTimestamp", got, newest)
		}
	})
}

func TestImportCorrectsUnderstatedTimestamps(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		const crcAt, maxTimestampAt = 17, 35
		b := timed(10, 50)
		binary.BigEndian.PutUint64(b[maxTimestampAt:], 10)
		binary.BigEndian.PutUint32(b[crcAt:], b.Sum())
		f.append(b)
		im := f.log.Import()
		must(t, im.Add(t.Context(), f.pending(), Origin{ValidatedEpoch: 2}))
		must(t, im.Flush(t.Context()))
		f.restart()
		got, err := f.log.OffsetFor(t.Context(), 40)
		must(t, err)
		equal(t, "OffsetFor", got, storage.TimeOffset{Offset: 1, Timestamp: 50, Epoch: 1})
	})
}
