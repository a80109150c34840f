package storagetest

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

var contract = map[string]func(*fixture){
	"ConsecutiveOffsets":      testConsecutiveOffsets,
	"ConcurrentAppends":       testConcurrentAppends,
	"KeptOffsets":             testKeptOffsets,
	"ReadLimits":              testReadLimits,
	"NarrowedHeaders":         testNarrowedHeaders,
	"OversizedBatch":          testOversizedBatch,
	"SyncCommits":             testSyncCommits,
	"Watch":                   testWatch,
	"Shrink":                  testShrink,
	"Relay":                   testRelay,
	"Timestamps":              testTimestamps,
	"SearchesAreCounted":      testSearchesAreCounted,
	"DeleteRecords":           testDeleteRecords,
	"Idempotence":             testIdempotence,
	"Restart":                 testRestart,
	"EpochsOutliveRecords":    testEpochsOutliveRecords,
	"Lookup":                  testLookup,
	"DeleteAndRecreate":       testDeleteAndRecreate,
	"LastStableOffset":        testLastStableOffset,
	"ProducersOutliveRecords": testProducersOutliveRecords,
	"AbortedRanges":           testAbortedRanges,
	"TxnGuards":               testTxnGuards,
	"FirstSequence":           testFirstSequence,
	"RepeatedMarkers":         testRepeatedMarkers,
	"MarkersFence":            testMarkersFence,
	"WatchCommitted":          testWatchCommitted,
}

func testConsecutiveOffsets(f *fixture) {
	epoch := f.log.Offsets().Epoch
	equal(f, "offsets of a new log", f.log.Offsets(), storage.Offsets{Epoch: epoch})
	equal(f, "first append", f.commit(batch("ab")), storage.Appended{NextOffset: 2, AppendTime: -1})
	equal(f, "second append", f.commit(batch("cde")), storage.Appended{BaseOffset: 2, NextOffset: 5, AppendTime: -1})
	equal(f, "offsets", f.log.Offsets(), storage.Offsets{LastStable: 5, HighWatermark: 5, End: 5, Epoch: epoch})
	for from := range int64(6) {
		equal(f, "values", f.values(from), "abcde"[from:])
	}
}

func testKeptOffsets(f *fixture) {
	appendAt := func(offset int64, b record.Batch) kafka.Code {
		b.Stamp(offset, 77)
		a, err := f.log.AppendWith(b, time.Now(), storage.AppendOptions{KeepOffsets: true})
		if err == nil {
			f.must(f.log.Wait(f.Context(), a.NextOffset))
			equal(f, "epoch", b.LeaderEpoch(), f.log.Offsets().Epoch)
		}
		return kafka.CodeOf(err)
	}
	const start = 3 * record.MaxSpan
	for offset := int64(0); offset < start; offset += record.MaxSpan {
		equal(f, "a gap", appendAt(offset, record.Placeholder(record.MaxSpan)), kafka.NoError)
	}
	sparse := record.NewBuilder(record.None).Skip(2).Add(time.Now().UnixMilli(), nil, []byte("a")).Skip(2)
	equal(f, "after the end", appendAt(start+1, sparse.Batch()), kafka.OffsetOutOfRange)
	equal(f, "at the end", appendAt(start, sparse.Batch()), kafka.NoError)
	equal(f, "once more", appendAt(start, sparse.Batch()), kafka.OffsetOutOfRange)
	f.restart()
	equal(f, "next offset", f.commit(batch("b")).BaseOffset, start+5)
	for _, offset := range []int64{start, start + 4} {
		batches, err := readBatches(f.Context(), f.log, storage.Read{Offset: offset, AtLeast1: true})
		f.must(err)
		equal(f, "base offset of the batch around a gap", batches[0].BaseOffset(), start)
		equal(f, "its checksum", batches[0].Sum(), sparse.Batch().Sum())
	}
}

func testConcurrentAppends(f *fixture) {
	var g errgroup.Group
	for range 20 {
		g.Go(func() error {
			a, err := f.log.Append(batch("abc"), time.Now())
			return errors.Join(err, f.log.Wait(f.Context(), a.NextOffset))
		})
	}
	f.must(g.Wait())
	equal(f, "values", f.values(0), strings.Repeat("abc", 20))
}

func testNarrowedHeaders(f *fixture) {
	size := len(batch("ab"))
	for range 4 {
		f.commit(batch("ab"))
	}
	slice, err := f.log.Read(f.Context(), storage.Read{MaxBytes: 4 * size})
	f.must(err)
	records := slice.Records.Narrow(size, 2*size)
	defer records.Release()
	var offsets []int64
	for header, err := range records.Headers() {
		f.must(err)
		offsets = append(offsets, header.BaseOffset())
	}
	equal(f, "base offsets", fmt.Sprint(offsets), "[2 4]")
}

