package integration

import (
	"math"
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
)

// Sequence numbers wrap from 2^31-1 to 0, within or between batches. Deduplication works
// across the wrap and across a restart.
func TestSequencesWrap(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		p := dial(t, b.Plain)
		p.newTopic("inside")
		p.newTopic("between")
		steps := func(topic string, sequences map[int32]int64, order ...int32) {
			t.Helper()
			for _, sequence := range order {
				code := kafka.NoError
				if sequences[sequence] < 0 {
					code = kafka.OutOfOrderSequenceNumber
				}
				if result, _ := p.produce(topic, idempotentBatch(1, 0, sequence)); result.ErrorCode != code || result.BaseOffset != sequences[sequence] {
					t.Errorf("%s, sequence %d: %s at %d, want %s at %d", topic, sequence, result.ErrorCode, result.BaseOffset, code, sequences[sequence])
				}
			}
		}
		const last = math.MaxInt32
		// The maps hold the expected offset by base sequence, or -1 for an error.
		// Batches have two records, so the one at last covers sequences last and 0.
		inside := map[int32]int64{last - 2: 0, last: 2, 0: -1, 2: -1, 1: 4}
		between := map[int32]int64{last - 3: 0, last - 1: 2, 1: -1, last: -1, 0: 4}
		steps("inside", inside, last-2, last, 0, 2, last)
		steps("between", between, last-3, last-1, 1, last, last-1)
		p = dial(t, restart().Plain)
		steps("inside", inside, last, 0, 2, 1, 1, last)
		steps("between", between, last-1, last, 1, 0, 0, last-1)
	})
}

// A new epoch must start at sequence 0 and fences older epochs.
func TestProducerEpochs(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	p.newTopic("t")
	for _, s := range []struct {
		epoch    int16
		sequence int32
		code     kafka.Code
		offset   int64
	}{
		{3, 10, kafka.NoError, 0}, // a new producer may start at any sequence
		{4, 12, kafka.OutOfOrderSequenceNumber, -1},
		{4, 1, kafka.OutOfOrderSequenceNumber, -1},
		{2, 12, kafka.InvalidProducerEpoch, -1},
		{2, 0, kafka.InvalidProducerEpoch, -1},
		{3, 12, kafka.NoError, 2},
		{4, 0, kafka.NoError, 4},
		{4, 0, kafka.NoError, 4},
		{3, 14, kafka.InvalidProducerEpoch, -1},
		{3, 12, kafka.InvalidProducerEpoch, -1}, // a duplicate, but of a fenced epoch
		{4, 2, kafka.NoError, 6},
	} {
		if result, _ := p.produce("t", idempotentBatch(1, s.epoch, s.sequence)); result.ErrorCode != s.code || result.BaseOffset != s.offset {
			t.Errorf("%+v: %s at %d", s, result.ErrorCode, result.BaseOffset)
		}
	}
}
