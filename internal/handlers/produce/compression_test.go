package produce_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

func compressedZeros(n int) record.Batch {
	return record.NewBuilder(record.LZ4).Add(time.Now().UnixMilli(), nil, make([]byte, n)).Batch()
}

func TestRecompressionStopsAtItsBudget(t *testing.T) {
	r := NewFixture(t, func(s *Setup) { s.DecompressionBytes = 8 << 20 })
	r.DecompressionBytes = 0 // only the budget for recompression stays small
	id := r.Topic("big", 1, "compression.type", "uncompressed", "max.message.bytes", "104857600").ID
	p := r.Connect(PlainListener)
	got := p.Produce(13, "", id, compressedZeros(9<<20))
	if got.ErrorCode != kafka.MessageTooLarge || !strings.Contains(Deref(got.ErrorMessage), "memory.limit") {
		t.Errorf("9 MiB: got %v, %q; want MESSAGE_TOO_LARGE and the remedy", got.ErrorCode, Deref(got.ErrorMessage))
	}
	if got := p.Produce(13, "", id, compressedZeros(8<<20)); got.ErrorCode != kafka.NoError {
		t.Errorf("8 MiB: got %v, want no error", got.ErrorCode)
	}
}

// fillsAfterAdmission is a store whose buffers are full for a while after it has admitted a
// request, which takes a check before and one after reading it.
type fillsAfterAdmission struct {
	*FakeRemote
	fullFor time.Duration
	checks  int
}

func (f *fillsAfterAdmission) WaitForCapacity(ctx context.Context) error {
	f.checks++
	if f.checks == 2 {
		f.FullUntil = time.Now().Add(f.fullFor)
		return nil
	}
	return f.FakeRemote.WaitForCapacity(ctx)
}

func TestEnlargedBatchWaitsForUploadCapacity(t *testing.T) {
	for fullFor, want := range map[time.Duration]kafka.Code{time.Second / 2: kafka.NoError, time.Minute: kafka.NotEnoughReplicas} {
		WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
			id := r.Topic("plain", 1, "compression.type", "uncompressed").ID
			r.RemoteStore = &fillsAfterAdmission{FakeRemote: f, fullFor: fullFor}
			start := time.Now()
			got := r.Connect(PlainListener).Produce(13, "", id, compressedZeros(10_000))
			if wait := min(fullFor, time.Second); got.ErrorCode != want || time.Since(start) != wait {
				t.Errorf("got %v after %v, want %v after %v", got.ErrorCode, time.Since(start), want, wait)
			}
		})
	}
}
