package remote

import (
	"slices"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// Append implements storage.Log.
func (l *Log) Append(b record.Batch, now time.Time) (storage.Appended, error) {
	return l.AppendWith(b, now, storage.AppendOptions{})
}

// AppendWith implements storage.Log. It does no I/O, and writes nothing if it fails.
func (l *Log) AppendWith(b record.Batch, now time.Time, o storage.AppendOptions) (storage.Appended, error) {
	defer fatal.OnPanic()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.writable(); err != nil {
		return storage.Appended{}, err
	}
	if l.damage != nil { // markers are still accepted, so that transactions can end
		return storage.Appended{}, kafka.Hide(kafka.KafkaStorageError, l.damage)
	}
	if size := int64(len(b)); size > l.config.SegmentBytes && !l.partition.IsInternal() {
		return storage.Appended{}, kafka.Errorf(kafka.RecordListTooLarge, "batch of %d bytes exceeds the topic's segment.bytes of %d", size, l.config.SegmentBytes)
	}
	if err := o.CheckOffset(b, l.end); err != nil {
		return storage.Appended{}, err
	}
	original, duplicate, err := l.producers.Check(b, o)
	switch {
	case err == nil && duplicate: // even during a stall, whose error means that nothing was written
		return l.complete(storage.Appended{BaseOffset: original.BaseOffset, NextOffset: original.NextOffset, AppendTime: original.Timestamp, Duplicate: true}), nil
	case o.Rejection.Report() != nil:
		return storage.Appended{}, o.Rejection
	case l.session.writer.stalled.Load() && !o.EvenIfStalled:
		return storage.Appended{}, errStalled
	case err != nil:
		return storage.Appended{}, err
	case l.mayOvertakeFirstBatch(b) && !o.KeepOffsets: // the offsets order those batches
		return storage.Appended{}, errFirstBatchMissing
	}
	return l.write(b, now, l.claimCopy(b, o)), nil
}

// firstBatchWait covers a response that the old leader holds for two seconds, and Java's longest
// backoff. It is no longer, because it also delays a producer that the log has expired or evicted.
const firstBatchWait = 3 * time.Second

// OUT_OF_ORDER_SEQUENCE_NUMBER can be fatal for librdkafka, and NOT_LEADER_OR_FOLLOWER makes
// franz-go wait seconds for metadata.
var errFirstBatchMissing = kafka.Errorf(kafka.NotEnoughReplicas, "the partition has just moved, and the producer's first batch must be retried first")

// mayOvertakeFirstBatch reports whether b may be the second batch of this race:
//
//  1. The old leader rejects a producer's sequence 0, or crashes with it.
//  2. Before the producer knows, it learns the new leader from Metadata, and sends it sequence 1.
//  3. The log lets an unknown producer start anywhere, so sequence 0 could never follow.
//
// The caller holds mu.
func (l *Log) mayOvertakeFirstBatch(b record.Batch) bool {
	return l.producers.LacksStart(b) && time.Since(l.movedAt) < firstBatchWait
}

// AppendMarker implements storage.Log.
func (l *Log) AppendMarker(m storage.Marker, now time.Time) (storage.Appended, error) {
	defer fatal.OnPanic()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.writable(); err != nil {
		return storage.Appended{}, err
	}
	duplicate, err := l.producers.CheckMarker(m)
	switch {
	case err != nil:
		return storage.Appended{}, err
	case duplicate:
		return l.complete(storage.Appended{BaseOffset: -1, NextOffset: l.end, AppendTime: -1, Duplicate: true}), nil
	}
	content := record.Marker{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch}
	b := record.NewMarker(m.ProducerID, m.ProducerEpoch, content, now.UnixMilli())
	return l.write(b, now, copyClaim{stream: stream{topic: l.id.Topic}, exempt: true}), nil
}

// TxnGuard implements storage.Log.
func (l *Log) TxnGuard(b record.Batch) (storage.TxnGuard, error) {
	defer fatal.OnPanic()
	if b.ProducerID() < 0 {
		return 0, kafka.Errorf(kafka.InvalidTxnState, "a transactional batch needs a producer ID")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	return l.producers.Guard(b, time.Now().UnixMilli()), nil
}

// PrepareTxn implements storage.Log.
func (l *Log) PrepareTxn(producerID int64) (int64, error) {
	defer fatal.OnPanic()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	l.producers.Revoke(producerID)
	// With the log end offset, the transaction would wait for the batches of other producers.
	return max(l.tail.high(), l.producers.End(producerID)), nil
}

// writable is usable for appends. The caller holds mu.
func (l *Log) writable() error {
	if l.releasing {
		return errNotOwner
	}
	return l.usable()
}

// write stamps a checked batch and adds it to the WAL. The caller holds mu.
func (l *Log) write(b record.Batch, now time.Time, claim copyClaim) storage.Appended {
	if l.config.AppendTime {
		b.StampAppendTime(now.UnixMilli())
	}
	b.Stamp(l.end, l.epoch)
	if object, copied := l.session.writer.add(l, b, claim); copied {
		l.tail.copies = append(l.tail.copies, batchCopy{slices.Clone(b), object})
		l.offerCopies()
	}
	l.epochUnmarked = false
	l.uncommitted += int64(len(b))
	l.usage.Add(int64(len(b)))
	l.apply(b, now)
	return l.complete(storage.Appended{BaseOffset: b.BaseOffset(), NextOffset: b.NextOffset(), AppendTime: b.MaxTimestamp()})
}

// apply updates the state for an appended or replayed batch. The caller holds mu.
func (l *Log) apply(b record.Batch, now time.Time) {
	l.end = b.NextOffset()
	if txn, aborted := l.producers.Apply(b, now.UnixMilli()); aborted {
		l.tail.aborted = append(l.tail.aborted, txn)
	}
	if b.Transactional() {
		l.firstUnstable = l.producers.Advance(l.tail.end)
	}
}

// complete sets the parts of a result that depend on the log. The caller holds mu.
func (l *Log) complete(a storage.Appended) storage.Appended {
	a.LogStart = l.archive.State().Start
	if !l.config.AppendTime {
		a.AppendTime = -1
	}
	return a
}
