package remote

import (
	"context"
	"fmt"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote/wal"
)

// shortTailBytes is the size of a tail whose upload takes little more than a round trip.
const shortTailBytes = 64 << 10

// Ownership is the broker's right to a log for one leader epoch.
type Ownership struct {
	Partition storage.Partition
	Epoch     int32
	Fence     kv.Cond // holds until the epoch ends, and never again
	Config    storage.Config
}

// transition is a running Acquire or Release. A log has one at a time.
type transition struct {
	done    chan struct{}
	deleted bool // guarded by session.mu
}

func logID(p storage.Partition) wal.LogID { return wal.LogID{Topic: p.ID, Partition: p.Partition} }

// Acquire loads a log and starts serving it. It is repeatable. Concurrent calls share
// their requests, so acquire many logs at once. Missing or corrupt data is a
// KafkaStorageError.
//
// Loading continues if ctx ends. Call Release before giving up the ownership, even
// after an error.
func (s *Store) Acquire(ctx context.Context, o Ownership) (storage.Log, error) {
	current, id := s.session.Load(), logID(o.Partition)
	var acquired *Log
	err := current.transition(ctx, id, func(context.Context) (err error) {
		switch acquired = current.find(id); {
		case acquired == nil:
			acquired, err = current.takeOver(o)
			current.setOffline(id, kafka.CodeOf(err) == kafka.KafkaStorageError)
			return err
		case acquired.epoch == o.Epoch:
			return nil
		case acquired.epoch < o.Epoch: // without a release, only a final head makes the tail safe to replay
			current.fence()
		}
		return errNotOwner
	})
	if err != nil {
		return nil, err
	}
	return acquired, nil
}

// Release checkpoints a log and stops serving it. Appends fail only during the last,
// short checkpoint. Releasing a log that is not acquired succeeds. After an error the
// caller must keep the ownership, and may try again.
func (s *Store) Release(ctx context.Context, p storage.Partition) error {
	current, id := s.session.Load(), logID(p)
	return current.transition(ctx, id, func(ctx context.Context) error {
		l := current.find(id)
		if l == nil {
			current.setOffline(id, false)
			return nil
		}
		switch err := current.releaseSlots.run(ctx, l, l.drain); {
		case err == nil:
			l.leave()
		case current.find(id) != nil: // not deleted meanwhile
			return fmt.Errorf("checkpoint %s: %w", p.TopicPartition, err)
		}
		return nil
	})
}

// transition runs f after the log's earlier transitions.
func (s *session) transition(ctx context.Context, id wal.LogID, f func(context.Context) error) error {
	t := &transition{done: make(chan struct{})}
	for {
		s.mu.Lock()
		running := s.transitions[id]
		if running == nil {
			s.transitions[id] = t
		}
		s.mu.Unlock()
		if running == nil {
			break
		}
		select {
		case <-running.done:
		case <-ctx.Done():
			return ctx.Err()
		case <-s.ctx.Done():
			return errNotOwner
		}
	}
	return s.detach(ctx, func(ctx context.Context) error {
		err := f(ctx)
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.transitions, id)
		close(t.done)
		return err
	})
}

// install makes a loaded log available. It runs in the log's transition.
func (s *session) install(l *Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.schedule()
	l.countUsage()
	if err := s.register(l); err != nil {
		return err
	}
	// Without these, the bucket would have a gap before this owner's batches.
	for _, b := range l.tail.copies {
		s.writer.addInherited(l, b.Batch)
	}
	return nil
}

func (s *session) register(l *Log) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ctx.Err() != nil:
		return errNotOwner
	case s.transitions[l.id].deleted:
		return errDeleted
	}
	s.logs[l.id] = l
	return nil
}

// setOffline records whether damage keeps a log from loading. It runs in the log's
// transition.
func (s *session) setOffline(id wal.LogID, offline bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.offline, id)
	if offline && !s.transitions[id].deleted {
		s.offline[id] = true
	}
}

// damagedLogs counts the logs that damage keeps from being loaded or checkpointed.
func (s *session) damagedLogs() int {
	loaded := s.scheduler.latest().damaged
	s.mu.RLock()
	defer s.mu.RUnlock()
	return loaded + len(s.offline)
}

func (s *session) delete(id wal.LogID) {
	s.mu.Lock()
	l := s.logs[id]
	delete(s.offline, id)
	if t := s.transitions[id]; t != nil {
		t.deleted = true
	}
	s.mu.Unlock()
	if l != nil {
		l.drop(errDeleted)
	}
}

// drain stops appends and checkpoints the whole log. After an error, appends resume.
func (l *Log) drain(ctx context.Context) error {
	for shrinking := !l.hasShortTail(); shrinking; {
		before := l.tailBytes()
		if err := l.checkpoint(ctx); err != nil {
			return err
		}
		after := l.tailBytes()
		shrinking = after > wal.ObjectBytes && after < before/4*3
	}
	if stopping := l.session.Stopping; stopping != nil {
		stopping(l.partition)
	}
	l.setReleasing(true)
	err := l.checkpoint(ctx)
	l.setReleasing(err == nil)
	return err
}

// hasShortTail reports whether a checkpoint needs no download and uploads little.
func (l *Log) hasShortTail() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail.bytes <= shortTailBytes && !slices.ContainsFunc(l.tail.unarchived(), func(e entry) bool { return !e.block.Cached() })
}

func (l *Log) setReleasing(releasing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.releasing = releasing
}

// leave drops a drained log and removes its sources, so that the next owner has nothing
// to replay.
func (l *Log) leave() {
	l.drop(errNotOwner)
	if l.publishing.Acquire(l.session.ctx, 1) == nil {
		defer l.publishing.Release(1)
		_ = l.writeRoot(wal.Root{Manifest: l.root.Manifest}) // fails only if the ownership is gone anyway
	}
}
