package share

import (
	"math/rand/v2"
	"slices"
	"testing"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// A batch that is wrongly taken for aborted is archived and never delivered.
func TestOnlyBatchesOfTheAbortedTransactionAreSkipped(t *testing.T) {
	aborted := []storage.AbortedTxn{{ProducerID: 7, FirstOffset: 10, LastOffset: 20}}
	for name, tt := range map[string]struct {
		producer, offset    int64
		transactional, want bool
	}{
		"aborted":             {7, 10, true, true},
		"other producer":      {8, 15, true, false},
		"earlier transaction": {7, 9, true, false},
		"later transaction":   {7, 21, true, false},
		"not transactional":   {7, 15, false, false},
	} {
		builder := record.NewBuilder(record.None).Producer(tt.producer, 0, 0)
		if tt.transactional {
			builder = builder.Transactional()
		}
		b := builder.Add(0, nil, nil).Batch()
		b.Stamp(tt.offset, 0)
		if got := isAborted(b, aborted); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}

// An offset that is wrongly taken for a gap is archived and never delivered.
func TestGapsAreExactlyTheOffsetsWithoutARecord(t *testing.T) {
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 0))
		builder := record.NewBuilder(record.Codec(rng.IntN(2)))
		var empty []int64
		const base, end = 100, 120
		from := base + rng.Int64N(end-base)
		for offset := int64(base); offset < end; offset++ {
			if offset == base+int64(seed%20) || rng.IntN(2) == 0 {
				builder.Add(0, nil, []byte("value"))
				continue
			}
			builder.Skip(1)
			if offset >= from {
				empty = append(empty, offset)
			}
		}
		b := builder.Batch()
		b.Stamp(base, 0)
		gaps := gapsIn(b, from, maxScanGaps)
		var got []int64
		for _, gap := range gaps {
			for offset := gap.From; offset < gap.To; offset++ {
				got = append(got, offset)
			}
		}
		if !slices.Equal(got, empty) {
			t.Fatalf("seed %d: got the gaps %v, want the offsets %v", seed, gaps, empty)
		}
		if got := gapsIn(b, from, 2); !slices.Equal(got, gaps[:min(2, len(gaps))]) {
			t.Errorf("seed %d: got %v, want the first two of %v", seed, got, gaps)
		}
		b[len(b)-2]++
		if got := gapsIn(b, from, maxScanGaps); got != nil {
			t.Errorf("seed %d: got %v in a damaged batch, want none", seed, got)
		}
	}
}

// Everything in an empty scan is archived.
func TestEmptyScanStopsAtAnOpenTransaction(t *testing.T) {
	slice := storage.Slice{Offsets: storage.Offsets{LastStable: 5, HighWatermark: 9}}
	for committed, want := range map[bool]int64{true: 5, false: 9} {
		scan, err := NewScan(storage.Read{Committed: committed}, slice, 1)
		if err != nil || scan.To != want {
			t.Errorf("read_committed=%t: got end %d, %v, want %d", committed, scan.To, err, want)
		}
	}
}
