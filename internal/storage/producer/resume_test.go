package producer

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// testLog stores batches of one record.
type testLog struct {
	*State
	sequences []int32
}

func idempotent(id int64, epoch int16, sequence int32) record.Batch {
	return record.NewBuilder(record.None).Producer(id, epoch, sequence).Add(1000, nil, nil).Batch()
}

// send returns "stored", "duplicate" or an error code. With full, a valid batch gets "full".
func (l *testLog) send(b record.Batch, full bool) string {
	var o storage.AppendOptions
	if b.Transactional() {
		o.Guard = l.Guard(b, 0)
	}
	_, duplicate, err := l.Check(b, o)
	switch {
	case err != nil:
		return kafka.CodeOf(err).String()
	case duplicate:
		return "duplicate"
	case full:
		return "full"
	}
	b.Stamp(int64(len(l.sequences)), 0)
	l.Apply(b, 0)
	l.sequences = append(l.sequences, b.BaseSequence())
	return "stored"
}

func TestResumeAfterLostBatches(t *testing.T) {
	const outOfOrder, oldEpoch = "OUT_OF_ORDER_SEQUENCE_NUMBER", "INVALID_PRODUCER_EPOCH"
	type step struct {
		id       int64
		epoch    int16
		sequence int32
		want     string
	}
	// Producers 1 and 2 have stored the sequences 0 to 9 in epoch 1. Producer 3 is about to wrap.
	for name, steps := range map[string][]step{
		"once per producer": {{1, 1, 20, "stored"}, {1, 1, 22, outOfOrder}, {2, 1, 30, "stored"}, {1, 1, 21, "stored"}},
		"retries":           {{1, 1, 9, "duplicate"}, {1, 1, 2, outOfOrder}, {1, 1, 20, "stored"}, {1, 1, 20, "duplicate"}},
		"nothing was lost":  {{1, 1, 10, "stored"}, {1, 1, 12, outOfOrder}},
		"later epoch":       {{1, 2, 5, "stored"}, {1, 3, 5, outOfOrder}},
		"earlier epoch":     {{1, 0, 20, oldEpoch}},
		"new producer":      {{4, 0, 0, "stored"}, {4, 0, 2, outOfOrder}},
		"wrapped sequence":  {{3, 1, math.MaxInt32 - 20, outOfOrder}, {3, 1, 4, "stored"}},
		"rejected first":    {{1, 1, 20, "full"}, {1, 1, 21, outOfOrder}, {1, 1, 20, "stored"}},
		"rejected, no gap":  {{1, 1, 10, "full"}, {1, 1, 11, outOfOrder}, {1, 1, 10, "stored"}},
		"rejected, bumped":  {{1, 1, 20, "full"}, {1, 2, 0, "full"}, {1, 2, 1, outOfOrder}, {1, 1, 20, oldEpoch}, {1, 2, 0, "stored"}},
	} {
		l := &testLog{State: newTestState()}
		for sequence := range int32(10) {
			l.send(idempotent(1, 1, sequence), false)
			l.send(idempotent(2, 1, sequence), false)
		}
		l.send(idempotent(3, 1, math.MaxInt32-3), false)
		l.AllowResume(int64(len(l.sequences)))
		for i, s := range steps {
			if got := l.send(idempotent(s.id, s.epoch, s.sequence), s.want == "full"); got != s.want {
				t.Errorf("%s, step %d: got %s, want %s", name, i, got, s.want)
			}
		}
	}
}

func TestTransactionalProducerDoesNotResume(t *testing.T) {
	l := &testLog{State: newTestState()}
	l.send(txnBatch(1, 0), false)
	l.AllowResume(1)
	later := record.NewBuilder(record.None).Producer(1, 0, 5).Transactional().Add(1000, nil, nil).Batch()
	if got := l.send(later, false); got != "OUT_OF_ORDER_SEQUENCE_NUMBER" {
		t.Errorf("got %s, want OUT_OF_ORDER_SEQUENCE_NUMBER", got)
	}
}

// A client keeps up to five batches in flight, and resends from its first unacknowledged one.
// The log rejects some, and some responses are lost.
func TestResumedProducerStoresEachBatchOnce(t *testing.T) {
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		l := &testLog{State: newTestState()}
		kept := 5 + rng.Int32N(5)
		for sequence := range kept {
			l.send(idempotent(1, 0, sequence), false)
		}
		l.AllowResume(int64(kept))
		next := kept - RetainedBatches + rng.Int32N(12)
		want := slices.Clone(l.sequences)
		for sequence := max(next, kept); sequence < 30; sequence++ {
			want = append(want, sequence)
		}
		for round := 0; next < 30 && round < 1000; round++ {
			for sequence, end := next, min(next+RetainedBatches, 30); sequence < end; sequence++ {
				result := l.send(idempotent(1, 0, sequence), rng.IntN(3) == 0)
				accepted := result == "stored" || result == "duplicate"
				if accepted && sequence == next && rng.IntN(4) > 0 {
					next++
				}
			}
		}
		if next != 30 || !slices.Equal(l.sequences, want) {
			t.Fatalf("seed %d: acknowledged %d and stored %v, want 30 and %v", seed, next, l.sequences, want)
		}
	}
}