func testReadLimits(f *fixture) {
	size := len(batch("x"))
	for range 10 {
		f.commit(batch("x"))
	}
	for r, want := range map[storage.Read]int{
		{MaxBytes: 1 << 20}:                          10,
		{MaxBytes: 1 << 20, Committed: true}:         10,
		{MaxBytes: 3*size + 7}:                       3,
		{Offset: 4, MaxBytes: 2 * size}:              2,
		{Offset: 4, MaxBytes: size - 1}:              0,
		{Offset: 4, MaxBytes: 1, AtLeast1: true}:     1,
		{Offset: 8, MaxBytes: 3 * size}:              2,
		{Offset: 10, MaxBytes: size, AtLeast1: true}: 0,
	} {
		batches, err := readBatches(f.Context(), f.log, r)
		f.must(err)
		equal(f, fmt.Sprintf("batches for %+v", r), len(batches), want)
	}
	equal(f, "read past the end", f.readCode(11), kafka.OffsetOutOfRange)
	equal(f, "read before the start", f.readCode(-1), kafka.OffsetOutOfRange)
}

func testOversizedBatch(f *fixture) {
	f.config.SegmentBytes = int64(len(batch("a")))
	f.log.Configure(f.config)
	equal(f, "append", f.appendCode(batch("ab")), kafka.RecordListTooLarge)
	equal(f, "offset of a batch that just fits", f.commit(batch("a")).BaseOffset, 0)

	var err error
	f.log, err = f.store.Open(kafka.TopicPartition{Topic: kafka.InternalPrefix + "state"}, otherID, f.config)
	f.must(err)
	equal(f, "end of an internal log", f.commit(batch("ab")).NextOffset, 2)
}

func testSyncCommits(f *fixture) {
	f.must(f.log.Sync(f.Context()))
	_, err := f.log.Append(batch("ab"), time.Now())
	f.must(err)
	f.must(f.log.Sync(f.Context()))
	equal(f, "values", f.values(0), "ab")
}

func testWatch(f *fixture) {
	notified := func(r *storage.Registration) bool {
		r.Stop()
		return r.Notified()
	}
	equal(f, "notified by an idle log", notified(f.watch(storage.NewWaiter(1), 0)), false)

	w := storage.NewWaiter(int64(2 * len(batch("x"))))
	f.watch(w, 0)
	unsatisfied := f.watch(storage.NewWaiter(1<<20), 0)
	f.commit(batch("x"))
	equal(f, "wakeups after half the bytes", len(w.C()), 0)
	f.commit(batch("x"))
	<-w.C()
	equal(f, "notified of too few bytes", notified(unsatisfied), true)

	late := storage.NewWaiter(1 << 20)
	equal(f, "notified of earlier bytes", notified(f.watch(late, 0)), true)
	<-late.C()

	deleted := storage.NewWaiter(1 << 20)
	r := f.watch(deleted, 2)
	f.must(f.store.Delete(partition, topicID))
	<-deleted.C()
	equal(f, "notified of the deletion", notified(r), true)
}

// relay signals each change, and passes it to fetch, which may be nil.
type relay struct {
	changed chan struct{}
	fetch   *storage.Waiter
}

func (r relay) Changed() *storage.Waiter {
	select {
	case r.changed <- struct{}{}:
	default:
	}
	return r.fetch
}

// watchWithRelay returns a channel that is signaled when the log changes.
func (f *fixture) watchWithRelay(fetch *storage.Waiter) <-chan struct{} {
	r, w := relay{make(chan struct{}, 1), fetch}, new(storage.Waiter)
	w.RelayTo(r)
	f.watch(w, f.log.Offsets().HighWatermark)
	return r.changed
}

func testRelay(f *fixture) {
	f.config.SegmentBytes = 100 // one batch each
	f.log.Configure(f.config)
	fetch := storage.NewWaiter(1)
	fetch.Committed = true
	changed := f.watchWithRelay(fetch)
	f.send(1, 0, 0, kafka.NoError)
	<-changed
	equal(f, "wakeups while a transaction is open", len(fetch.C()), 0)
	f.mark(storage.Marker{ProducerID: 1, Force: true})
	<-fetch.C()
	f.commit(batch("x"))

	changed = f.watchWithRelay(nil)
	_, err := f.log.DeleteRecords(f.Context(), 1)
	f.must(err)
	<-changed

	f.config.RetentionBytes = 0
	changed = f.watchWithRelay(nil)
	f.log.Configure(f.config)
	f.log.Reclaim(f.Context())
	<-changed
	equal(f, "retention has moved the start", f.log.Offsets().Start > 1, true)

	changed = f.watchWithRelay(nil)
	f.must(f.store.Delete(partition, topicID))
	<-changed
}

