package compact

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"kaasd/internal/tenant"
)

// round schedules passes until none is running or due. Its goroutine surveys the logs and
// starts the threads. A thread can also take a task, when its pass yields.
type round struct {
	cleaner *Cleaner
	options *Options
	growth  *growthBudget
	now     func() time.Time

	mu      sync.Mutex // also guards Cleaner.failed and Cleaner.recent
	queue   []*task    // due, most urgent first
	running map[Log]*task
	shared  bool // more than one tenant has a compacted log
	passes  int  // that succeeded
}

// task is a log that is due.
type task struct {
	log       Log
	tenant    tenant.Name
	plan      plan
	plannedAt time.Time
	chargedTo time.Time // the pass has been charged to the tenant until then
	succeeded bool
}

// Round cleans the logs that are due, and returns the number of passes that succeeded.
// While any pass runs, it keeps looking for work for the other threads.
func (c *Cleaner) Round(ctx context.Context, now func() time.Time) int {
	r := &round{cleaner: c, options: c.options.Load(), now: now, running: map[Log]*task{}}
	r.growth = newGrowthBudget(r.options.DecompressionBytes, c.metrics.memory)
	r.survey(ctx)
	finished := make(chan *task)
	tick := time.NewTicker(max(r.options.Backoff, minSurveyInterval))
	defer tick.Stop()
	for threads := 0; ; {
		// New options divide the memory differently, so they wait for the running passes.
		for threads < r.options.Threads && c.options.Load() == r.options && ctx.Err() == nil {
			t := r.take(nil)
			if t == nil {
				break
			}
			threads++
			go func() {
				r.run(ctx, t, 0)
				finished <- t
			}()
		}
		if threads == 0 {
			return r.passes
		}
		select {
		case t := <-finished:
			// The log counted as running until now, so that a round ends with its last pass
			// even if a survey came in between.
			r.finish(t)
			threads--
			if t.succeeded && threads > 0 && r.queued() == 0 {
				r.survey(ctx)
			}
		case <-c.woken:
			r.survey(ctx)
		case <-tick.C:
			r.survey(ctx)
		}
	}
}

func (r *round) queued() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.queue)
}

// survey plans the logs that are neither being cleaned nor awaiting a retry, and updates
// the gauges. The queue is empty meanwhile, so no thread starts on a log that is being planned.
func (r *round) survey(ctx context.Context) {
	c, now := r.cleaner, r.now()
	logs := c.logs()
	var idle []Log
	var ratio float64
	var delay time.Duration
	tenants := map[tenant.Name]bool{}

	r.mu.Lock()
	r.queue = nil
	c.recent.decay(time.Now())
	failed := map[Log]retry{} // forgets deleted logs
	for _, log := range logs {
		retry, hasFailed := c.failed[log]
		if hasFailed {
			failed[log] = retry
		}
		if r.running[log] == nil && !now.Before(retry.at) {
			idle = append(idle, log)
		}
	}
	c.failed = failed
	c.metrics.uncleanable.Set(float64(len(failed)))
	pending := len(r.running)
	for _, t := range r.running {
		tenants[t.tenant] = true
		ratio = max(ratio, t.plan.ratio)
		if t.plan.overdue > 0 {
			delay = max(delay, t.plan.overdue+now.Sub(t.plannedAt))
		}
	}
	r.mu.Unlock()

	var due []*task
	for _, log := range idle {
		if ctx.Err() != nil {
			break
		}
		t := &task{log: log, plannedAt: now}
		state, err := log.State(ctx, now)
		if err == nil {
			t.plan = state.plan(now)
			t.tenant = state.Config.Holding.Tenant()
			tenants[t.tenant] = true
		}
		if t.plan.due {
			due = append(due, t)
		} else {
			r.recordOutcome(ctx, log, err)
		}
		ratio = max(ratio, t.plan.ratio)
		delay = max(delay, t.plan.overdue)
	}
	c.metrics.pending.Set(float64(pending + len(due)))
	c.metrics.dirtyRatio.Set(ratio)
	c.metrics.delay.Set(delay.Seconds())
	slices.SortStableFunc(due, func(a, b *task) int {
		return cmp.Or(cmp.Compare(b.plan.overdue, a.plan.overdue), cmp.Compare(b.plan.ratio, a.plan.ratio))
	})

	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue = due
	r.shared = len(tenants) > 1
}

// take returns the most urgent task of the tenant with the least recent cleaning time, or
// nil. If a pass is yielding, only another tenant with no more time than its own qualifies.
func (r *round) take(yielding *task) *task {
	r.mu.Lock()
	defer r.mu.Unlock()
	spent := r.cleaner.recent.seconds
	best := -1
	for i, t := range r.queue {
		if yielding != nil && (t.tenant == yielding.tenant || spent[t.tenant] > spent[yielding.tenant]) {
			continue
		}
		if best < 0 || spent[t.tenant] < spent[r.queue[best].tenant] {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	t := r.queue[best]
	r.queue = slices.Delete(r.queue, best, best+1)
	r.running[t.log] = t
	t.chargedTo = time.Now()
	return t
}

// run runs the pass of a task. pausedBytes is the key map of the pass that has yielded to
// this one, if any. A thread pauses one pass at most.
func (r *round) run(ctx context.Context, t *task, pausedBytes int64) {
	r.mu.Lock()
	mayYield := r.shared && pausedBytes == 0
	r.mu.Unlock()
	mapBytes, _ := r.options.perThread()
	mapBytes -= pausedBytes
	yield := func(int64) {}
	if mayYield {
		mapBytes -= mapBytes / 8 // remains for the passes that this one yields to
		yield = func(ownBytes int64) { r.yield(ctx, t, ownBytes) }
	}
	err := r.clean(ctx, t.log, r.now(), mapBytes, yield)
	r.charge(t)
	r.recordOutcome(ctx, t.log, err)
	t.succeeded = err == nil
}

// finish lets surveys plan the log of a task again.
func (r *round) finish(t *task) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.running, t.log)
	if t.succeeded {
		r.passes++
	}
}

// yield runs the passes that have a better claim to the thread than that of t.
func (r *round) yield(ctx context.Context, t *task, mapBytes int64) {
	r.charge(t)
	for ctx.Err() == nil {
		other := r.take(t)
		if other == nil {
			break
		}
		r.run(ctx, other, mapBytes)
		r.finish(other)
	}
	t.chargedTo = time.Now()
}

// charge adds the time since the last call to the tenant of a running task.
func (r *round) charge(t *task) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.cleaner.recent.seconds[t.tenant] += now.Sub(t.chargedTo).Seconds()
	t.chargedTo = now
}
