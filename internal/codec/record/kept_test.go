package record

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

var keeping = Limits{MaxBytes: 1 << 20, Before: -1, After: -1, ZstdAllowed: true, KeepOffsets: true}

// withGaps has records at the deltas 2 and 6, and spans 8 offsets.
func withGaps(c Codec) *Builder {
	return NewBuilder(c).Skip(2).Add(1, nil, nil).Skip(3).Add(2, nil, nil).Skip(1)
}

func TestRecompressionKeepsGaps(t *testing.T) {
	const base = 5_000_000_000
	for from := range Zstd + 1 {
		for to := range Zstd + 1 {
			l := keeping
			l.Recompress, l.Codec = true, to
			b := withGaps(from).Batch()
			b.Stamp(base, 0)
			b, _, err := Validate(b, l)
			if err != nil {
				t.Fatal(err)
			}
			var got []int64
			for r := range b.Records() {
				got = append(got, r.Offset)
			}
			got = append(got, b.NextOffset())
			if want := []int64{base + 2, base + 6, base + 8}; !slices.Equal(got, want) || b.Codec() != to {
				t.Errorf("%s to %s: got %v in %s, want %v", from, to, got, b.Codec(), want)
			}
			if b, _, err := Validate(Placeholder(9), l); err != nil || !slices.Equal(b, Placeholder(9)) {
				t.Errorf("an empty batch to %s: got %x and %v, want it unchanged", to, b, err)
			}
		}
	}
}

func TestInvalidGaps(t *testing.T) {
	far := Placeholder(2)
	far.Stamp(MaxGapEnd-1, 0)
	wide := Placeholder(1)
	binary.BigEndian.PutUint32(wide[23:], MaxSpan)
	wide.seal()
	compressed := Placeholder(1)
	compressed[22] |= byte(Gzip)
	compressed.seal()
	for want, b := range map[string]Batch{
		"must rise":            withGaps(Gzip).Skip(-2).Add(3, nil, nil).Batch(),
		"not exceed the last":  withGaps(None).Skip(-2).Batch(),
		"idempotent":           withGaps(None).Producer(1, 0, 0).Batch(),
		"transactional":        withGaps(None).Transactional().Batch(),
		"must end by":          far,
		"spans 2147483648":     wide,
		"cannot be compressed": compressed,
	} {
		if _, _, err := Validate(b, keeping); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzKeptOffsets(f *testing.F) {
	f.Add([]byte(withGaps(None).Batch()))
	f.Add([]byte(withGaps(Gzip).Batch()))
	f.Add([]byte(Placeholder(MaxSpan)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) < HeaderSize {
			return
		}
		b := Batch(slices.Clone(data))
		b.seal()
		b.Stamp(0, 0)
		if _, _, err := Validate(b, keeping); err != nil || !b.hasGaps() {
			return
		}
		previous := int64(-1)
		for r, err := range b.Records() {
			if err != nil || r.Offset <= previous || r.Offset >= b.NextOffset() {
				t.Fatalf("accepted offset %d after %d, of %d (error: %v)", r.Offset, previous, b.NextOffset(), err)
			}
			previous = r.Offset
		}
	})
}
