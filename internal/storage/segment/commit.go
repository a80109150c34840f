package segment

import (
	"context"
	"errors"
	"sync"
	"time"

	"kaasd/internal/fatal"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// committer syncs one log for all who wait: while a sync runs, those who come
// gather for the next, so that one sync serves everybody who wrote before it
// began.
type committer struct {
	mu      sync.Mutex
	running bool   // a goroutine is at work
	wanted  bool   // another sync is due
	now     *round // under way
	next    *round // gathering; nil: nobody waits
}

// round is one sync and those who wait for it.
type round struct {
	target int64 // it covers everything below
	done   chan struct{}
	err    error
}

// kick makes sure that a sync begins after this call.
func (c *committer) kick(l *Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wanted = true
	if !c.running && l.store.begin() {
		c.running = true
		go c.work(l)
	}
}

// join gives the round that covers offset.
func (c *committer) join(l *Log, offset int64) *round {
	c.mu.Lock()
	if c.now != nil && c.now.target >= offset {
		defer c.mu.Unlock()
		return c.now
	}
	if c.next == nil {
		c.next = &round{done: make(chan struct{})}
	}
	r := c.next
	c.mu.Unlock()
	c.kick(l)
	return r
}

func (c *committer) work(l *Log) {
	defer l.store.ended()
	for {
		c.mu.Lock()
		if !c.wanted {
			c.running = false
			c.mu.Unlock()
			return
		}
		r := c.next
		if r == nil {
			r = &round{done: make(chan struct{})}
		}
		r.target = l.end.Load()
		c.now, c.next, c.wanted = r, nil, false
		c.mu.Unlock()

		r.err = l.sync(true)
		c.mu.Lock()
		c.now = nil
		c.mu.Unlock()
		close(r.done)
	}
}

// Wait implements storage.Log.
func (l *Log) Wait(ctx context.Context, offset int64) error {
	defer fatal.OnPanic()
	return l.awaitSync(ctx, offset, func() bool {
		return l.hw.Load() >= offset || l.failed.Load() == nil && l.cfg.Load().Flush != storage.FlushAlways
	})
}

// Sync implements storage.Log.
func (l *Log) Sync(ctx context.Context) error {
	defer fatal.OnPanic()
	if err := l.ready(); err != nil {
		return err
	}
	end := l.end.Load()
	return l.awaitSync(ctx, end, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.recovery >= end
	})
}

// awaitSync joins group commits that cover offset until done reports true. It
// retries for a while if file descriptors run out. A strict log retries until
// shutdown, because its owner cannot continue after an error.
func (l *Log) awaitSync(ctx context.Context, offset int64, done func() bool) error {
	for tries := 0; !done(); tries++ {
		if f := l.failed.Load(); f != nil {
			return f.err
		}
		r := l.commit.join(l, offset)
		select {
		case <-r.done:
			if errors.Is(r.err, vfs.ErrDescriptors) && (tries < shortTries || l.cfg.Load().Strict) {
				l.pause(ctx)
				continue
			}
			if r.err != nil {
				return r.err
			}
		case <-l.store.stopped:
			if done() { // covered by the final sync
				return nil
			}
			return errStopped
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// pause is what lies between two tries for want of descriptors.
func (l *Log) pause(ctx context.Context) {
	rest := time.NewTimer(shortPause)
	defer rest.Stop()
	select {
	case <-rest.C:
	case <-l.store.stopped:
	case <-ctx.Done():
	}
}
