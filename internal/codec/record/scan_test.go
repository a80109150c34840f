package record

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"kaasd/internal/kafka"
)

func TestTimesMatchesRecords(t *testing.T) {
	for c := None; c <= Zstd; c++ {
		for n := range 40 {
			b := NewBuilder(c)
			for i := range n {
				key := []byte("key")
				if i%3 == 0 {
					key = nil
				}
				b.Add(int64(1000+7*i), key, bytes.Repeat([]byte{byte(i)}, i*i), Header{Key: "", Value: nil}, Header{Key: "h", Value: []byte{1}})
			}
			if n == 0 {
				b.Add(5, nil, nil)
			}
			batch := b.Batch()
			var want, got []Time
			for r, err := range batch.Records() {
				if err != nil {
					t.Fatal(err)
				}
				want = append(want, Time{r.Offset, r.Timestamp})
			}
			for at, err := range batch.Times() {
				if err != nil {
					t.Fatalf("%s, %d records: %v", c, n, err)
				}
				got = append(got, at)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: got %v, want %v", c, got, want)
			}
		}
	}
}

// splitBatch returns b with snappy blocks of blockSize bytes, so that its
// records span chunks.
func splitBatch(b Batch, blockSize int) Batch {
	data := compress(nil, Snappy, nil)
	for block := range slices.Chunk(b[HeaderSize:], blockSize) {
		data = append(data, compress(nil, Snappy, block)[xerialHeaderSize:]...)
	}
	return withData(b, Snappy, data)
}

// checkSameResult validates two encodings of the same records.
func checkSameResult(t *testing.T, plain, compressed Batch, limits Limits) (valid bool) {
	t.Helper()
	limits.ValidateCompressed = true
	want, wantRecords, wantErr := Validate(plain, limits)
	got, gotRecords, gotErr := Validate(compressed, limits)
	// An oversized record is reported for the batch, without a record error.
	sameRecords := len(gotRecords) == len(wantRecords) || errors.Is(gotErr, errTooLarge)
	if kafka.CodeOf(gotErr) != kafka.CodeOf(wantErr) || !sameRecords {
		t.Fatalf("%x with %s: got %v, %v, want %v, %v", plain, compressed.Codec(), gotErr, gotRecords, wantErr, wantRecords)
	}
	if wantErr == nil && got.MaxTimestamp() != want.MaxTimestamp() {
		t.Fatalf("MaxTimestamp = %d, want %d", got.MaxTimestamp(), want.MaxTimestamp())
	}
	return wantErr == nil
}

func TestValidationDoesNotDependOnCompression(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	batches := []Batch{batchOf(5, 40), sample(None).Batch()}
	edges := []byte{0, 1, 2, 0x7f, 0x80, 0xff}
	invalid := 0
	for i := range 3000 {
		good := batches[i%2]
		raw := slices.Clone(good[HeaderSize:])
		for range random.IntN(3) {
			raw[random.IntN(len(raw))] = edges[random.IntN(len(edges))]
		}
		switch random.IntN(10) {
		case 0:
			raw = raw[:random.IntN(len(raw))]
		case 1:
			raw = append(raw, 0)
		}
		limits := defaultLimits
		limits.Compacted = random.IntN(2) == 0
		plain, codec := withData(good, None, raw), Codec(1+random.IntN(int(Zstd)))
		checkSameResult(t, plain, withData(good, codec, compress(nil, codec, raw)), limits)
		if !checkSameResult(t, plain, splitBatch(plain, 1+random.IntN(60)), limits) {
			invalid++
		}
	}
	if invalid < 800 || invalid > 2500 {
		t.Errorf("%d of 3000 batches were invalid, want a mix", invalid)
	}
}
