package record

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// copyOdd returns copies of the records at odd offsets.
func copyOdd(b Batch) (Batch, error) {
	out := NewBuilder(None)
	isOdd := func(offset, size int64) bool { return offset%2 == 1 && size < 1<<20 }
	err := b.Extract(0, nil, isOdd, func(offset int64, r Raw) { out.AddCopy(offset, r, []Header{{Key: "new"}}, "old") })
	return out.Batch(), err
}

func TestExtractCopiesRecordsOfEveryCodec(t *testing.T) {
	long := slices.Repeat([]byte("spans chunks"), 20_000)
	kept := Header{Key: "kept", Value: []byte{}}
	want := []Record{
		{Offset: 0, Timestamp: 1, Key: []byte{}, Value: long, Headers: []Header{{Key: "new"}, kept}},
		{Offset: 1, Timestamp: 3, Key: long, Headers: []Header{{Key: "new"}}},
	}
	restartsTheScan := make([]byte, pooledOutput+1)
	for c := None; c <= Zstd; c++ {
		b := NewBuilder(c).Skip(1).Add(9, []byte{}, long, Header{Key: "older"}, kept).Add(9, nil, restartsTheScan).Add(99999, long, nil)
		copied, err := copyOdd(b.Batch())
		var got []Record
		for r := range copied.Records() {
			got = append(got, r)
		}
		if err != nil || !cmp.Equal(got, want, cmp.Comparer(sameField)) {
			t.Errorf("%v: got %d records that differ, and error %v", c, len(got), err)
		}
	}
}

func sameField(a, b []byte) bool { return slices.Equal(a, b) && (a == nil) == (b == nil) }

func FuzzExtract(f *testing.F) {
	valid := NewBuilder(None).Add(0, nil, nil).Add(1, []byte("k"), []byte("v"), Header{Key: "old"}, Header{Key: "h"}).Batch()
	f.Add([]byte(valid[HeaderSize:]))
	f.Add(append(slices.Clone([]byte(valid[HeaderSize:len(valid)-1])), 100)) // a header that is longer than its record
	f.Fuzz(func(t *testing.T, records []byte) {
		copied, _ := copyOdd(slices.Concat(valid[:HeaderSize], records))
		for _, err := range copied.Records() {
			if err != nil {
				t.Fatalf("a copy is invalid: %v", err)
			}
		}
	})
}