func testShrink(f *fixture) {
	f.config.SegmentBytes = 100 // one batch each
	f.log.Configure(f.config)
	write := func(n int) {
		for range n {
			f.commit(batch("x"))
		}
		// A remote log shrinks only by what it has checkpointed. Deleting one record causes a checkpoint.
		_, err := f.log.DeleteRecords(f.Context(), f.log.Offsets().Start+1)
		f.must(err)
		f.restart()
	}
	shrink := func(what string, keep int64, proceed bool, wantStart int64) {
		f.Helper()
		before := f.log.Size()
		deleted := f.log.Shrink(f.Context(), keep, func() bool { return proceed })
		equal(f, "start "+what, f.log.Offsets().Start, wantStart)
		equal(f, "deleted bytes "+what, deleted, before-f.log.Size())
	}
	shrink("of an empty log", 1, true, 0)
	write(7)
	size := batch("x").Size()
	shrink("without consent", 1, false, 1)
	shrink("for a little more than four batches", 4*size+1, true, 2)
	shrink("for four batches", 4*size, true, 3)

	f.send(1, 0, 0, kafka.NoError)
	write(3)
	equal(f, "start after more writes", f.log.Offsets().Start, 4)
	shrink("with an open transaction", 1, true, 7)
	f.mark(storage.Marker{ProducerID: 1, Force: true})
	write(1)
	shrink("for nothing", 0, true, f.log.Offsets().End-1)
}

func testTimestamps(f *fixture) {
	none, epoch := storage.TimeOffset{Offset: -1, Timestamp: -1, Epoch: -1}, f.log.Offsets().Epoch
	got, err := f.log.MaxTimestamp(f.Context())
	f.must(err)
	equal(f, "MaxTimestamp of an empty log", got, none)

	f.commit(batch("bda"))
	f.commit(batch("cyy"))
	newest := storage.TimeOffset{Offset: 4, Timestamp: 'y', Epoch: epoch}
	for ts, want := range map[int64]storage.TimeOffset{'c': {Offset: 1, Timestamp: 'd', Epoch: epoch}, 'y': newest, 'z': none} {
		got, err := f.log.OffsetFor(f.Context(), ts)
		f.must(err)
		equal(f, fmt.Sprintf("OffsetFor(%d)", ts), got, want)
	}
	got, err = f.log.MaxTimestamp(f.Context())
	f.must(err)
	equal(f, "MaxTimestamp", got, newest)

	f.config.AppendTime = true
	f.log.Configure(f.config)
	a := f.commit(batch("a"))
	got, err = f.log.OffsetFor(f.Context(), 'z')
	f.must(err)
	equal(f, "OffsetFor with LogAppendTime", got, storage.TimeOffset{Offset: 6, Timestamp: a.AppendTime, Epoch: epoch})
}

func testSearchesAreCounted(f *fixture) {
	for range 3 {
		f.commit(batch("ab"))
	}
	expect := func(when string) {
		var searched storage.Searched
		_, err := f.log.OffsetFor(storage.CountSearched(f.Context(), &searched), 0)
		f.must(err)
		equal(f, "bytes that a lookup reads "+when, searched.Bytes, len(batch("ab")))
		_, err = f.log.MaxTimestamp(storage.CountSearched(f.Context(), &searched))
		f.must(err)
		equal(f, "bytes that two lookups read "+when, searched.Bytes, 2*len(batch("ab")))
	}
	expect("after a write")
	_, err := f.log.DeleteRecords(f.Context(), 1) // makes a remote log write a segment
	f.must(err)
	expect("after a deletion")
	f.commit(batch("cd"))
	expect("after a newer write")
}

func testDeleteRecords(f *fixture) {
	f.commit(batch("abcde"))
	_, err := f.log.DeleteRecords(f.Context(), 6)
	equal(f, "delete past the end", kafka.CodeOf(err), kafka.OffsetOutOfRange)
	for _, step := range []struct{ offset, want int64 }{{2, 2}, {1, 2}, {-1, 5}} {
		start, err := f.log.DeleteRecords(f.Context(), step.offset)
		f.must(err)
		equal(f, "log start offset", start, step.want)
		f.restart()
		equal(f, "read before the start", f.readCode(step.want-1), kafka.OffsetOutOfRange)
		equal(f, "values", f.values(step.want), "abcde"[step.want:])
	}
	equal(f, "next offset", f.commit(batch("f")).BaseOffset, 5)
}

