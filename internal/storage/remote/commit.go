package remote

import (
	"cmp"
	"slices"
	"time"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/producer"
	"kaasd/internal/storage/remote/wal"
)

// runCommits commits the stored objects and the offered copies until the session ends.
func (w *writer) runCommits() {
	pacer := time.AfterFunc(0, func() { signal(w.stored) })
	defer pacer.Stop()
	for await(w.session.ctx, w.stored) == nil {
		w.mu.Lock()
		ready := slices.Clone(w.sealed[:w.storedCount()])
		w.mu.Unlock()
		// Only copies are paced. A sleep would also delay the next object.
		if wait := time.Until(w.fast.nextAt); wait > 0 && len(ready) == 0 {
			pacer.Reset(wait)
			continue
		}
		if !w.commit(ready) {
			return
		}
	}
}

// commit moves the head past the ready objects, and writes the offered copies in the same
// transaction. If it fails, the session has stopped.
func (w *writer) commit(ready []*pending) bool {
	head := w.head.object + int64(len(ready)) // only this goroutine changes the head
	var cleanup []kv.Op
	if len(ready) > 0 && w.fast.newest > w.head.object {
		// No key names an object that the head had passed when it was written, so none is left below.
		cleanup = append(cleanup, wal.DeleteCopies(w.session.Incarnation, w.head.object+1, head))
	}
	fast := w.collectCopies(head)
	ok := true
	if fast != nil {
		ok = w.writeCopies(fast, head, cleanup)
	} else if len(ready) > 0 {
		ok = w.session.raise(wal.HeadPrefix, head, cleanup...)
	}
	if !ok {
		return false
	}
	for _, p := range ready {
		w.apply(p)
	}
	if fast != nil {
		for l, end := range fast.ends {
			l.commitCopies(end)
		}
	}
	return true
}

// raise sets the head or the floor to n, and applies more. If it fails, the session has stopped.
func (s *session) raise(prefix string, n int64, more ...kv.Op) bool {
	key, value := prefix+s.Incarnation, wal.EncodeNumber(n)
	r, err := s.txn(s.ctx, kv.Txn{
		If:   []kv.Cond{s.Fence, kv.ValueLess(key, value)},
		Then: append(more, kv.Put(key, value)),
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
	w.session.store.metrics.commitDuration.Observe(now.Sub(cmp.Or(p.awaited, p.sealed)).Seconds())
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
	before := l.visible()
	var bytes int64 // that no copy has made visible already
	for position, header := range run.Headers() {
		l.tail.add(b, position, header)
		l.uncommitted -= header.Size()
		if header.NextOffset() > l.tail.copiedEnd {
			bytes += header.Size()
		}
	}
	if n := l.tail.copies.search(l.tail.end); n > 0 {
		l.tail.copies = slices.Concat(l.tail.copies[n:]) // a new array frees the others
	}
	l.schedule()
	l.firstUnstable = l.producers.Advance(l.tail.end)
	l.session.store.metrics.bucketBytes.Add(float64(bytes))
	l.announce(before, bytes)
}

// visibility is what read_committed consumers could see before a commit.
type visibility struct {
	stable     bool
	lastStable int64
}

// visible requires mu.
func (l *Log) visible() visibility {
	return visibility{l.firstUnstable == producer.Stable, l.offsets().LastStable}
}

// announce follows a commit that has made bytes visible. The caller holds mu.
func (l *Log) announce(before visibility, bytes int64) {
	after := l.visible()
	if bytes > 0 {
		l.waiters.Grew(bytes, after.stable)
	}
	if !before.stable && after.lastStable > before.lastStable {
		l.waiters.WakeCommitted()
	}
	l.notify()
	l.offerCopies()
}
