package remote

import (
	"context"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
)

// batcher lets concurrent callers share a round trip. One batch is processed at a time,
// and the requests that arrive meanwhile form the next.
type batcher[T any] struct {
	session *session
	linger  time.Duration // before each batch, to collect more requests
	process func([]T) error

	mu      sync.Mutex
	next    *batch[T]
	running bool
}

type batch[T any] struct {
	requests []T
	done     chan struct{}
	err      error
}

// do processes request in a batch that starts after the call, and returns the batch's
// error. If ctx or the session ends first, the request may still be in use.
func (b *batcher[T]) do(ctx context.Context, request T) error {
	b.mu.Lock()
	if b.next == nil {
		b.next = &batch[T]{done: make(chan struct{})}
	}
	joined := b.next
	joined.requests = append(joined.requests, request)
	if !b.running {
		b.running = true
		b.session.spawn(b.run)
	}
	b.mu.Unlock()
	select {
	case <-joined.done:
		return joined.err
	case <-ctx.Done():
		return ctx.Err()
	case <-b.session.ctx.Done():
		return errNotOwner
	}
}

func (b *batcher[T]) run() {
	for ctxtime.Sleep(b.session.ctx, b.linger) {
		b.mu.Lock()
		current := b.next
		b.next, b.running = nil, current != nil
		b.mu.Unlock()
		if current == nil {
			return
		}
		current.err = b.process(current.requests)
		close(current.done)
	}
}
