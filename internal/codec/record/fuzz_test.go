package record

import (
	"bytes"
	"testing"
)

// FuzzValidate checks that every accepted batch passes Check and can be read.
func FuzzValidate(f *testing.F) {
	for _, r := range loadRecorded(f) {
		f.Add([]byte(r.bytes(f)), true)
	}
	f.Fuzz(func(t *testing.T, records []byte, seal bool) {
		if seal && len(records) >= HeaderSize {
			Batch(records).seal() // otherwise almost every input fails the checksum
		}
		l := Limits{MaxBytes: 1 << 20, Before: -1, After: -1, ZstdAllowed: true, ValidateCompressed: true}
		b, _, err := Validate(records, l)
		if err != nil {
			return
		}
		if err := b.Check(); err != nil {
			t.Fatalf("accepted, but %v", err)
		}
		var n int32
		for r, err := range b.Records() {
			if err != nil {
				t.Fatalf("accepted, but record %d: %v", n, err)
			}
			if r.Offset != int64(n) {
				t.Fatalf("record %d has offset %d", n, r.Offset)
			}
			n++
		}
		if n != b.Count() {
			t.Fatalf("%d records, the count is %d", n, b.Count())
		}
	})
}

// FuzzDecompress checks that the output never exceeds the limit.
func FuzzDecompress(f *testing.F) {
	for c := None; c <= Zstd; c++ {
		f.Add(uint8(c), compress(nil, c, bytes.Repeat([]byte("seed "), 50)))
	}
	f.Fuzz(func(t *testing.T, c uint8, src []byte) {
		const limit = 1 << 16
		got, err := Decompress(Codec(c%8), src, limit)
		if err == nil && len(got) > limit {
			t.Fatalf("%d bytes of at most %d", len(got), limit)
		}
	})
}
