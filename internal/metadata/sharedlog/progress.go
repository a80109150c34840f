package sharedlog

import (
	"sync"
	"time"
)

// progress tracks for how long a reader has been behind without advancing.
type progress struct {
	mu            sync.Mutex
	seen, applied Head
	since         time.Time // zero unless the reader is behind
}

// StalledFor returns how long the log has been known to have changes of which none could
// be applied. It is zero if etcd is merely unreachable.
func (l *Log) StalledFor() time.Duration {
	p := &l.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since.IsZero() {
		return 0
	}
	return time.Since(p.since)
}

// record notes a head that etcd has reached and one that the reader has. Concurrent reads
// may report them out of order.
func (p *progress) record(seen, applied Head) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.seen.before(seen) {
		p.seen = seen
	}
	if p.applied.before(applied) {
		p.applied, p.since = applied, time.Time{}
	}
	if !p.applied.before(p.seen) {
		p.since = time.Time{}
	} else if p.since.IsZero() {
		p.since = time.Now()
	}
}

// recordUnreadable notes a head that cannot be decoded, which may hide any change.
func (p *progress) recordUnreadable() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since.IsZero() {
		p.since = time.Now()
	}
}
