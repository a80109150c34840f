package handlers

import (
	"context"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

func compressedZeros(n int) record.Batch {
	return record.NewBuilder(record.LZ4).Add(time.Now().UnixMilli(), nil, make([]byte, n)).Batch()
}

func TestRecompressionStopsAtItsBudget(t *testing.T) {
	r := newFixture(t, func(s *setup) { s.DecompressionBytes = 8 << 20 })
	r.DecompressionBytes = 0 // only the budget for recompression stays small
	id := r.topic("big", 1, "compression.type", "uncompressed", "max.message.bytes", "104857600").ID
	p := r.connect(plainListener)
	got := p.produce(13, "", id, compressedZeros(9<<20))
	if got.ErrorCode != kafka.MessageTooLarge || !strings.Contains(deref(got.ErrorMessage), "memory.limit") {
		t.Errorf("9 MiB: got %v, %q; want MESSAGE_TOO_LARGE and the remedy", got.ErrorCode, deref(got.ErrorMessage))
	}
	if got := p.produce(13, "", id, compressedZeros(8<<20)); got.ErrorCode != kafka.NoError {
		t.Errorf("8 MiB: got %v, want no error", got.ErrorCode)
	}
}

// fillsAfterAdmission is a store whose buffers are full for a while after it has admitted a
// request, which takes a check before and one after reading it.
type fillsAfterAdmission struct {
	*fakeRemote
	fullFor time.Duration
	checks  int
}

func (f *fillsAfterAdmission) WaitForCapacity(ctx context.Context) error {
	f.checks++
	if f.checks == 2 {
		f.fullUntil = time.Now().Add(f.fullFor)
		return nil
	}
	return f.fakeRemote.WaitForCapacity(ctx)
}

func TestEnlargedBatchWaitsForUploadCapacity(t *testing.T) {
	for fullFor, want := range map[time.Duration]kafka.Code{time.Second / 2: kafka.NoError, time.Minute: kafka.NotEnoughReplicas} {
		withRemote(t, storagetest.Fault{}, func(t *testing.T, r *fixture, f *fakeRemote) {
			id := r.topic("plain", 1, "compression.type", "uncompressed").ID
			r.RemoteStore = &fillsAfterAdmission{fakeRemote: f, fullFor: fullFor}
			start := time.Now()
			got := r.connect(plainListener).produce(13, "", id, compressedZeros(10_000))
			if wait := min(fullFor, time.Second); got.ErrorCode != want || time.Since(start) != wait {
				t.Errorf("got %v after %v, want %v after %v", got.ErrorCode, time.Since(start), want, wait)
			}
		})
	}
}
