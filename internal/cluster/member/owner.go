package member

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage"
)

// Limits on concurrent calls of Logs, which batches and bounds the I/O itself.
const (
	maxLoads    = 4096 // each wave of loads reads the failed broker's WAL directories again
	maxReleases = 1024
)

// phase is the state of an owned log. It only advances.
type phase uint8

const (
	loading phase = iota
	loaded
	releasing
	released
)

// ownedLog is a log during one epoch of ownership.
type ownedLog struct {
	id        cluster.LogID
	partition storage.Partition
	epoch     int32

	phase    phase
	since    time.Time          // start of the phase
	cancel   context.CancelFunc // set while a call of Logs runs
	failures int                // in this phase
	retryAt  time.Time
}

func (l *ownedLog) enter(p phase) {
	l.phase, l.since, l.failures, l.retryAt = p, time.Now(), 0, time.Time{}
}

type callResult struct {
	log *ownedLog
	err error
}

// owner loads, releases and transfers the logs that are assigned to a session. Only step
// accesses its state.
type owner struct {
	*session
	logs    map[cluster.LogID]*ownedLog
	calls   map[phase]int // running calls of Logs
	results chan callResult
}

func newOwner(s *session) *owner {
	return &owner{session: s, logs: map[cluster.LogID]*ownedLog{}, calls: map[phase]int{}, results: make(chan callResult, maxLoads+maxReleases)}
}

func (o *owner) step(state *registry.State) error {
	for len(o.results) > 0 {
		o.finish(<-o.results)
	}
	o.prune(state)
	o.adopt(state)

	var changes []registry.Change
	stuck, allLeaving := false, len(state.Accepting()) == 0
	for id, l := range o.logs {
		stored := state.Owners[id]
		if !o.holds(l, stored) {
			continue // the topic was deleted, which the catalog will soon report
		}
		var successor *registry.Broker
		if state.Accepts(stored.Target) {
			successor = state.Broker(stored.Target)
		}
		o.advance(l, successor != nil || allLeaving)
		switch {
		case l.phase == released:
			changes = append(changes, registry.Change{Log: id, Owner: stored.TransferTo(successor)})
		case l.phase != loaded:
			stuck = stuck || time.Since(l.since) > o.opts.Lease
		case !stored.Loaded:
			next := *stored
			next.Loaded = true
			changes = append(changes, registry.Change{Log: id, Owner: next})
		}
	}
	o.stuck.Store(stuck)
	return o.commit(o.ctx, changes)
}

func (o *owner) holds(l *ownedLog, stored *registry.Owner) bool {
	return stored != nil && stored.Incarnation == o.incarnation && stored.Epoch == l.epoch
}

// prune removes the logs that were transferred or deleted.
func (o *owner) prune(state *registry.State) {
	for id, l := range o.logs {
		switch _, exists := o.opts.Catalog.Lookup(id); {
		case !exists && l.cancel != nil:
			l.cancel()
		case !exists:
			o.opts.Logs.Drop(l.partition)
			o.forget(id)
		case l.phase == released && !o.holds(l, state.Owners[id]):
			o.metrics.handovers.Inc()
			o.forget(id)
		}
	}
}

func (o *owner) forget(id cluster.LogID) {
	delete(o.logs, id)
	o.stopped.Delete(id)
}

// adopt adds the newly assigned logs, once the catalog has them.
func (o *owner) adopt(state *registry.State) {
	for id, stored := range state.Owners {
		if stored.Incarnation != o.incarnation || o.logs[id] != nil {
			continue
		}
		if p, exists := o.opts.Catalog.Lookup(id); exists {
			o.logs[id] = &ownedLog{id: id, partition: p, epoch: stored.Epoch, since: time.Now()}
		}
	}
}

// advance starts the next call for a log, if one is due.
func (o *owner) advance(l *ownedLog, handOver bool) {
	if l.cancel != nil {
		return
	}
	mayRelease := o.calls[releasing] < maxReleases
	if handOver && mayRelease && l.phase < releasing {
		l.enter(releasing)
	}
	switch {
	case l.failures > 0 && time.Now().Before(l.retryAt):
	case l.phase == loading && o.calls[loading] < maxLoads:
		o.call(l, func(ctx context.Context) error {
			return o.opts.Logs.Acquire(ctx, l.partition, l.epoch, registry.OwnerFence(l.id, l.epoch))
		})
	case l.phase == releasing && mayRelease:
		o.call(l, func(ctx context.Context) error { return o.opts.Logs.Release(ctx, l.partition) })
	}
}

func (o *owner) call(l *ownedLog, f func(context.Context) error) {
	ctx, cancel := context.WithCancel(o.ctx)
	l.cancel = cancel
	o.calls[l.phase]++
	o.tasks.Go(func() {
		defer cancel()
		o.results <- callResult{l, f(ctx)}
		o.notify()
	})
}

func (o *owner) finish(r callResult) {
	l := r.log
	l.cancel = nil
	o.calls[l.phase]--
	switch {
	case r.err != nil:
		o.scheduleRetry(l, r.err)
	case l.phase == loading:
		o.metrics.loadDuration.Observe(time.Since(l.since).Seconds())
		l.enter(loaded)
	default:
		l.enter(released)
	}
}

// scheduleRetry repeats a failed call at once, and then with growing delays.
func (o *owner) scheduleRetry(l *ownedLog, err error) {
	l.retryAt = time.Now().Add(min(time.Duration(l.failures)*retryDelay, o.opts.Lease))
	l.failures++
	if _, exists := o.opts.Catalog.Lookup(l.id); !exists || o.ctx.Err() != nil {
		return
	}
	message := "cannot release a log; retrying"
	if l.phase == loading {
		message = "cannot load a log; it has no leader until a retry succeeds"
		o.metrics.loadFailures.Inc()
	}
	o.retries.Warn(message, zap.String("topic", l.partition.Topic), zap.Int32("partition", l.id.Partition), zap.Error(err))
}
