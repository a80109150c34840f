package segment

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
	"kaasd/internal/storage/vfs"
)

var benchSizes = map[string]int{"1KiB": 1 << 10, "64KiB": 64 << 10, "1MiB": 1 << 20}

// batchOfSize returns a batch of about size bytes.
func batchOfSize(size int) record.Batch {
	b := record.NewBuilder(record.None)
	for n := 0; n < size; n += 1024 {
		b.Add(noon.UnixMilli(), nil, []byte(strings.Repeat("x", 1000)))
	}
	return b.Batch()
}

func benchLog(b *testing.B, flush storage.Flush) *Log {
	o := testOptions(vfs.OS(), b.TempDir())
	s := openStore(b, o)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	b.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			b.Error(err)
		}
	})
	c := defaultConfig()
	c.Flush, c.SegmentBytes = flush, 256<<20
	return openLog(b, s, c)
}

// trim deletes old records with the timer stopped, to bound disk use.
func trim(b *testing.B, l *Log) {
	if l.Size() > 1<<30 {
		b.StopTimer()
		if _, err := l.DeleteRecords(b.Context(), -1); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
}

func BenchmarkAppend(b *testing.B) {
	for name, size := range benchSizes {
		b.Run(name, func(b *testing.B) {
			l := benchLog(b, storage.FlushOS)
			batch := batchOfSize(size)
			b.SetBytes(int64(len(batch)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := l.Append(batch, noon); err != nil {
					b.Fatal(err)
				}
				trim(b, l)
			}
		})
	}
}

// BenchmarkAppendAlways measures one writer that waits for each fsync.
func BenchmarkAppendAlways(b *testing.B) {
	l := benchLog(b, storage.FlushAlways)
	batch := batchOfSize(64 << 10)
	b.SetBytes(int64(len(batch)))
	b.ReportAllocs()
	for b.Loop() {
		a, err := l.Append(batch, noon)
		if err == nil {
			err = l.Wait(context.Background(), a.NextOffset)
		}
		if err != nil {
			b.Fatal(err)
		}
		trim(b, l)
	}
}

// BenchmarkRead measures sequential reads.
func BenchmarkRead(b *testing.B) {
	tests := map[string]struct{ batch, ask int }{
		"64KiB": {64 << 10, 80 << 10}, "1MiB": {1 << 20, 1200 << 10}, "64x1KiB": {1 << 10, 64 << 10},
	}
	for name, tt := range tests {
		b.Run(name, func(b *testing.B) {
			l := benchLog(b, storage.FlushOS)
			for range (64 << 20) / tt.batch {
				if _, err := l.Append(batchOfSize(tt.batch), noon); err != nil {
					b.Fatal(err)
				}
			}
			offset, bytes, reads := int64(0), int64(0), int64(0)
			b.ReportAllocs()
			for b.Loop() {
				s, err := l.Read(b.Context(), storage.Read{Offset: offset, MaxBytes: tt.ask, AtLeast1: true})
				if err != nil {
					b.Fatal(err)
				}
				if _, err := s.Records.WriteTo(io.Discard); err != nil {
					b.Fatal(err)
				}
				bytes, reads = bytes+int64(s.Records.Size()), reads+1
				s.Records.Release()
				if offset = s.Next; offset == s.Offsets.End {
					offset = 0
				}
			}
			b.SetBytes(bytes / reads)
		})
	}
}

// BenchmarkStart measures Open after a clean shutdown.
func BenchmarkStart(b *testing.B) {
	for _, partitions := range []int32{0, 10_000} {
		b.Run(fmt.Sprint(partitions, " partitions"), func(b *testing.B) {
			o := testOptions(vfs.OS(), b.TempDir())
			s := openStore(b, o)
			for p := range partitions {
				l, err := s.Open(kafka.TopicPartition{Topic: "many", Partition: p}, ordersID, defaultConfig())
				if err != nil {
					b.Fatal(err)
				}
				if _, err := l.Append(batch(1, 0, "x"), noon); err != nil {
					b.Fatal(err)
				}
			}
			stop(b, s)
			b.ReportAllocs()
			for b.Loop() {
				s := openStore(b, o)
				b.StopTimer()
				stop(b, s)
				b.StartTimer()
			}
		})
	}
}

// BenchmarkRecover measures Open after a kill with 1 GiB of unsynced data.
func BenchmarkRecover(b *testing.B) {
	o := testOptions(vfs.OS(), b.TempDir())
	s := openStore(b, o)
	c := defaultConfig()
	c.Flush = storage.FlushOS
	l := openLog(b, s, c)
	part := batchOfSize(64 << 10)
	for range 1 << 30 / len(part) {
		if _, err := l.Append(part, noon); err != nil {
			b.Fatal(err)
		}
	}
	kill(s)
	b.SetBytes(1 << 30)
	for b.Loop() {
		s := openStore(b, o)
		if s.logs[orders].end.Load() == 0 {
			b.Fatal("nothing was recovered")
		}
		b.StopTimer()
		kill(s)
		b.StartTimer()
	}
}

// BenchmarkLookup measures timestamp lookups across sealed segments.
func BenchmarkLookup(b *testing.B) {
	o := testOptions(vfs.Memory(), "/data")
	s := openStore(b, o)
	c := defaultConfig()
	c.SegmentBytes = 1 << 20
	l := openLog(b, s, c)
	for i := range 16_000 {
		if _, err := l.Append(batch(10, int64(i)*10, "some value"), noon.Add(time.Duration(i))); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	for i := int64(0); b.Loop(); i++ {
		if t, err := l.OffsetFor(b.Context(), i*7919%160_000); err != nil || t.Offset < 0 {
			b.Fatal(t, err)
		}
	}
}

// BenchmarkCompact cleans 500,000 records with four records per key on average.
func BenchmarkCompact(b *testing.B) {
	for _, codec := range []record.Codec{record.None, record.LZ4, record.Zstd} {
		b.Run(codec.String(), func(b *testing.B) {
			c, rng := defaultConfig(), rand.New(rand.NewPCG(1, 2))
			c.Compact = true
			for b.Loop() {
				b.StopTimer()
				s := openStore(b, testOptions(vfs.Memory(), "/data"))
				s.ConfigureCleaner(compact.Options{Threads: 1, KeyMapBytes: 1 << 27, LoadFactor: 0.9, BufferBytes: 1 << 19, BytesPerSecond: 1e15, MemoryBytes: 1 << 27})
				l := openLog(b, s, c)
				for range 1000 {
					builder := record.NewBuilder(codec)
					for range 500 {
						builder.Add(0, fmt.Append(nil, rng.IntN(125_000)), fmt.Appendf(nil, "%0100x", rng.Uint64()))
					}
					appendBatch(b, l, builder.Batch())
				}
				l.rollAt(l.end.Load(), noon)
				b.SetBytes(l.Size())
				b.StartTimer()
				if s.cleaner.Round(b.Context(), time.Now) != 1 {
					b.Fatal("no pass ran")
				}
			}
		})
	}
}
