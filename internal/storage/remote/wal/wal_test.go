package wal

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
)

var (
	orders = LogID{kafka.TopicID{1}, 3}
	groups = LogID{kafka.TopicID{2}, 0}
	marker = record.NewMarker(7, 1, record.Marker{Commit: true, CoordinatorEpoch: 2}, 1000)
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func batchOf(value string) record.Batch {
	return record.NewBuilder(record.None).Add(1000, nil, []byte(value)).Batch()
}

func upload(t *testing.T, bucket object.Bucket, e *Encoder, b *Buffer) {
	o := e.Encode(b)
	must(t, bucket.Put(t.Context(), ObjectName("a", o.Number), o, o.Size()))
	b.Free()
}

// readLogs returns the concatenated batches of each log in a range of objects.
func readLogs(bucket object.Bucket, first, last int64) (map[LogID][]byte, error) {
	r, logs := Reader{bucket, "a"}, map[LogID][]byte{}
	for d, err := range r.Directories(context.Background(), first, last) {
		if err != nil {
			return nil, err
		}
		for _, b := range d.Blocks {
			var content bytes.Buffer
			if err := r.CopyBlock(context.Background(), &content, d.Number, b.Extent, nil); err != nil {
				return nil, err
			}
			for _, run := range b.Runs {
				for position, header := range run.Headers() {
					rest := content.Bytes()[position:][len(header):header.Size()]
					logs[run.Log] = append(append(logs[run.Log], header...), rest...)
				}
			}
		}
	}
	return logs, nil
}

func checkLogs(t *testing.T, bucket object.Bucket, first, last int64, want map[LogID][]byte) {
	t.Helper()
	got, err := readLogs(bucket, first, last)
	must(t, err)
	if !cmp.Equal(got, want, cmp.Comparer(bytes.Equal)) {
		t.Errorf("objects %d to %d do not hold the batches that were written", first, last)
	}
}

func TestBatchesKeepTheirOrder(t *testing.T) {
	rng, bucket, want := rand.New(rand.NewPCG(1, 2)), objecttest.NewMemory(), map[LogID][]byte{}
	var b Buffer
	for !b.Full() {
		id, batch := LogID{kafka.TopicID{byte(rng.IntN(3))}, rng.Int32N(3)}, marker
		if rng.IntN(4) > 0 {
			batch = batchOf(strings.Repeat("x", rng.IntN(1<<rng.IntN(22))))
		}
		b.Add(id, id.Topic == groups.Topic, batch)
		want[id] = append(want[id], batch...)
	}
	upload(t, bucket, new(Encoder), &b)
	checkLogs(t, bucket, 1, 1, want)
}

func TestSummariesSaveReads(t *testing.T) {
	for _, tt := range []struct{ batches, first, last, reads int64 }{
		{1, 1, 0, 0},
		{1, 1, 31, 30},
		{1, 32, 33, 2},
		{1, 30, 320, 10},
		{2400, 1, 32, 2 * 4}, // the summary has space for 28, and each object takes two reads
	} {
		bucket, want := objecttest.NewFaulty(objecttest.NewMemory()), map[LogID][]byte{}
		var e Encoder
		for n := int64(1); n <= tt.last; n++ {
			b, batch := new(Buffer), batchOf("x")
			batch.Stamp(n, 0)
			for range tt.batches {
				if b.Add(orders, false, batch); n >= tt.first {
					want[orders] = append(want[orders], batch...)
				}
			}
			upload(t, bucket, &e, b)
		}
		var reads atomic.Int64
		bucket.SetFault(fault.Fault{After: func() { reads.Add(1) }})
		checkLogs(t, bucket, tt.first, tt.last, want)
		if got := reads.Load() - (tt.last - tt.first + 1); got != tt.reads {
			t.Errorf("%+v: %d directory reads", tt, got)
		}
	}
}

// version1 returns object 1 of a WAL in the first format. The file must never change.
func version1(t testing.TB) []byte {
	raw, err := os.ReadFile("testdata/version1.wal")
	must(t, err)
	return raw
}

func bucketWith(t *testing.T, n int64, raw []byte) *objecttest.Memory {
	bucket := objecttest.NewMemory()
	must(t, object.Write(t.Context(), bucket, ObjectName("a", n), raw))
	return bucket
}

const rootVersion1 = `{"version":1,"manifest":"m","sources":[{"incarnation":"a","epoch":4}]}`

func TestVersion1IsReadable(t *testing.T) {
	checkLogs(t, bucketWith(t, 1, version1(t)), 1, 1, map[LogID][]byte{orders: append(batchOf("order"), marker...), groups: batchOf("offset")})
	if got, err := DecodeRoot([]byte(rootVersion1)); err != nil || !cmp.Equal(got, Root{"m", []Source{{"a", 4}}}) {
		t.Errorf("DecodeRoot = %v, %v", got, err)
	}
	if got, err := DecodeNumber([]byte("1:00000000000000000042")); err != nil || got != 42 {
		t.Errorf("DecodeNumber = %v, %v; want 42", got, err)
	}
	if got, err := ParseLogKey("log/AQAAAAAAAAAAAAAAAAAAAA/3"); err != nil || got != orders {
		t.Errorf("ParseLogKey = %v, %v; want %v", got, err, orders)
	}
}

func TestNewerVersionIsReported(t *testing.T) {
	raw := version1(t)
	raw[5] = 2
	_, objectErr := readLogs(bucketWith(t, 1, raw), 1, 1)
	_, rootErr := DecodeRoot([]byte(`{"version":2,"manifest":[]}`))
	_, numberErr := DecodeNumber([]byte("2:x"))
	for _, err := range []error{objectErr, rootErr, numberErr} {
		if err == nil || !strings.Contains(err.Error(), "format version 2") {
			t.Errorf("error = %v, want one about the version", err)
		}
	}
}

func TestDamageIsDetected(t *testing.T) {
	raw := version1(t)
	for i := range raw {
		bucket := bucketWith(t, 1, raw)
		bucket.Corrupt(ObjectName("a", 1), i)
		if _, err := readLogs(bucket, 1, 1); err == nil {
			t.Errorf("a change of byte %d was not detected", i)
		}
		if _, err := readLogs(bucketWith(t, 1, raw[:i]), 1, 1); !errors.Is(err, ErrCorrupt) {
			t.Errorf("truncated to %d bytes: error = %v, want ErrCorrupt", i, err)
		}
	}
	if _, err := readLogs(bucketWith(t, 2, raw), 2, 2); !errors.Is(err, ErrCorrupt) {
		t.Errorf("under another name: error = %v, want ErrCorrupt", err)
	}
}

func FuzzDirectories(f *testing.F) {
	raw := version1(f)
	size, err := headSize(raw)
	must(f, err)
	f.Add(raw)
	f.Add(raw[headerSize:size])
	f.Fuzz(func(t *testing.T, raw []byte) {
		list, err := decodeHead(raw)
		if err != nil { // few inputs pass the checksum
			if list, err = decodeDirectories(raw); err != nil {
				return
			}
		}
		for _, d := range list {
			for _, b := range d.Blocks {
				for _, run := range b.Runs {
					for position, header := range run.Headers() {
						if position < 0 || position+header.Size() > b.Size {
							t.Errorf("a batch of %d bytes at %d is outside its block of %d", header.Size(), position, b.Size)
						}
					}
				}
			}
		}
	})
}

func FuzzKeys(f *testing.F) {
	f.Add([]byte(rootVersion1))
	f.Add(EncodeNumber(42))
	f.Add([]byte(LogKey(orders)))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if r, err := DecodeRoot(raw); err == nil {
			if again, err := DecodeRoot(r.Encode()); err != nil || !bytes.Equal(again.Encode(), r.Encode()) {
				t.Errorf("root %v became %v, %v", r, again, err)
			}
		}
		if n, err := DecodeNumber(raw); err == nil && bytes.Compare(raw, EncodeNumber(n+1)) >= 0 {
			t.Errorf("%q does not sort before the next number", raw)
		}
		if id, err := ParseLogKey(string(raw)); err == nil && LogKey(id) != string(raw) {
			t.Errorf("key %q became %q", raw, LogKey(id))
		}
	})
}

