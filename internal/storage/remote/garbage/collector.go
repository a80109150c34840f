package garbage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/remote/wal"
)

const (
	deletionWorkers = 16
	minInterval     = 500 * time.Millisecond
	maxInterval     = 5 * time.Minute
)

var errFenced = errors.New("this broker is no longer registered")

// Options configures a Collector.
type Options struct {
	KV           kv.Store
	Bucket       object.Bucket
	Delay        func() time.Duration // the current cluster.gc.delay
	ScanInterval func() time.Duration // the current cluster.gc.scan.interval

	// Incarnations returns the registered incarnations, and Topics a test for the IDs of
	// existing topics and coordinator logs. Both must reflect every change that was
	// committed before the call.
	Incarnations func(context.Context) (map[string]bool, error)
	Topics       func(context.Context) (exists func(kafka.TopicID) bool, err error)
}

// Collector is the controller's garbage collector.
type Collector struct {
	o          Options
	log        *zap.Logger
	logLimiter limit.LogLimiter
	metrics    *metrics
}

// New returns a Collector.
func New(o Options, log *zap.Logger, reg prometheus.Registerer) *Collector {
	return &Collector{o: o, log: log.Named("gc"), metrics: newMetrics(reg)}
}

// term is one call of Run.
type term struct {
	*Collector
	fence       kv.Cond
	unusedSince map[string]time.Time // by object prefix
}

// Run collects garbage until ctx is canceled, and may then be called again. fence holds
// while this broker is registered.
func (c *Collector) Run(ctx context.Context, fence kv.Cond) {
	t := &term{Collector: c, fence: fence}
	var wg sync.WaitGroup
	wg.Go(func() { c.repeat(ctx, c.o.Delay, t.sweep) })
	wg.Go(func() { c.repeat(ctx, c.o.ScanInterval, t.scanIfDue) })
	wg.Wait()
}

// repeat runs step four times per period.
func (c *Collector) repeat(ctx context.Context, period func() time.Duration, step func(context.Context) error) {
	for await(ctx, period) {
		if err := step(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, errFenced) {
			c.report(err)
		}
	}
}

// await waits for a quarter of the period, which may be lowered meanwhile. It returns
// false if ctx ends.
func await(ctx context.Context, period func() time.Duration) bool {
	const recheck = 5 * time.Second
	for start := time.Now(); ; {
		left := min(max(period()/4, minInterval), maxInterval) - time.Since(start)
		if left <= 0 {
			return ctx.Err() == nil
		}
		if !ctxtime.Sleep(ctx, min(left, recheck)) {
			return false
		}
	}
}

func (c *Collector) report(err error) {
	c.metrics.errors.Inc()
	if suppressed, ok := c.logLimiter.Allow("", "", time.Now()); ok {
		c.log.Warn("cannot collect garbage", zap.Error(err), limit.Suppressed(suppressed))
	}
}

// txn applies ops if the fence holds.
func (t *term) txn(ctx context.Context, ops ...kv.Op) ([]kv.Entry, error) {
	r, err := t.o.KV.Txn(ctx, kv.Txn{If: []kv.Cond{t.fence}, Then: ops})
	if err == nil && !r.Succeeded {
		err = errFenced
	}
	return r.Entries, err
}

// references is the result of steps 2 to 5 of the package comment.
type references struct {
	live   map[string]bool
	roots  map[wal.LogID]wal.Root
	exists func(kafka.TopicID) bool
}

func (t *term) readReferences(ctx context.Context, readRoots func(context.Context) ([]kv.Entry, error)) (r references, err error) {
	if r.live, err = t.o.Incarnations(ctx); err != nil {
		return r, err
	}
	entries, err := readRoots(ctx)
	if err != nil {
		return r, fmt.Errorf("read the log keys: %w", err)
	}
	r.roots = make(map[wal.LogID]wal.Root, len(entries))
	for _, e := range entries {
		if !e.Exists() {
			continue
		}
		id, keyErr := wal.ParseLogKey(e.Key)
		if r.roots[id], err = wal.DecodeRoot(e.Value); keyErr != nil || err != nil {
			return r, fmt.Errorf("read key %s: %w", e.Key, cmp.Or(keyErr, err))
		}
	}
	if r.exists, err = t.o.Topics(ctx); err != nil {
		return r, err
	}
	_, err = t.txn(ctx, kv.Get(lastScanKey))
	return r, err
}

func (t *term) allRoots(ctx context.Context) ([]kv.Entry, error) {
	entries, _, err := t.o.KV.List(ctx, wal.LogPrefix)
	return entries, err
}

// dropNeededWALs removes the incarnations that are live or named by a root.
func (r references) dropNeededWALs(candidates map[string]bool) {
	for incarnation := range r.live {
		delete(candidates, incarnation)
	}
	for _, root := range r.roots {
		for _, source := range root.Sources {
			delete(candidates, source.Incarnation)
		}
	}
}

func (c *Collector) deletePrefix(ctx context.Context, prefix string, deleted prometheus.Counter) error {
	var listErr error
	err := c.deleteObjects(ctx, deleted, func(yield func(string) bool) {
		for info, err := range c.o.Bucket.List(ctx, prefix) {
			if listErr = err; err != nil || !yield(info.Name) {
				return
			}
		}
	})
	return cmp.Or(err, listErr)
}

// deleteObjects returns nil only if all objects are deleted.
func (c *Collector) deleteObjects(ctx context.Context, deleted prometheus.Counter, names iter.Seq[string]) error {
	g, healthy := errgroup.WithContext(ctx)
	g.SetLimit(deletionWorkers)
	for name := range names {
		if healthy.Err() != nil {
			break
		}
		g.Go(func() error {
			if err := c.o.Bucket.Delete(ctx, name); err != nil {
				return fmt.Errorf("delete %s: %w", name, err)
			}
			deleted.Inc()
			return nil
		})
	}
	return cmp.Or(g.Wait(), ctx.Err())
}
