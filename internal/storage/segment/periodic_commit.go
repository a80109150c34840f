package segment

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/ctxtime"
	"kaasd/internal/limit/turns"
	"kaasd/internal/limit/turns/backlog"
	"kaasd/internal/storage"
)

const (
	// syncConcurrency is the number of logs that periodic syncs take at once.
	syncConcurrency = 8

	// log.flush.interval.ms has up to maxPhases phases of at least minPhase each.
	maxPhases = 8
	minPhase  = 50 * time.Millisecond
)

// periodicCommitter makes the dirty logs durable once per interval.
//
// Syncing all of them at once would fill the disk's queue and the processors for a part
// of each interval, and requests would wait. So the logs are divided among phases, which are
// spread over the interval. A log keeps its phase, so its syncs are still one interval apart.
type periodicCommitter struct {
	store  *Store
	phases int
	slots  *turns.Slots // bounds the syncs of all phases together

	waiting [maxPhases]atomic.Bool // a commit of the phase waits for its commits
}

func newPeriodicCommitter(s *Store) *periodicCommitter {
	n := min(max(s.o.FlushInterval/minPhase, 1), maxPhases)
	return &periodicCommitter{store: s, phases: int(n), slots: turns.New(syncConcurrency)}
}

// run gives each commit of a phase its own goroutine, so that a slow log delays no other log's next sync. One
// must not wait for what an earlier one waits for, or they would pile up while the disk hangs.
func (c *periodicCommitter) run(ctx context.Context) {
	interval := c.store.o.FlushInterval
	var wg sync.WaitGroup
	for phase := range c.phases {
		wg.Go(func() {
			first := interval - interval/time.Duration(c.phases)*time.Duration(phase)
			if !ctxtime.Sleep(ctx, first) {
				return
			}
			tick := time.NewTicker(interval)
			defer tick.Stop()
			for ctx.Err() == nil {
				wg.Go(func() { c.commitUntilOnTime(ctx, phase) })
				select {
				case <-ctx.Done():
				case <-tick.C:
				}
			}
		})
	}
	wg.Wait()
}

// commitUntilOnTime repeats the commit of a phase that took so long that its logs have missed the next one.
func (c *periodicCommitter) commitUntilOnTime(ctx context.Context, phase int) {
	for late := true; late && ctx.Err() == nil; {
		start := time.Now()
		c.commitPhase(phase)
		if time.Since(start) > backlog.MinSlack {
			c.store.noteContention()
		}
		late = time.Since(start) >= c.store.o.FlushInterval
	}
}

// commitPhase commits the dirty logs of a phase, except those that an earlier call still has. Under FlushOS it
// syncs only sealed segments, which bounds recovery time.
func (c *periodicCommitter) commitPhase(phase int) {
	due := c.store.drainDirty(func(l *Log) bool {
		return int(l.serial%uint32(c.phases)) == phase && l.inPhase.CompareAndSwap(false, true)
	})
	var ready, copied []*Log
	large := map[turns.Tenant][]*Log{}
	for _, l := range due {
		switch {
		case l.leavesSyncToWAL():
			copied = append(copied, l)
		case l.hasLargeAppend():
			writer := l.backlog.MainWriter()
			large[writer] = append(large[writer], l)
		default:
			ready = append(ready, l)
		}
	}
	var wg sync.WaitGroup
	for writer, logs := range large {
		wg.Go(func() {
			forEach(logs, syncConcurrency, func(l *Log) { l.writeEarly(writer) })
			forEach(logs, syncConcurrency, c.syncAlone)
		})
	}
	c.syncEach(&wg, ready)
	c.commitAll(phase, copied)
	wg.Wait()
	c.store.files.trim()
}

// leavesSyncToWAL reports whether the log's files can stay unsynced until the WAL's release.
func (l *Log) leavesSyncToWAL() bool {
	if l.store.files.isScarce() { // an unsynced file must stay open
		return false
	}
	// Under FlushAlways, a larger append has its own commit.
	return l.cfg.Load().Flush == storage.FlushAlways && l.store.groups.wal != nil || l.mayUseWAL(l.commit.positions())
}

// commitAll commits what is not durable yet, mostly in one group. It syncs only sealed segments.
func (c *periodicCommitter) commitAll(phase int, logs []*Log) {
	var outcomes []*outcome
	var rolled []*Log
	for _, l := range logs {
		if end := l.end.Load(); l.commit.durableEnd.Load() < end && l.failed.Load() == nil {
			outcomes = append(outcomes, l.commit.join(l, end))
		}
		if l.commit.hasSealed.Load() && l.commit.syncingSealed.CompareAndSwap(false, true) {
			rolled = append(rolled, l)
		}
		if l.commit.syncedEnd.Load() < l.end.Load() && l.failed.Load() == nil {
			c.store.markDirty(l) // for reclaimDescriptor
		}
		l.inPhase.Store(false)
	}
	c.store.groups.start(true)
	forEach(rolled, syncConcurrency, func(l *Log) {
		defer l.commit.syncingSealed.Store(false)
		_ = l.sync(false) // it logs its errors
	})
	// The commits need no waiter. One is enough to notice that they are late.
	if len(outcomes) == 0 || !c.waiting[phase].CompareAndSwap(false, true) {
		return
	}
	defer c.waiting[phase].Store(false)
	for _, r := range outcomes {
		select {
		case <-r.done:
		case <-c.store.closed:
		}
	}
}

// syncEach starts a sync for each log. The tenants take turns.
func (c *periodicCommitter) syncEach(wg *sync.WaitGroup, all []*Log) {
	byTenant := map[turns.Tenant][]*Log{}
	for _, l := range all {
		key := l.syncTenant()
		byTenant[key] = append(byTenant[key], l)
	}
	for _, logs := range byTenant {
		wg.Go(func() { forEach(logs, syncConcurrency, c.syncAlone) })
	}
}

func (c *periodicCommitter) syncAlone(l *Log) {
	defer l.inPhase.Store(false)
	if l.hasLargeAppend() { // the long part needs no slot
		l.syncMu.Lock()
		l.catchUp()
		l.syncMu.Unlock()
	}
	// With syncMu, this wait would also delay the log's commits.
	key := l.syncTenant()
	if turn := c.slots.Acquire(func() turns.Tenant { return key }); turn != nil {
		<-turn
	}
	defer c.slots.Release()
	_ = l.sync(l.cfg.Load().Flush != storage.FlushOS) // it logs its errors
}

// forEach calls do for several logs at once.
func forEach(logs []*Log, threads int, do func(*Log)) {
	var g errgroup.Group
	g.SetLimit(threads)
	for _, l := range logs {
		g.Go(func() error {
			do(l)
			return nil
		})
	}
	_ = g.Wait()
}
