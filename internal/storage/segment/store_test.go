package segment

import (
	"bytes"
	"context"
	"hash/crc32"
	"iter"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

var (
	orders   = kafka.TopicPartition{Topic: "orders", Partition: 0}
	ordersID = kafka.TopicID{1, 2, 3}
	noon     = time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
)

// defaultConfig has Kafka's default sizes and unlimited retention.
func defaultConfig() storage.Config {
	return storage.Config{Flush: storage.FlushInterval, SegmentBytes: 1 << 30, IndexIntervalBytes: 4096, RetentionAge: -1, RetentionBytes: -1}
}

func testOptions(fsys vfs.FS, dir string) Options {
	o := DefaultOptions()
	o.FS, o.Dir, o.DiskReserve = fsys, dir, 0
	return o
}

// withoutWAL gives each commit its own sync.
func withoutWAL(o Options) Options {
	o.WALBytes = 0
	return o
}

func openStore(t testing.TB, o Options) *Store {
	t.Helper()
	s, err := Open(o, zap.NewNop(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// stop shuts a store down cleanly.
func stop(t testing.TB, s *Store) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := s.Run(ctx); err != nil {
		t.Fatal(err)
	}
}

// syncFiles makes a log durable without the WAL.
func syncFiles(t testing.TB, l storage.Log) {
	t.Helper()
	must(t, l.(*Log).sync(true))
}

// kill abandons a store as if its process had died.
func kill(s *Store) { s.lock.Close() }

func openLog(t testing.TB, s *Store, c storage.Config) *Log {
	t.Helper()
	l, err := s.Open(orders, ordersID, c)
	if err != nil {
		t.Fatal(err)
	}
	return l.(*Log)
}

// batch returns n records with timestamps ts, ts+1 and so on.
func batch(n int, ts int64, value string) record.Batch {
	b := record.NewBuilder(record.None)
	for i := range n {
		b.Add(ts+int64(i), nil, []byte(value))
	}
	return b.Batch()
}

func appendBatch(t testing.TB, l storage.Log, b record.Batch) storage.Appended {
	t.Helper()
	a, err := l.Append(b, noon)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// values returns the values from offset on and fails on offset gaps.
func values(t testing.TB, l storage.Log, offset int64) []string {
	t.Helper()
	end, list := l.Offsets().HighWatermark, []string{}
	for at, v := range valuesAt(t, l, offset) {
		if at != offset {
			t.Fatalf("got offset %d, want %d", at, offset)
		}
		offset++
		list = append(list, v)
	}
	if offset < end {
		t.Fatalf("the log ends at %d, reading ended at %d", end, offset)
	}
	return list
}

// valuesAt yields offsets and values from offset on, allowing gaps.
func valuesAt(t testing.TB, l storage.Log, offset int64) iter.Seq2[int64, string] {
	return func(yield func(int64, string) bool) {
		for offset < l.Offsets().HighWatermark {
			batches, s := readOnce(t, l, storage.Read{Offset: offset, MaxBytes: 1 << 20, AtLeast1: true})
			for _, b := range batches {
				for r, err := range b.Records() {
					if err != nil {
						t.Fatal(err)
					}
					if r.Offset >= offset && !yield(r.Offset, string(r.Value)) {
						return
					}
				}
			}
			offset = s.Next
		}
	}
}

// readOnce returns the batches of one non-empty read.
func readOnce(t testing.TB, l storage.Log, r storage.Read) ([]record.Batch, storage.Slice) {
	s, err := l.Read(t.Context(), r)
	if err != nil || s.Records == nil {
		t.Fatalf("read at %d: %v", r.Offset, err)
	}
	defer s.Records.Release()
	var buf bytes.Buffer
	n, err := s.Records.WriteTo(&buf)
	if err != nil || int(n) != s.Records.Size() || int(n) != buf.Len() {
		t.Fatalf("WriteTo: %d bytes of %d, %v", n, s.Records.Size(), err)
	}
	var batches []record.Batch
	for rest := buf.Bytes(); len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Next(rest); err == nil {
			err = b.Check()
		}
		if err != nil {
			t.Fatal(err)
		}
		batches = append(batches, b)
	}
	return batches, s
}

var nop = zap.NewNop()

func crc(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestStartupRemovesTempFiles(t *testing.T) {
	o := killed(t)
	kept := map[string]bool{"checkpoint.tmp": false, "clean.tmp": false, "meta.properties.tmp": false,
		"orders-0/00000000000000000000.index.tmp": false, "notes.tmp": true}
	for name := range kept {
		must(t, vfs.WriteFile(o.FS, "/data/"+name, []byte("x")))
	}
	defer stop(t, openStore(t, o))
	for name, want := range kept {
		if got := vfs.Exists(o.FS, "/data/"+name); got != want {
			t.Errorf("%s exists = %v, want %v", name, got, want)
		}
	}
}
