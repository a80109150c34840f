package remote

import (
	"slices"
	"time"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/remote/wal"
)

// runCommits commits the stored objects until the session ends.
func (w *writer) runCommits() {
	for await(w.session.ctx, w.stored) == nil {
		w.mu.Lock()
		ready := slices.Clone(w.sealed[:w.storedCount()])
		w.mu.Unlock()
		if len(ready) == 0 {
			continue
		}
		if !w.session.raise(wal.HeadPrefix, ready[len(ready)-1].directory.Number) {
			return
		}
		for _, p := range ready {
			w.apply(p)
		}
	}
}

// raise sets the head or the floor to n. If it fails, the session has stopped.
func (s *session) raise(prefix string, n int64) bool {
	key, value := prefix+s.Incarnation, wal.EncodeNumber(n)
	r, err := s.txn(s.ctx, kv.Txn{
		If:   []kv.Cond{s.Fence, kv.ValueLess(key, value)},
		Then: []kv.Op{kv.Put(key, value)},
		Else: []kv.Op{kv.Get(key)},
	})
	if err == nil && (r.Succeeded || slices.Equal(r.Entries[0].Value, value)) { // or an earlier attempt was applied
		return true
	}
	s.fence()
	return false
}

// apply makes the batches of the oldest sealed object visible. It advances w.head last:
// the floor may pass an object up to the head unless a tail refers to it.
func (w *writer) apply(p *pending) {
	now, bytes := time.Now(), w.head.bytes // only this goroutine changes the head
	for i, b := range p.blocks {
		b.own, b.walBytes, b.added = true, bytes, now
		bytes += b.Extent.Size
		for _, run := range p.directory.Blocks[i].Runs {
			if l := w.session.find(run.Log); l != nil {
				l.commit(b, run)
			}
		}
	}
	w.session.store.metrics.commitDuration.Observe(now.Sub(p.opened).Seconds())
	w.mu.Lock()
	defer w.mu.Unlock()
	w.head = walPosition{p.directory.Number, bytes}
	w.sealed, w.memory = slices.Delete(w.sealed, 0, 1), w.memory-p.memory
	w.backlog -= p.size
	w.recordCommit(p, now)
	w.updateCapacity()
}

// commit adds committed batches to the tail and wakes the callers that wait for them.
func (l *Log) commit(b *block, run wal.Run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed != nil {
		return
	}
	bytes, wasStable, lastStable := l.tail.bytes, l.firstUnstable == producer.Stable, l.offsets().LastStable
	for position, header := range run.Headers() {
		l.tail.add(b, position, header)
	}
	l.uncommitted -= l.tail.bytes - bytes
	l.schedule()
	l.firstUnstable = l.producers.Advance(l.tail.end)
	l.waiters.Grew(l.tail.bytes-bytes, l.firstUnstable == producer.Stable)
	if !wasStable && l.offsets().LastStable > lastStable {
		l.waiters.WakeCommitted()
	}
	l.notify()
}
