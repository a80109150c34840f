package storagetest

import (
	"bytes"
	"context"
	"io"
	"iter"
	"slices"
	"sync"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// ErrCommit is the error of a commit that a Fault made fail.
var ErrCommit = kafka.Errorf(kafka.KafkaStorageError, "injected commit failure")

// Outcome is how a commit ends.
type Outcome uint8

// Commit outcomes. The caller cannot tell the two failures apart.
const (
	Succeed    Outcome = iota
	FailStored         // Wait fails, but the batch is in the underlying log
	FailLost           // Wait fails, and the batch is dropped
)

// Fault describes how appends commit. The zero value injects nothing.
type Fault struct {
	Delay   time.Duration // from Append to the outcome; use testing/synctest
	Outcome Outcome
}

// FaultyLog wraps a log so that its commits are slow or fail, in any flush mode,
// as those of a remote backend can. Readers see a batch only after its commit.
//
// A failure is permanent. To simulate a restart, wrap the underlying log again.
type FaultyLog struct {
	storage.Log

	mu        sync.Mutex
	fault     Fault
	end       int64 // includes dropped batches
	committed int64
	held      []int64 // for each uncommitted marker, the last stable offset before it
	doomed    bool    // a pending or past commit fails
	err       error
	last      chan struct{} // closed when the latest commit ends
	changed   chan struct{} // closed and replaced when any commit ends
	waiters   storage.WaiterSet
}

var _ storage.Log = (*FaultyLog)(nil)

// NewFaultyLog wraps log. All later appends must go through the wrapper.
func NewFaultyLog(log storage.Log) *FaultyLog {
	end := log.Offsets().End
	l := &FaultyLog{
		Log: log, end: end, committed: end,
		last: make(chan struct{}), changed: make(chan struct{}),
	}
	close(l.last)
	return l
}

// Set applies f to subsequent appends.
func (l *FaultyLog) Set(f Fault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fault = f
}

// Append implements storage.Log.
func (l *FaultyLog) Append(b record.Batch, now time.Time) (storage.Appended, error) {
	return l.append(b, func() (storage.Appended, error) { return l.Log.Append(b, now) })
}

// AppendWith implements storage.Log.
func (l *FaultyLog) AppendWith(b record.Batch, now time.Time, o storage.AppendOptions) (storage.Appended, error) {
	return l.append(b, func() (storage.Appended, error) { return l.Log.AppendWith(b, now, o) })
}

// PrepareTxn implements storage.Log. The end offset includes dropped batches.
func (l *FaultyLog) PrepareTxn(producerID int64) (int64, error) {
	_, err := l.Log.PrepareTxn(producerID)
	return l.Offsets().End, err
}

// AppendMarker implements storage.Log.
func (l *FaultyLog) AppendMarker(m storage.Marker, now time.Time) (storage.Appended, error) {
	sameSize := record.NewMarker(0, 0, record.Marker{}, 0)
	return l.append(sameSize, func() (storage.Appended, error) { return l.Log.AppendMarker(m, now) })
}

// append calls write to store b, unless b is to be lost, and schedules its commit.
func (l *FaultyLog) append(b record.Batch, write func() (storage.Appended, error)) (a storage.Appended, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return a, l.err
	}
	marker, stable := b.Control(), l.Log.Offsets().LastStable
	if l.doomed || l.fault.Outcome == FailLost {
		a = storage.Appended{BaseOffset: l.end, NextOffset: l.end + int64(b.Count()), AppendTime: -1, LogStart: l.Log.Offsets().Start}
	} else if a, err = write(); err != nil || a.Duplicate {
		return a, err
	}
	if marker {
		l.held = append(l.held, stable)
	}
	l.doomed = l.doomed || l.fault.Outcome != Succeed
	previous, done, doomed, size := l.last, make(chan struct{}), l.doomed, int64(len(b))
	l.end, l.last = a.NextOffset, done
	next := a.NextOffset
	time.AfterFunc(l.fault.Delay, func() {
		defer close(done)
		<-previous // commits end in offset order
		if doomed {
			l.finish(next, size, marker, ErrCommit)
			return
		}
		l.finish(next, size, marker, l.Log.Wait(context.Background(), next))
	})
	return a, nil
}

