package admin

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// smallResponse is the memory in bytes that each connection may hold without a reservation.
	smallResponse = 64 << 10
	// A client that reads nothing for stallTimeout loses the slot for large responses, if another
	// waits for it. That leaves a scrape most of the 10 s that Prometheus allows by default.
	stallTimeout = 3 * time.Second
)

// gate bounds the memory of responses whose size follows the broker's state.
//
//  1. Each route builds one response at a time, because even a short one can be cut from a copy of
//     the whole state. No client is read or written meanwhile, so none can prolong that.
//  2. The response keeps its memory until it is written. It is small, or fits the budget, or takes
//     the one slot for large responses.
//  3. Otherwise it is dropped, and built again when the slot is free. So a request that waits holds
//     no memory, and no route has to predict its size.
//
// A dropped response still doubles the memory for a moment. If all responses are alike, the last one predicts the
// next, so a request after a large one waits for the slot before its response is built.
type gate struct {
	size    int64 // of budget
	budget  *semaphore.Weighted
	large   *semaphore.Weighted
	waiting atomic.Int32 // for large

	areAlike bool
	wasLarge atomic.Bool // the last response, if areAlike
}

func newGate(budget int64) *gate {
	return &gate{size: budget, budget: semaphore.NewWeighted(budget), large: semaphore.NewWeighted(1)}
}

// newScrapeGate returns a gate for responses that are all alike.
func newScrapeGate(budget int64) *gate {
	g := newGate(budget)
	g.areAlike = true
	return g
}

// builder is step 1 for one route.
type builder struct{ slot *semaphore.Weighted }

func newBuilder() builder { return builder{semaphore.NewWeighted(1)} }

// run calls build unless ctx ends first.
func (b builder) run(ctx context.Context, build func()) error {
	if err := b.slot.Acquire(ctx, 1); err != nil {
		return err
	}
	defer b.slot.Release(1)
	build()
	return nil
}

// reply is a response that has been built.
type reply struct {
	// bytes estimates its memory. It may stop counting above the argument.
	bytes func(most int64) int64
	write func(http.ResponseWriter)
}

// handler returns the handler of a route.
func (g *gate) handler(b builder, build func(*http.Request) reply) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var write func(http.ResponseWriter)
		err := b.run(r.Context(), func() {
			if !g.wasLarge.Load() {
				write = g.admit(build(r))
			}
		})
		if err != nil {
			panic(http.ErrAbortHandler) // a client that has only closed its own side must not get an empty 200
		}
		if write != nil {
			write(w)
			return
		}

		g.waiting.Add(1)
		err = g.large.Acquire(r.Context(), 1)
		g.waiting.Add(-1)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		g.writeLarge(w, func(w http.ResponseWriter) {
			built := build(r)
			if g.areAlike {
				g.measure(built)
			}
			built.write(w)
		})
	}
}

// measure returns the memory of a reply, and whether that is too much for the budget.
func (g *gate) measure(r reply) (bytes int64, isLarge bool) {
	most := max(g.size/2, smallResponse)
	bytes = r.bytes(most)
	g.wasLarge.Store(g.areAlike && bytes > most)
	return bytes, bytes > most
}

// admit is step 2. It returns a function that writes the reply and frees its memory, or nil.
func (g *gate) admit(r reply) func(http.ResponseWriter) {
	bytes, isLarge := g.measure(r)
	switch {
	case bytes <= smallResponse:
		return r.write
	case !isLarge && g.budget.TryAcquire(bytes):
		return func(w http.ResponseWriter) {
			defer g.budget.Release(bytes)
			r.write(w)
		}
	case g.large.TryAcquire(1):
		return func(w http.ResponseWriter) { g.writeLarge(w, r.write) }
	}
	return nil
}

// writeLarge frees the slot for large responses after the write.
func (g *gate) writeLarge(w http.ResponseWriter, write func(http.ResponseWriter)) {
	defer g.large.Release(1)
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(writeTimeout)) // the wait does not count

	watched := &watchedWriter{ResponseWriter: w}
	done, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(stallTimeout / 10)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				if g.waiting.Load() > 0 && watched.isStalled() {
					_ = control.SetWriteDeadline(time.Now())
				}
			}
		}
	}()
	defer func() {
		close(done)
		<-stopped // a late deadline would hit the connection's next request
	}()
	write(watched)
}

// watchedWriter knows for how long its client has taken nothing.
type watchedWriter struct {
	http.ResponseWriter
	began atomic.Pointer[time.Time] // of the current Write; nil between two
}

func (w *watchedWriter) Write(p []byte) (int, error) {
	w.began.Store(new(time.Now()))
	defer w.began.Store(nil)
	return w.ResponseWriter.Write(p)
}

func (w *watchedWriter) isStalled() bool {
	began := w.began.Load()
	return began != nil && time.Since(*began) >= stallTimeout
}
