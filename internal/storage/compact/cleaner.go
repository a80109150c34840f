package compact

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/tenant"
)

const (
	minBackoff        = 10 * time.Millisecond
	minSurveyInterval = time.Second // while passes are running

	// The delay before retrying a failed log doubles within these bounds.
	minRetryDelay = 15 * time.Second
	maxRetryDelay = time.Hour
)

// Cleaner compacts the logs of a store. It is disabled until Configure is called.
// Configure and Wake are safe for concurrent use; calls of Run and Round must not overlap.
type Cleaner struct {
	logs    func() []Log
	logger  *zap.Logger
	metrics *metrics

	options  atomic.Pointer[Options]
	woken    chan struct{}
	throttle throttle
	failed   map[Log]retry
	recent   recentTime
}

// retry schedules the next attempt to clean a log. It is zero unless the last failed.
type retry struct {
	at    time.Time
	delay time.Duration
}

// recentTime is the cleaning time of each tenant. It halves every minute.
type recentTime struct {
	seconds   map[tenant.Name]float64
	decayedAt time.Time
}

func (t *recentTime) decay(now time.Time) {
	factor := math.Exp2(-now.Sub(t.decayedAt).Minutes())
	t.decayedAt = now
	for name := range t.seconds {
		t.seconds[name] *= factor
		if t.seconds[name] < 1e-6 {
			delete(t.seconds, name)
		}
	}
}

// NewCleaner returns a Cleaner for the compacted logs that logs lists.
func NewCleaner(logs func() []Log, logger *zap.Logger, reg prometheus.Registerer) *Cleaner {
	c := &Cleaner{logs: logs, logger: logger.Named("cleaner"), metrics: newMetrics(reg), woken: make(chan struct{}, 1)}
	c.recent.seconds = map[tenant.Name]float64{}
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
	c.Wake()
}

// Wake ends the current backoff.
func (c *Cleaner) Wake() {
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

// Run cleans logs until ctx is canceled.
func (c *Cleaner) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.woken:
		case <-time.After(max(c.options.Load().Backoff, minBackoff)):
		}
		for busy := true; busy; {
			busy = c.Round(ctx, time.Now) > 0
		}
	}
}

// recordOutcome schedules a retry if err is a failure, and otherwise clears it.
func (r *round) recordOutcome(ctx context.Context, log Log, err error) {
	c := r.cleaner
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil || errors.Is(err, ErrStale) || ctx.Err() != nil {
		delete(c.failed, log)
	} else {
		delay := min(max(2*c.failed[log].delay, minRetryDelay), maxRetryDelay)
		c.failed[log] = retry{r.now().Add(delay), delay}
		c.loggerFor(log).Error("cannot compact partition", zap.Duration("retry_in", delay), zap.Error(err))
	}
	c.metrics.uncleanable.Set(float64(len(c.failed)))
}

// clean runs one pass. It plans again, because earlier passes may have taken long.
func (r *round) clean(ctx context.Context, log Log, now time.Time, mapBytes int64, yield func(mapBytes int64)) error {
	c := r.cleaner
	o := r.options
	state, err := log.State(ctx, now)
	if err != nil {
		return err
	}
	began, plan := time.Now(), state.plan(now)
	if !plan.due {
		return nil
	}
	_, bufferBytes := o.perThread()
	p := pass{
		log: log, state: state, now: now, transfer: c.transfer, yield: yield, growth: r.growth,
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