// finish publishes the outcome of a commit of size bytes that ends at next.
func (l *FaultyLog) finish(next, size int64, marker bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err == nil {
		l.err = err
	}
	if l.err == nil {
		l.committed = next
		if marker {
			l.held = l.held[1:]
		}
	}
	l.waiters.Grew(size, l.offsets().LastStable >= next)
	if l.err != nil {
		l.waiters.Wake()
	} else if marker {
		l.waiters.WakeCommitted()
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

// Wait implements storage.Log.
func (l *FaultyLog) Wait(ctx context.Context, offset int64) error {
	for {
		l.mu.Lock()
		committed, changed, err := l.committed, l.changed, l.err
		l.mu.Unlock()
		if committed >= offset {
			return l.Log.Wait(ctx, offset)
		}
		if err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Sync implements storage.Log.
func (l *FaultyLog) Sync(ctx context.Context) error {
	if err := l.Wait(ctx, l.Offsets().End); err != nil {
		return err
	}
	return l.Log.Sync(ctx)
}

// Offsets implements storage.Log.
func (l *FaultyLog) Offsets() storage.Offsets {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.offsets()
}

func (l *FaultyLog) offsets() storage.Offsets {
	o := l.Log.Offsets()
	if len(l.held) > 0 {
		o.LastStable = max(l.held[0], o.Start)
	}
	o.End, o.HighWatermark, o.LastStable = l.end, min(o.HighWatermark, l.committed), min(o.LastStable, l.committed)
	return o
}

// Watch implements storage.Log.
func (l *FaultyLog) Watch(w *storage.Waiter, from int64, r *storage.Registration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiters.Add(w, r)
	inner := new(storage.Waiter)
	inner.RelayTo(movedRelay{&l.waiters, storage.NewWaiter(0)})
	l.Log.Watch(inner, from, r)
	if l.committed > from || l.err != nil {
		r.Wake()
	}
}

// movedRelay reports the changes of the underlying log, such as a new start, but wakes no fetch.
type movedRelay struct {
	waiters *storage.WaiterSet
	unused  *storage.Waiter // keeps the relay registered
}

func (r movedRelay) Changed() *storage.Waiter {
	r.waiters.Moved()
	return r.unused
}

// Read implements storage.Log.
func (l *FaultyLog) Read(ctx context.Context, r storage.Read) (storage.Slice, error) {
	l.mu.Lock()
	err := l.err
	l.mu.Unlock()
	out := storage.Slice{Offsets: l.Offsets()}
	if err != nil {
		return out, err
	}
	end := out.Offsets.HighWatermark
	if r.Committed {
		end = out.Offsets.LastStable
	}
	batches, slice, err := readSlice(ctx, l.Log, r)
	var visible copiedRecords
	for _, b := range batches {
		if b.NextOffset() <= end {
			visible = append(visible, b...)
			out.Records, out.Next = visible, b.NextOffset()
		}
	}
	out.Aborted = slices.DeleteFunc(slice.Aborted, func(txn storage.AbortedTxn) bool { return txn.FirstOffset >= out.Next })
	return out, err
}

// copiedRecords is a storage.Records held in memory.
type copiedRecords []byte

func (r copiedRecords) Size() int                          { return len(r) }
func (r copiedRecords) Release()                           {}
func (r copiedRecords) WriteTo(w io.Writer) (int64, error) { return bytes.NewReader(r).WriteTo(w) }

func (r copiedRecords) Narrow(skip, size int) storage.Records { return r[skip : skip+size] }

func (r copiedRecords) Headers() iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		for rest := record.Batch(r); len(rest) > 0 && yield(rest[:record.HeaderSize], nil); {
			rest = rest[rest.Size():]
		}
	}
}

// FaultyStore wraps every log of a store in a FaultyLog.
type FaultyStore struct {
	storage.Store

	mu    sync.Mutex
	fault Fault
	logs  map[storage.Log]*FaultyLog
}

var _ storage.Store = (*FaultyStore)(nil)

// NewFaultyStore wraps store and applies f to its logs.
func NewFaultyStore(store storage.Store, f Fault) *FaultyStore {
	return &FaultyStore{Store: store, fault: f, logs: map[storage.Log]*FaultyLog{}}
}

// Open implements storage.Store. The log is a *FaultyLog.
func (s *FaultyStore) Open(tp kafka.TopicPartition, id kafka.TopicID, c storage.Config) (storage.Log, error) {
	log, err := s.Store.Open(tp, id, c)
	if err != nil {
		return nil, err
	}
	return s.wrap(log), nil
}

// Lookup implements storage.Store. The log is a *FaultyLog.
func (s *FaultyStore) Lookup(tp kafka.TopicPartition, id kafka.TopicID) (storage.Log, bool) {
	log, ok := s.Store.Lookup(tp, id)
	if !ok {
		return nil, false
	}
	return s.wrap(log), true
}

// Delete implements storage.Store.
func (s *FaultyStore) Delete(tp kafka.TopicPartition, id kafka.TopicID) error {
	log, ok := s.Store.Lookup(tp, id)
	if err := s.Store.Delete(tp, id); err != nil || !ok {
		return err
	}
	s.wrap(log).finish(0, 0, false, kafka.Errorf(kafka.UnknownTopicOrPartition, "partition %s was deleted", tp))
	return nil
}

func (s *FaultyStore) wrap(log storage.Log) *FaultyLog {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logs[log] == nil {
		s.logs[log] = NewFaultyLog(log)
		s.logs[log].Set(s.fault)
	}
	return s.logs[log]
}
