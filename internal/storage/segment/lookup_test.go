package segment

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// modelRecord is a record in the reference model for lookups.
type modelRecord struct{ offset, ts int64 }

// randomLog appends batches with out-of-order timestamps in all codecs.
func randomLog(t *testing.T, l storage.Log, rng *rand.Rand) []modelRecord {
	t.Helper()
	codecs := []record.Codec{record.None, record.Gzip, record.Snappy, record.LZ4, record.Zstd}
	var all []modelRecord
	for range 120 {
		b := record.NewBuilder(codecs[rng.IntN(len(codecs))])
		for range 1 + rng.IntN(6) {
			ts := 1000 + int64(len(all)) + rng.Int64N(300) - 150
			b.Add(ts, nil, []byte("value"))
			all = append(all, modelRecord{int64(len(all)), ts})
		}
		appendBatch(t, l, b.Batch())
	}
	return all
}

func firstSince(all []modelRecord, ts, start int64) storage.TimeOffset {
	for _, r := range all {
		if r.ts >= ts && r.offset >= start {
			return storage.TimeOffset{Offset: r.offset, Timestamp: r.ts}
		}
	}
	return storage.TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}
}

func newestOf(all []modelRecord, start int64) storage.TimeOffset {
	best := storage.TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}
	for _, r := range all {
		if r.offset >= start && r.ts > best.Timestamp {
			best = storage.TimeOffset{Offset: r.offset, Timestamp: r.ts}
		}
	}
	return best
}

func TestLookupsAgainstModel(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			o := testOptions(vfs.Memory(), "/data")
			c := defaultConfig()
			c.SegmentBytes, c.IndexIntervalBytes = 2000, 150
			s := openStore(t, o)
			l := openLog(t, s, c)
			rng := rand.New(rand.NewPCG(seed, 1))
			all := randomLog(t, l, rng)
			check := func(l storage.Log, start int64) {
				t.Helper()
				for range 200 {
					ts := 800 + rng.Int64N(int64(len(all))+500)
					got, err := l.OffsetFor(t.Context(), ts)
					if err != nil {
						t.Fatal(err)
					}
					if diff := cmp.Diff(firstSince(all, ts, start), got); diff != "" {
						t.Fatalf("ts %d, start %d: %s", ts, start, diff)
					}
				}
				got, err := l.MaxTimestamp(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(newestOf(all, start), got); diff != "" {
					t.Fatalf("start %d: %s", start, diff)
				}
			}
			check(l, 0)
			stop(t, s)
			s = openStore(t, o) // from the index files
			l = openLog(t, s, c)
			check(l, 0)
			for start := int64(20); start < int64(len(all)); start += 37 {
				if _, err := l.DeleteRecords(t.Context(), start); err != nil {
					t.Fatal(err)
				}
				check(l, start)
			}
			kill(s)
			s = openStore(t, o) // from rebuilt indexes
			l = openLog(t, s, c)
			check(l, l.Offsets().Start)
			stop(t, s)
		})
	}
}

func TestLookupEdgeCases(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	l := openLog(t, s, defaultConfig())
	none := storage.TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}
	expect := func(what string, want storage.TimeOffset, got storage.TimeOffset, err error) {
		t.Helper()
		if err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", what, got, err, want)
		}
	}
	got, err := l.OffsetFor(t.Context(), 0)
	expect("empty", none, got, err)
	got, err = l.MaxTimestamp(t.Context())
	expect("empty, newest", none, got, err)

	bad := record.NewBuilder(record.Gzip).Add(500, nil, []byte("x")).Batch()
	copy(bad[record.HeaderSize:], "this is not gzip") // the next line fixes the CRC
	bad.StampAppendTime(500)
	appendBatch(t, l, bad)
	got, err = l.OffsetFor(t.Context(), 400)
	expect("undecodable batch", storage.TimeOffset{Offset: 0, Timestamp: 500}, got, err)

	c := defaultConfig()
	c.AppendTime = true
	l.Configure(c)
	appendBatch(t, l, batch(3, 7, "x"))
	got, err = l.OffsetFor(t.Context(), 501)
	expect("append time", storage.TimeOffset{Offset: 1, Timestamp: noon.UnixMilli()}, got, err)
	got, err = l.OffsetFor(t.Context(), noon.UnixMilli()+1)
	expect("later than all", none, got, err)
	stop(t, s)
}

func TestLookupsAfterIndexIsHalved(t *testing.T) {
	o := testOptions(vfs.Memory(), "/data")
	c := defaultConfig()
	c.IndexIntervalBytes = 1
	s := openStore(t, o)
	l := openLog(t, s, c)
	const n = 5000
	for i := range n {
		appendBatch(t, l, batch(1, 1000+int64(i), fmt.Sprintf("%0250d", i)))
	}
	check := func(l storage.Log) {
		t.Helper()
		for i := int64(0); i < n; i += 61 {
			batches, _ := readOnce(t, l, storage.Read{Offset: i, AtLeast1: true})
			for r := range batches[0].Records() {
				if r.Offset != i || string(r.Value) != fmt.Sprintf("%0250d", i) {
					t.Fatalf("read at %d returned offset %d, value %q", i, r.Offset, r.Value)
				}
				break
			}
			if got, err := l.OffsetFor(t.Context(), 1000+i); err != nil || got.Offset != i {
				t.Fatalf("time %d: %+v, %v", 1000+i, got, err)
			}
		}
	}
	if entries := len(l.active.offsets); entries >= maxEntries || entries < maxEntries/2-1 {
		t.Errorf("%d entries", entries)
	}
	check(l)
	stop(t, s)
	s = openStore(t, o)
	l = openLog(t, s, c)
	check(l)
	if l.indexDirty {
		t.Error("the index files were not used")
	}
	stop(t, s)
}
