package segment

import (
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/producer"
)

// TxnGuard implements storage.Log.
func (l *Log) TxnGuard(b record.Batch) (storage.TxnGuard, error) {
	defer fatal.OnPanic()
	if b.ProducerID() < 0 {
		return 0, kafka.Errorf(kafka.InvalidTxnState, "a transactional batch needs a producer ID")
	}
	if err := l.lockReady(); err != nil {
		return 0, err
	}
	defer l.mu.Unlock()
	return l.producers.Guard(b, time.Now().UnixMilli()), nil
}

// PrepareTxn implements storage.Log.
func (l *Log) PrepareTxn(producerID int64) (int64, error) {
	defer fatal.OnPanic()
	if err := l.lockReady(); err != nil {
		return 0, err
	}
	defer l.mu.Unlock()
	l.producers.Revoke(producerID)
	// With the log end offset, the transaction would wait for the batches of other producers.
	return max(l.hw.Load(), l.producers.End(producerID)), nil
}

// AppendMarker implements storage.Log.
func (l *Log) AppendMarker(m storage.Marker, now time.Time) (storage.Appended, error) {
	defer fatal.OnPanic()
	b := record.NewMarker(m.ProducerID, m.ProducerEpoch, record.Marker{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}, now.UnixMilli())
	a, err := l.append(&appendOp{batch: b, now: now, marker: &m, UseReserve: true})
	if err == nil && m.Decided && !a.Duplicate && l.lockReady() == nil {
		defer l.mu.Unlock()
		l.producers.Reveal(a.NextOffset)
		l.setHighWatermark(l.hw.Load())
	}
	return a, err
}

// setHighWatermark publishes hw and the last stable offset that follows from it.
// The caller holds mu and has made the batches below hw visible.
//
// The first unstable offset changes first. A fetch that saw its old value
// therefore also saw the old high watermark, and Watch wakes it.
func (l *Log) setHighWatermark(hw int64) {
	before, after := l.firstUnstable.Load(), l.producers.Advance(hw)
	if before == producer.Stable && after == before {
		l.hw.Store(hw)
		return
	}
	lastStable := min(before, l.hw.Load())
	l.firstUnstable.Store(after)
	l.hw.Store(hw)
	if min(after, hw) > lastStable {
		l.waiters.WakeCommitted()
	}
}

// stable reports whether all transactions have a committed marker.
func (l *Log) stable() bool { return l.firstUnstable.Load() == producer.Stable }

// Unstable implements storage.Store.
func (s *Store) Unstable() []storage.Partition {
	defer fatal.OnPanic()
	var list []storage.Partition
	for _, l := range s.all() {
		if l.loadFailed.Load() != nil || !l.stable() {
			list = append(list, l.partition())
		}
	}
	return list
}
