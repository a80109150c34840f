package record

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"testing/synctest"
)

func TestRecompressedBatchWaitsForTheBudget(t *testing.T) {
	// Only zstd's window reaches the repetitions.
	noise := make([]byte, 100<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for _, codec := range []Codec{None, Gzip, Snappy, LZ4} {
		for _, repeats := range []int{4, 16} { // below and above onePassGrowth
			b := NewBuilder(Zstd)
			b.Add(1, nil, bytes.Repeat(noise, repeats))
			produced := b.Batch()
			l := Limits{MaxBytes: 100 << 20, Before: -1, After: -1, ZstdAllowed: true, Recompress: true, Codec: codec}
			want, _, err := Validate(produced, l)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				l.Budget = NewBudget(1)
				// The rest holds exactly one result.
				l.Budget.free.TryAcquire(int64(l.Budget.size - len(want) + len(produced)))
				results := make(chan Batch, 3)
				for range cap(results) {
					go func() {
						got, _, _ := Validate(produced, l)
						results <- got
					}()
				}
				for range cap(results) {
					synctest.Wait()
					if len(results) != 1 {
						t.Fatalf("%s: got %d results at once, want 1", codec, len(results))
					}
					got := <-results
					if !bytes.Equal(got, want) {
						t.Errorf("%s: the result differs from that without a budget", codec)
					}
					l.Budget.Release(produced, got)
				}
			})
		}
	}
}

func TestRecompressionLeavesLittleGarbage(t *testing.T) {
	const size = 1_000_000
	chunk := make([]byte, size/50)
	b := limitedBuffer{keep: onePassGrowth, limit: onePassGrowth}
	got := allocated(func() {
		for b.size < size {
			_, _ = b.Write(chunk)
		}
	})
	if len(b.bytes) != size || got > 3*size {
		t.Errorf("allocated %d bytes for a result of %d, want at most three times %d", got, len(b.bytes), size)
	}
}