func testIdempotence(f *fixture) {
	sequenced := func(epoch int16, sequence int32) record.Batch {
		return record.NewBuilder(record.None).Producer(7, epoch, sequence).Add(1000, nil, nil).Batch()
	}
	f.commit(sequenced(1, 0))
	f.commit(sequenced(1, 1))
	for range 2 {
		equal(f, "retry", f.commit(sequenced(1, 0)), storage.Appended{NextOffset: 1, AppendTime: -1, Duplicate: true})
		equal(f, "sequence gap", f.appendCode(sequenced(1, 3)), kafka.OutOfOrderSequenceNumber)
		equal(f, "stale epoch", f.appendCode(sequenced(0, 2)), kafka.InvalidProducerEpoch)
		producers, err := f.log.Producers()
		f.must(err)
		equal(f, "producers", producers, []storage.Producer{{ID: 7, Epoch: 1, LastSequence: 1, LastWrite: 1000, CoordinatorEpoch: -1, TxnStart: -1}})
		f.restart()
	}
}

func testRestart(f *fixture) {
	f.commit(batch("ab"))
	before := f.log.Offsets().Epoch
	f.restart()
	equal(f, "size", f.log.Size(), int64(len(batch("ab"))))
	f.commit(batch("c"))
	equal(f, "values", f.values(0), "abc")
	if after := f.log.Offsets().Epoch; after <= before {
		f.Errorf("leader epoch = %d, want more than %d", after, before)
	}
	f.wantEpochEnd(before, 2)
}

func (f *fixture) wantEpochEnd(epoch int32, want int64) {
	f.Helper()
	epochs, err := f.log.Epochs()
	f.must(err)
	if got, end := epochs.EndOf(epoch, f.log.Offsets().End); got != epoch || end != want {
		f.Errorf("end of epoch %d in %v = %d, %d; want %d, %d", epoch, epochs, got, end, epoch, want)
	}
}

// A consumer validates its position with the epoch of the last record that it read.
func testEpochsOutliveRecords(f *fixture) {
	empty := f.log.Offsets().Epoch
	f.restart()
	f.wantEpochEnd(empty, 0)

	written := f.log.Offsets().Epoch
	f.commit(batch("abc"))
	_, err := f.log.DeleteRecords(f.Context(), -1)
	f.must(err)
	f.wantEpochEnd(written, 3)
	for range 2 {
		f.restart()
		f.wantEpochEnd(empty, 3)
		f.wantEpochEnd(written, 3)
		f.commit(batch("d"))
		f.wantEpochEnd(written, 3)
		f.wantEpochEnd(f.log.Offsets().Epoch, f.log.Offsets().End)
	}
}

func testLookup(f *fixture) {
	log, ok := f.store.Lookup(partition, topicID)
	equal(f, "found the open log", ok && log == f.log, true)
	_, ok = f.store.Lookup(partition, otherID)
	equal(f, "found under another topic ID", ok, false)
	f.must(f.store.Delete(partition, topicID))
	_, ok = f.store.Lookup(partition, topicID)
	equal(f, "found after Delete", ok, false)
	equal(f, "number of partitions", len(f.store.Partitions()), 0)
}

func testDeleteAndRecreate(f *fixture) {
	f.commit(batch("old"))
	held, err := f.log.Read(f.Context(), storage.Read{AtLeast1: true})
	f.must(err)
	defer held.Records.Release()
	f.must(f.store.Delete(partition, otherID))
	equal(f, "values after deleting another topic ID", f.values(0), "old")

	f.must(f.store.Delete(partition, topicID))
	equal(f, "append", f.appendCode(batch("x")), kafka.UnknownTopicOrPartition)
	equal(f, "read", f.readCode(0), kafka.UnknownTopicOrPartition)
	equal(f, "wait", kafka.CodeOf(f.log.Wait(f.Context(), 100)), kafka.UnknownTopicOrPartition)
	equal(f, "sync", kafka.CodeOf(f.log.Sync(f.Context())), kafka.UnknownTopicOrPartition)
	_, err = f.log.Epochs()
	equal(f, "epochs", kafka.CodeOf(err), kafka.UnknownTopicOrPartition)
	_, err = held.Records.WriteTo(io.Discard)
	f.must(err)

	f.openLog(otherID)
	f.commit(batch("new"))
	equal(f, "values", f.values(0), "new")
	equal(f, "partitions", f.store.Partitions(), []storage.Partition{{TopicPartition: partition, ID: otherID}})
	_, err = f.store.Open(partition, topicID, f.config)
	equal(f, "open with the old topic ID", kafka.CodeOf(err), kafka.KafkaStorageError)
}

// watch registers w with the log until the test ends.
func (f *fixture) watch(w *storage.Waiter, from int64) *storage.Registration {
	r := new(storage.Registration)
	f.log.Watch(w, from, r)
	f.Cleanup(r.Stop)
	return r
}