func TestOnlySmallSummariesAreReadFarAhead(t *testing.T) {
	const latency = 30 * time.Millisecond
	for name, tt := range map[string]struct {
		objects, batches int
		rounds           time.Duration
	}{
		"the longest WAL by default": {2400, 1, 1},
		"no last summary":            {2399, 1, 3},
		"beyond the window":          {(readAhead + 1) * summaryInterval, 1, 2},
		"large summaries":            {3 * largeReadAhead * summaryInterval, 150, 1 + 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			bucket := objecttest.NewFaulty(objecttest.NewMemory())
			batch := batchOf("x")
			var e Encoder
			for range tt.objects {
				var b Buffer
				for range tt.batches {
					b.Add(orders, false, batch)
				}
				upload(t, bucket, &e, &b)
			}
			bucket.SetFault(fault.Fault{Delay: latency})
			directories := Reader{bucket, "a"}.Directories(t.Context(), 1, int64(tt.objects))
			for range directories {
				break // ends the reads that wait for their turn
			}
			start, read := time.Now(), 0
			for d, err := range directories {
				must(t, err)
				read++
				if d.Number != int64(read) {
					t.Fatalf("%s: got object %d, want %d", name, d.Number, read)
				}
			}
			if took := time.Since(start); read != tt.objects || took != tt.rounds*latency {
				t.Errorf("%s: got %d directories in %v, want %d in %v", name, read, took, tt.objects, tt.rounds*latency)
			}
		})
	}
}
