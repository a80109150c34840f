// Package retry holds the retry policy of all calls to the object store.
//
//   - A call that fails with object.ErrUnavailable is repeated, with exponential backoff and
//     jitter. It gives up 3 s after its first failure, or 30 s after it in background work.
//   - A read or a page of a listing that is much slower than usual is repeated early, once.
//   - A broken download continues where it stopped, and a listing at the failed page.
//   - Failures of background work space out all background requests of the same operation,
//     which leaves a throttling store to the requests that clients wait for.
//
// Other errors, such as a denied request or a full bucket, are returned at once.
package retry

import (
	"context"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object"
)

const (
	minDelay = 20 * time.Millisecond
	maxDelay = time.Second

	// How long after its first failure a call is still repeated.
	foregroundPatience = 3 * time.Second
	backgroundPatience = 30 * time.Second
)

type backgroundKey struct{}

// Background marks the calls made with the returned context as work that no client waits
// for. They are repeated for longer, and slow down while the store rejects them.
func Background(ctx context.Context) context.Context {
	return context.WithValue(ctx, backgroundKey{}, true)
}

type throttledKey struct{}

// OnThrottled makes the calls with the returned context run notify after each attempt that
// fails with object.ErrThrottled. The caller otherwise sees only the last attempt.
func OnThrottled(ctx context.Context, notify func()) context.Context {
	return context.WithValue(ctx, throttledKey{}, notify)
}

// Bucket applies the policy to another bucket.
type Bucket struct {
	store                  object.Bucket
	put, get, list, delete operation
	activity               activity
}

var _ object.Bucket = (*Bucket)(nil)

// operation is the state that the calls of one method share.
type operation struct {
	retries  prometheus.Counter
	pacer    *pacer
	latency  latency   // of reads
	activity *activity // of the Bucket
}

// Wrap returns store with retries. Listings resume only if it is an object.Pager.
func Wrap(store object.Bucket, reg prometheus.Registerer) *Bucket {
	b, m := &Bucket{store: store}, newMetrics(reg)
	b.activity.puts = [2]period{{start: time.Now()}, {start: time.Now()}}
	for name, op := range map[string]*operation{"put": &b.put, "get": &b.get, "list": &b.list, "delete": &b.delete} {
		op.activity = &b.activity
		op.retries = m.retries.WithLabelValues(name)
		op.pacer = newPacer(m.paced.WithLabelValues(name))
	}
	return b
}

// Put implements object.Bucket.
func (b *Bucket) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	err := b.put.newCall(ctx).run(func() error { return b.store.Put(ctx, name, content, size) })
	if err == nil {
		b.activity.addPuts(1)
	}
	return err
}

// Delete implements object.Bucket.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	return b.delete.newCall(ctx).run(func() error { return b.store.Delete(ctx, name) })
}

// List implements object.Bucket.
func (b *Bucket) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	return object.ListPages(ctx, b, prefix)
}

// ListPage implements object.Pager.
func (b *Bucket) ListPage(ctx context.Context, prefix, token string) (page object.Page, err error) {
	c := b.list.newCall(ctx)
	err = c.run(func() error {
		attempt, cancel := context.WithCancel(ctx)
		defer cancel()
		return c.timeResponse(cancel, func() (err error) {
			page, err = readPage(attempt, b.store, prefix, token)
			return err
		})
	})
	return page, err
}

func readPage(ctx context.Context, store object.Bucket, prefix, token string) (page object.Page, err error) {
	if pager, ok := store.(object.Pager); ok {
		return pager.ListPage(ctx, prefix, token)
	}
	for info, err := range store.List(ctx, prefix) {
		if err != nil {
			return object.Page{}, err
		}
		page.Objects = append(page.Objects, info)
	}
	return page, nil
}

// call is the state of one call across its attempts.
type call struct {
	*operation
	ctx        context.Context
	background bool
	hurried    bool          // an attempt was canceled for being slow
	delay      time.Duration // upper bound of the last backoff; zero before a failure
	deadline   time.Time     // no backoff starts later
}

func (op *operation) newCall(ctx context.Context) *call {
	return &call{operation: op, ctx: ctx, background: ctx.Value(backgroundKey{}) != nil}
}

// run repeats attempt while the policy allows it.
func (c *call) run(attempt func() error) error {
	for {
		err := c.try(attempt)
		if errors.Is(err, object.ErrThrottled) {
			if notify, ok := c.ctx.Value(throttledKey{}).(func()); ok {
				notify()
			}
		}
		if !c.backOff(err) {
			return err
		}
	}
}

func (c *call) try(attempt func() error) error {
	if !c.background {
		return c.activity.observe(attempt)
	}
	if err := c.pacer.wait(c.ctx); err != nil {
		return err
	}
	err := c.activity.observe(attempt)
	c.pacer.record(errors.Is(err, object.ErrUnavailable))
	return err
}

// backOff reports whether another attempt follows one that ended with err, and if so
// waits for its time.
func (c *call) backOff(err error) bool {
	if !errors.Is(err, object.ErrUnavailable) || c.ctx.Err() != nil {
		return false
	}
	switch now := time.Now(); {
	case c.delay == 0 && c.background:
		c.deadline = now.Add(backgroundPatience)
	case c.delay == 0:
		c.deadline = now.Add(foregroundPatience)
	case now.After(c.deadline):
		return false
	}
	c.delay = min(max(2*c.delay, minDelay), maxDelay)
	if !ctxtime.Sleep(c.ctx, c.delay/2+rand.N(c.delay/2)) {
		return false
	}
	c.retries.Inc()
	return true
}
