package segment

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/ctxtime"
	"kaasd/internal/limit/turns"
	"kaasd/internal/limit/turns/backlog"
	"kaasd/internal/storage"
)

const (
	// flushConcurrency is the number of logs that periodic syncs or a shutdown sync at once.
	flushConcurrency = 8

	// A flush interval has up to maxFlushPhases phases of at least minFlushPhase each.
	maxFlushPhases = 8
	minFlushPhase  = 50 * time.Millisecond
)

// flusher syncs the dirty logs once per interval.
//
// Syncing all of them at once would fill the disk's queue and the processors for a part
// of each interval, and requests would wait. So the logs are divided among phases, which are
// spread over the interval. A log keeps its phase, so its syncs are still one interval apart.
type flusher struct {
	store  *Store
	phases int
	slots  *turns.Slots // bounds the syncs of all phases together
}

func newFlusher(s *Store) *flusher {
	n := min(max(s.o.FlushInterval/minFlushPhase, 1), maxFlushPhases)
	return &flusher{store: s, phases: int(n), slots: turns.New(flushConcurrency)}
}

// run gives each flush its own goroutine, so that a slow log delays no other log's next sync.
func (f *flusher) run(ctx context.Context) {
	interval := f.store.o.FlushInterval
	var wg sync.WaitGroup
	for phase := range f.phases {
		wg.Go(func() {
			first := interval - interval/time.Duration(f.phases)*time.Duration(phase)
			if !ctxtime.Sleep(ctx, first) {
				return
			}
			tick := time.NewTicker(interval)
			defer tick.Stop()
			for ctx.Err() == nil {
				wg.Go(func() { f.flushUntilOnTime(ctx, phase) })
				select {
				case <-ctx.Done():
				case <-tick.C:
				}
			}
		})
	}
	wg.Wait()
}

// flushUntilOnTime repeats a flush that took so long that its logs have missed the next one.
func (f *flusher) flushUntilOnTime(ctx context.Context, phase int) {
	for late := true; late && ctx.Err() == nil; {
		start := time.Now()
		f.flush(phase)
		if time.Since(start) > backlog.MinSlack {
			f.store.noteContention()
		}
		late = time.Since(start) >= f.store.o.FlushInterval
	}
}

// flush syncs the dirty logs of a phase, except those that an earlier flush still has. Under FlushOS it
// syncs only sealed segments, which bounds recovery time.
func (f *flusher) flush(phase int) {
	due := f.store.drainDirty(func(l *Log) bool {
		return int(l.serial%uint32(f.phases)) == phase && l.flushing.CompareAndSwap(false, true)
	})
	var ready []*Log
	large := map[turns.Tenant][]*Log{}
	for _, l := range due {
		switch {
		case l.cfg.Load().Flush == storage.FlushAlways && l.commit.repeatIfRunning():
			// A sync from here would take the log's next batch out of its group.
			l.flushing.Store(false)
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
			// Once they are written, most of them can share a flush.
			forEach(logs, func(l *Log) { l.writeEarly(writer) })
			f.syncAll(logs)
		})
	}
	f.syncAll(ready)
	wg.Wait()
	f.store.files.trim()
}

// syncAll syncs logs, in groups where that is possible.
func (f *flusher) syncAll(all []*Log) {
	var small, others []*Log
	for _, l := range all {
		if l.cfg.Load().Flush != storage.FlushOS && l.mayShareFlush() {
			small = append(small, l)
		} else {
			others = append(others, l)
		}
	}
	if len(small) == 1 { // it has nothing to share
		small, others = nil, append(others, small[0])
	}
	var wg sync.WaitGroup
	f.syncEach(&wg, others)
	// One group at a time leaves the disk's queue to the writes that a client waits for.
	for logs := range slices.Chunk(small, maxGroupLogs) {
		f.store.awaitSyncSlot(func() turns.Tenant { return turns.Own("flush") })
		group := syncGroup{store: f.store}
		var rest []*Log
		for _, l := range logs {
			if !group.add(l) {
				rest = append(rest, l)
			}
		}
		f.syncEach(&wg, rest)
		group.commit()
		f.store.syncs.Release()
		for _, l := range group.logs {
			l.flushing.Store(false)
		}
	}
	wg.Wait()
}

// syncEach starts a sync for each log. The tenants take turns.
func (f *flusher) syncEach(wg *sync.WaitGroup, all []*Log) {
	byTenant := map[turns.Tenant][]*Log{}
	for _, l := range all {
		key := l.syncTenant()
		byTenant[key] = append(byTenant[key], l)
	}
	for _, logs := range byTenant {
		wg.Go(func() { forEach(logs, f.syncAlone) })
	}
}

func (f *flusher) syncAlone(l *Log) {
	defer l.flushing.Store(false)
	if l.hasLargeAppend() { // the long part needs no slot
		l.syncMu.Lock()
		l.catchUp()
		l.syncMu.Unlock()
	}
	// With syncMu, this wait would also delay the log's commits.
	key := l.syncTenant()
	if turn := f.slots.Acquire(func() turns.Tenant { return key }); turn != nil {
		<-turn
	}
	defer f.slots.Release()
	_ = l.sync(l.cfg.Load().Flush != storage.FlushOS) // it logs its errors
}

// forEach calls do for up to flushConcurrency logs at once.
func forEach(logs []*Log, do func(*Log)) {
	var g errgroup.Group
	g.SetLimit(flushConcurrency)
	for _, l := range logs {
		g.Go(func() error {
			do(l)
			return nil
		})
	}
	_ = g.Wait()
}
