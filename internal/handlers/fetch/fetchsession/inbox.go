package fetchsession

import (
	"sync"

	"kaasd/internal/storage"
)

// inbox collects the idle partitions of a session whose logs have changed. It has its own lock,
// so that an append never waits for a fetch.
type inbox struct {
	mu      sync.Mutex
	changed []*entry
	waiting *storage.Waiter // the fetch that waits for records, if any
}

var _ storage.Relay = (*entry)(nil)

// Changed implements storage.Relay.
func (e *entry) Changed() *storage.Waiter {
	b := e.inbox
	b.mu.Lock()
	defer b.mu.Unlock()
	if !e.changed {
		e.changed = true
		b.changed = append(b.changed, e)
	}
	return b.waiting
}

// take empties the inbox. The caller must make the partitions active.
func (b *inbox) take() []*entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed := b.changed
	b.changed = nil
	return changed
}

// watch passes the logs' notifications to w. It wakes w if it has already missed one.
func (b *inbox) watch(w *storage.Waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = w
	if len(b.changed) > 0 {
		w.Wake()
	}
}

func (b *inbox) unwatch(w *storage.Waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == w {
		b.waiting = nil
	}
}

// interrupt wakes the waiting fetch.
func (b *inbox) interrupt() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting != nil {
		b.waiting.Wake()
		b.waiting = nil
	}
}
