package compact

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/codec/record"
)

const (
	minBackoff = 10 * time.Millisecond

	// The delay before retrying a failed log doubles within these bounds.
	minRetryDelay = 15 * time.Second
	maxRetryDelay = time.Hour
)

// Cleaner compacts the logs of a store. It is disabled until Configure is called.
// Configure is safe for concurrent use; calls of Run and Round must not overlap.
type Cleaner struct {
	logs    func() []Log
	logger  *zap.Logger
	metrics *metrics

	options      atomic.Pointer[Options]
	reconfigured chan struct{}
	throttle     throttle
	failed       map[Log]retry
}

// retry schedules the next attempt to clean a log. It is zero unless the last failed.
type retry struct {
	at    time.Time
	delay time.Duration
}

// task is the part of a round that concerns one log.
type task struct {
	log   Log
	plan  plan
	retry retry
}

// NewCleaner returns a Cleaner for the compacted logs that logs lists.
func NewCleaner(logs func() []Log, logger *zap.Logger, reg prometheus.Registerer) *Cleaner {
	c := &Cleaner{logs: logs, logger: logger.Named("cleaner"), metrics: newMetrics(reg), reconfigured: make(chan struct{}, 1)}
	c.options.Store(&Options{Backoff: maxRetryDelay})
	return c
}

// Configure replaces the options. A change ends the current backoff.
func (c *Cleaner) Configure(o Options) {
	if *c.options.Load() == o {
		return
	}
	c.throttle.setRate(o.BytesPerSecond)
	c.options.Store(&o)
	select {
	case c.reconfigured <- struct{}{}:
	default:
	}
}

// Run cleans logs until ctx is canceled.
func (c *Cleaner) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.reconfigured:
		case <-time.After(max(c.options.Load().Backoff, minBackoff)):
		}
		for busy := true; busy; {
			busy = c.Round(ctx, time.Now) > 0
		}
	}
}

// Round runs one pass on each log that is due, most urgent first, and returns the
// number of passes that succeeded.
func (c *Cleaner) Round(ctx context.Context, now func() time.Time) int {
	o, tasks := c.options.Load(), c.survey(ctx, now())
	var passes atomic.Int64
	var g errgroup.Group
	g.SetLimit(o.Threads)
	for _, t := range tasks {
		if !t.plan.due || o.Threads == 0 || ctx.Err() != nil {
			continue
		}
		g.Go(func() error {
			err := c.clean(ctx, t.log, o, now())
			if c.recordOutcome(ctx, t, err, now()); err == nil {
				passes.Add(1)
			}
			return nil
		})
	}
	_ = g.Wait() // each task records its own failure
	c.failed = map[Log]retry{}
	for _, t := range tasks {
		if t.retry.delay > 0 {
			c.failed[t.log] = t.retry
		}
	}
	c.metrics.uncleanable.Set(float64(len(c.failed)))
	return int(passes.Load())
}

// survey plans all logs, except those that await a retry, and sorts them by urgency.
func (c *Cleaner) survey(ctx context.Context, now time.Time) []*task {
	var tasks []*task
	var pending, ratio, delay float64
	for _, log := range c.logs() {
		t := &task{log: log, retry: c.failed[log]}
		if tasks = append(tasks, t); now.Before(t.retry.at) || ctx.Err() != nil {
			continue
		}
		state, err := log.State(ctx, now)
		if err == nil {
			t.plan = state.plan(now)
		}
		if t.plan.due {
			pending++
		} else {
			c.recordOutcome(ctx, t, err, now)
		}
		ratio, delay = max(ratio, t.plan.ratio), max(delay, t.plan.overdue.Seconds())
	}
	c.metrics.pending.Set(pending)
	c.metrics.dirtyRatio.Set(ratio)
	c.metrics.delay.Set(delay)
	slices.SortStableFunc(tasks, func(a, b *task) int {
		return cmp.Or(cmp.Compare(b.plan.overdue, a.plan.overdue), cmp.Compare(b.plan.ratio, a.plan.ratio))
	})
	return tasks
}

// recordOutcome schedules a retry if err is a failure, and otherwise clears it.
func (c *Cleaner) recordOutcome(ctx context.Context, t *task, err error, now time.Time) {
	if err == nil || errors.Is(err, ErrStale) || ctx.Err() != nil {
		t.retry = retry{}
		return
	}
	delay := min(max(2*t.retry.delay, minRetryDelay), maxRetryDelay)
	t.retry = retry{now.Add(delay), delay}
	c.loggerFor(t.log).Error("cannot compact partition", zap.Duration("retry_in", delay), zap.Error(err))
}

// clean runs one pass. It plans again, because earlier passes may have taken long.
func (c *Cleaner) clean(ctx context.Context, log Log, o *Options, now time.Time) error {
	state, err := log.State(ctx, now)
	if err != nil {
		return err
	}
	began, plan := time.Now(), state.plan(now)
	if !plan.due {
		return nil
	}
	mapBytes, bufferBytes := o.perThread()
	p := pass{
		log: log, state: state, now: now, transfer: c.transfer,
		keys:    newKeyMap(plan.from, plan.to, mapBytes, o.LoadFactor),
		filter:  record.Filter{MaxWindow: int(o.DecompressionBytes)},
		readBuf: make([]byte, bufferBytes), writeBuf: make([]byte, bufferBytes),
	}
	memory := float64(p.keys.bytes() + 2*bufferBytes)
	c.metrics.memory.Add(memory)
	defer c.metrics.memory.Sub(memory)
	if err := p.run(ctx, plan.from, plan.to); err != nil {
		return err
	}
	c.metrics.passes.Inc()
	c.metrics.seconds.Add(time.Since(began).Seconds())
	c.loggerFor(log).Debug("compacted partition", zap.Int64("offset", p.end), zap.Duration("took", time.Since(began)))
	return nil
}

func (c *Cleaner) transfer(ctx context.Context, read, written int) error {
	c.metrics.read.Add(float64(read))
	c.metrics.written.Add(float64(written))
	return c.throttle.wait(ctx, read+written)
}

func (c *Cleaner) loggerFor(log Log) *zap.Logger {
	tp := log.Partition()
	return c.logger.With(zap.String("topic", tp.Topic), zap.Int32("partition", tp.Partition))
}
