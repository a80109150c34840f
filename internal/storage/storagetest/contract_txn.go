package storagetest

import (
	"fmt"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

func txnBatch(id int64, epoch int16, sequence int32) record.Batch {
	return record.NewBuilder(record.None).Producer(id, epoch, sequence).Transactional().Add(1000, nil, nil).Batch()
}

func (f *fixture) guard(b record.Batch) storage.TxnGuard {
	f.Helper()
	guard, err := f.log.TxnGuard(b)
	f.must(err)
	return guard
}

// appendGuarded commits b under guard and returns the error code.
func (f *fixture) appendGuarded(b record.Batch, guard storage.TxnGuard) kafka.Code {
	a, err := f.log.AppendWith(b, time.Now(), storage.AppendOptions{Guard: guard})
	f.must(f.log.Wait(f.Context(), a.NextOffset))
	return kafka.CodeOf(err)
}

// send commits a transactional batch under a new guard, expecting the code want.
func (f *fixture) send(id int64, epoch int16, sequence int32, want kafka.Code) {
	f.Helper()
	b := txnBatch(id, epoch, sequence)
	equal(f, "transactional append", f.appendGuarded(b, f.guard(b)), want)
}

// mark commits a marker and reports whether it was written.
func (f *fixture) mark(m storage.Marker) bool {
	f.Helper()
	a, err := f.log.AppendMarker(m, time.UnixMilli(2000))
	f.must(err)
	f.must(f.log.Wait(f.Context(), a.NextOffset))
	return !a.Duplicate
}

func (f *fixture) readCommitted(offset int64, maxBytes int) storage.Slice {
	f.Helper()
	_, slice, err := readSlice(f.Context(), f.log, storage.Read{Offset: offset, MaxBytes: maxBytes, AtLeast1: true, Committed: true})
	f.must(err)
	return slice
}

func testLastStableOffset(f *fixture) {
	f.commit(batch("a"))
	f.send(1, 0, 0, kafka.NoError)
	f.send(2, 0, 0, kafka.NoError)
	f.commit(batch("b"))
	for id := int64(1); id <= 2; id++ { // each transaction begins at the offset of its ID
		for range 2 {
			equal(f, "unstable logs", f.store.Unstable(), []storage.Partition{{TopicPartition: partition, ID: topicID}})
			equal(f, "last stable offset", f.log.Offsets().LastStable, id)
			equal(f, "end of a committed read", f.readCommitted(0, 1<<20).Next, id)
			equal(f, "read at the last stable offset is empty", f.readCommitted(id, 1<<20).Records == nil, true)
			_, all, err := readSlice(f.Context(), f.log, storage.Read{MaxBytes: 1 << 20})
			f.must(err)
			equal(f, "offsets of an uncommitted read", all.Offsets, f.log.Offsets())
			f.restart()
		}
		f.mark(storage.Marker{ProducerID: id, Commit: true, Force: true})
	}
	f.restart()
	equal(f, "unstable logs", len(f.store.Unstable()), 0)
	equal(f, "last stable offset", f.log.Offsets().LastStable, 6)

	f.send(3, 0, 0, kafka.NoError)
	start, err := f.log.DeleteRecords(f.Context(), -1)
	f.must(err)
	equal(f, "last stable offset after deleting an open transaction", f.log.Offsets().LastStable, start)
}

func testAbortedRanges(f *fixture) {
	f.config.SegmentBytes = 160
	f.log.Configure(f.config)
	f.commit(batch("a"))
	f.send(1, 0, 0, kafka.NoError)
	f.send(2, 0, 0, kafka.NoError)
	f.mark(storage.Marker{ProducerID: 2, Force: true})
	f.send(2, 0, 1, kafka.NoError)
	f.mark(storage.Marker{ProducerID: 2, Force: true, Commit: true})
	f.mark(storage.Marker{ProducerID: 1, Force: true})
	f.commit(batch("b"))
	long := storage.AbortedTxn{ProducerID: 1, FirstOffset: 1, LastOffset: 6, LastStable: 7}
	short := storage.AbortedTxn{ProducerID: 2, FirstOffset: 2, LastOffset: 3, LastStable: 1}
	for range 2 {
		for offset, want := range [][]storage.AbortedTxn{nil, {long}, {short, long}, {short, long}, {long}, {long}, {long}, nil} {
			equal(f, fmt.Sprint("aborted transactions at ", offset), f.readCommitted(int64(offset), 1).Aborted, want)
		}
		f.restart()
	}
}

func testTxnGuards(f *fixture) {
	b := txnBatch(1, 0, 0)
	equal(f, "append without a guard", f.appendCode(b), kafka.InvalidTxnState)
	guard := f.guard(b)
	f.send(1, 0, 1, kafka.OutOfOrderSequenceNumber) // must not overtake b
	f.mark(storage.Marker{ProducerID: 1})
	equal(f, "append after an abort (KAFKA-14884)", f.appendGuarded(b, guard), kafka.InvalidTxnState)

	guard = f.guard(b)
	end, err := f.log.PrepareTxn(1)
	f.must(err)
	equal(f, "prepared offset", end, 1)
	f.send(1, 0, 0, kafka.NoError)
	equal(f, "append with a revoked guard", f.appendGuarded(txnBatch(1, 0, 1), guard), kafka.InvalidTxnState)

	plain := record.NewBuilder(record.None).Producer(1, 0, 1).Add(0, nil, nil).Batch()
	equal(f, "plain append inside a transaction", f.appendCode(plain), kafka.InvalidTxnState)
	f.send(1, 1, 0, kafka.InvalidTxnState)
}

func testRepeatedMarkers(f *fixture) {
	for bump := range int16(2) { // transaction protocols 1 and 2 (KAFKA-19999)
		id := int64(bump)
		f.send(id, 0, 0, kafka.NoError)
		m := storage.Marker{ProducerID: id, ProducerEpoch: bump, Commit: true, Before: f.log.Offsets().End}
		equal(f, "first marker written", f.mark(m), true)
		f.restart()
		equal(f, "repeat written", f.mark(m), false)
		f.send(id, bump, int32(1-bump), kafka.NoError)
		equal(f, "repeat during the next transaction written", f.mark(m), false)
	}
}

func testMarkersFence(f *fixture) {
	f.send(1, 0, 0, kafka.NoError)
	f.mark(storage.Marker{ProducerID: 1, ProducerEpoch: 1, CoordinatorEpoch: 5, Before: 1})
	f.send(2, 0, 0, kafka.NoError)
	for range 2 {
		f.send(1, 0, 1, kafka.InvalidProducerEpoch)
		f.send(1, 1, 1, kafka.OutOfOrderSequenceNumber)
		for m, want := range map[storage.Marker]kafka.Code{
			{ProducerID: 1, ProducerEpoch: 1, CoordinatorEpoch: 4}: kafka.TransactionCoordinatorFenced,
			{ProducerID: 1, CoordinatorEpoch: 5, Force: true}:      kafka.InvalidProducerEpoch,
		} {
			_, err := f.log.AppendMarker(m, time.Now())
			equal(f, "stale marker", kafka.CodeOf(err), want)
		}
		producers, err := f.log.Producers()
		f.must(err)
		equal(f, "producers", producers, []storage.Producer{
			{ID: 1, Epoch: 1, LastSequence: -1, LastWrite: 2000, CoordinatorEpoch: 5, TxnStart: -1},
			{ID: 2, LastWrite: 1000, CoordinatorEpoch: -1, TxnStart: 2},
		})
		f.restart()
	}
}

func testWatchCommitted(f *fixture) {
	w := storage.NewWaiter(1)
	w.Committed = true
	f.watch(w, 0)
	f.send(1, 0, 0, kafka.NoError)
	f.commit(batch("x"))
	equal(f, "wakeups while a transaction is open", len(w.C()), 0)
	f.mark(storage.Marker{ProducerID: 1, Force: true})
	<-w.C()
}

func testProducersOutliveRecords(f *fixture) {
	f.config.SegmentBytes = 100 // one batch each
	f.log.Configure(f.config)
	idempotent := record.NewBuilder(record.None).Producer(1, 0, 0).Add(1000, nil, nil).Batch()
	f.commit(idempotent)
	f.send(2, 0, 0, kafka.NoError)
	f.commit(batch("a"))
	start, err := f.log.DeleteRecords(f.Context(), 2)
	f.must(err)
	for range 3 {
		producers, err := f.log.Producers()
		f.must(err)
		equal(f, "producers", producers, []storage.Producer{
			{ID: 1, LastWrite: 1000, CoordinatorEpoch: -1, TxnStart: -1},
			{ID: 2, LastWrite: 1000, CoordinatorEpoch: -1, TxnStart: 1},
		})
		equal(f, "retry", f.commit(idempotent), storage.Appended{NextOffset: 1, AppendTime: -1, LogStart: start, Duplicate: true})
		equal(f, "last stable offset", f.log.Offsets().LastStable, start)
		f.restart()
	}
	f.mark(storage.Marker{ProducerID: 2, Commit: true, Force: true})
	f.restart()
	f.send(2, 0, 1, kafka.NoError)
}

func testFirstSequence(f *fixture) {
	fromZero := func(id int64, sequence int32) kafka.Code {
		b := txnBatch(id, 3, sequence)
		_, err := f.log.AppendWith(b, time.Now(), storage.AppendOptions{Guard: f.guard(b), FromZero: true})
		return kafka.CodeOf(err)
	}
	for range 2 {
		equal(f, "V2 without its first batch", fromZero(1, 1), kafka.OutOfOrderSequenceNumber)
	}
	equal(f, "V2 first batch", fromZero(1, 0), kafka.NoError)
	equal(f, "V2 second batch", fromZero(1, 1), kafka.NoError)
	f.send(2, 3, 7, kafka.NoError) // V1 sequences continue across transactions
}
