package sharedlog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

// ErrMissing means that etcd holds no metadata log.
var ErrMissing = errors.New("etcd holds no metadata log (if its data was lost, run kaasd cluster recover)")

// ApplyFunc atomically applies consecutive payloads to the reader's state. With reset,
// the first is a snapshot that replaces the state. Calls are sequential, and must not
// call the Log.
type ApplyFunc func(payloads [][]byte, reset bool) error

// Log is one broker's connection to the shared log. It is safe for concurrent use.
type Log struct {
	kv     kv.Store
	bucket object.Bucket
	apply  ApplyFunc

	reading  *semaphore.Weighted // held by CatchUp; guards lastRead
	lastRead int64               // number of the last successful read
	reads    atomic.Int64        // number of the last started read

	mu       sync.Mutex           // serializes apply
	head     atomic.Pointer[Head] // stored under mu, after apply has returned
	applying atomic.Pointer[Head] // stored under mu, before apply is called

	saving *semaphore.Weighted  // held by Save
	saved  atomic.Pointer[Head] // the end of the journal that this Log has written

	progress progress
}

// New returns a Log that has applied nothing. It does no I/O.
func New(store kv.Store, bucket object.Bucket, apply ApplyFunc) *Log {
	l := &Log{kv: store, bucket: bucket, apply: apply, reading: semaphore.NewWeighted(1), saving: semaphore.NewWeighted(1)}
	l.head.Store(&Head{})
	l.applying.Store(&Head{})
	l.saved.Store(&Head{})
	return l
}

// Head returns how far the log has been applied. State that is read afterwards is at
// least as new.
func (l *Log) Head() Head { return *l.head.Load() }

// Observe calls f while the reader's state is exactly that of the head.
func (l *Log) Observe(f func(Head)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(l.Head())
}

// CatchUp applies all entries that were committed before the call. Concurrent calls
// share a read that starts after them.
func (l *Log) CatchUp(ctx context.Context) error {
	earlier := l.reads.Load()
	if err := l.reading.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.reading.Release(1)
	if l.lastRead > earlier {
		return nil
	}
	number := l.reads.Add(1)
	if _, err := l.refresh(ctx); err != nil {
		return err
	}
	l.lastRead = number
	return nil
}

// Follow catches up and then applies entries as they are committed. It always ends with
// an error, after which it can be called again.
func (l *Log) Follow(ctx context.Context) error {
	revision, err := l.refresh(ctx)
	if err != nil {
		return err
	}
	for events, err := range l.kv.Watch(ctx, watchPrefix, revision) {
		if err != nil {
			return fmt.Errorf("watch: %w", err)
		}
		if err := l.applyEvents(ctx, events); err != nil {
			return err
		}
	}
	return errors.New("the watch ended")
}

func (l *Log) applyEvents(ctx context.Context, events []kv.Event) error {
	changed := values{}
	for _, e := range events {
		changed[e.Key] = e.Value
	}
	to, err := changed.head()
	if err != nil {
		return err
	}
	return l.advance(ctx, to, changed)
}

// commit applies the entries that end at a head, except those that a concurrent call has
// applied already.
func (l *Log) commit(to Head, entries []entry, reset bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := l.Head()
	if !from.before(to) {
		return nil
	}
	if !reset {
		entries = entries[len(entries)-int(to.End-from.End):]
	}
	var payloads [][]byte
	for _, e := range entries {
		if reset || !e.has(flagSnapshot) {
			payloads = append(payloads, e.payload)
		}
	}
	// A new topic accepts records before apply returns, and Save must then cover it.
	l.applying.Store(&to)
	if len(payloads) > 0 {
		if err := l.apply(payloads, reset); err != nil {
			return fmt.Errorf("entries %d to %d: %w", to.End-int64(len(entries)), to.End-1, err)
		}
	}
	l.head.Store(&to)
	l.progress.record(to, to)
	return nil
}
