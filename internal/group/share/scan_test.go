package share

import (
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
