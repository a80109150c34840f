package segment

import (
	"context"
	"slices"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage"
)

const (
	// flushConcurrency is the number of logs that periodic syncs or a shutdown sync at once.
	flushConcurrency = 8

	// A flush interval has up to maxFlushTurns turns of at least minFlushTurn each.
	maxFlushTurns = 8
	minFlushTurn  = 50 * time.Millisecond
)

// flusher syncs the dirty logs once per interval.
//
// Syncing all of them at once would fill the disk's queue and the processors for a part
// of each interval, and requests would wait. So the logs take turns, which are spread over
// the interval. A log keeps its turn, so its syncs are still one interval apart.
type flusher struct {
	store *Store
	turns int
	slots chan struct{} // bounds the syncs of all turns together
}

func newFlusher(s *Store) *flusher {
	turns := min(max(s.o.FlushInterval/minFlushTurn, 1), maxFlushTurns)
	return &flusher{store: s, turns: int(turns), slots: make(chan struct{}, flushConcurrency)}
}

// run gives each turn its own goroutine, so that a slow sync does not delay the next turn.
func (f *flusher) run(ctx context.Context) {
	interval := f.store.o.FlushInterval
	var wg sync.WaitGroup
	for turn := range f.turns {
		wg.Go(func() {
			first := interval - interval/time.Duration(f.turns)*time.Duration(turn)
			if !ctxtime.Sleep(ctx, first) {
				return
			}
			tick := time.NewTicker(interval)
			defer tick.Stop()
			for ctx.Err() == nil {
				f.flush(turn)
				select {
				case <-ctx.Done():
				case <-tick.C:
				}
			}
		})
	}
	wg.Wait()
}

// flush syncs the dirty logs of a turn. Under FlushOS it syncs only sealed segments, which
// bounds recovery time.
func (f *flusher) flush(turn int) {
	var small, others []*Log
	for _, l := range f.store.drainDirty(func(l *Log) bool { return int(l.serial%uint32(f.turns)) == turn }) {
		switch flush := l.cfg.Load().Flush; {
		case flush == storage.FlushAlways && l.commit.repeatIfRunning():
			// A sync from here would take the log's next batch out of its group.
		case flush != storage.FlushOS && l.mayShareFlush():
			small = append(small, l)
		default:
			others = append(others, l)
		}
	}
	if len(small) == 1 { // it has nothing to share
		small, others = nil, append(others, small[0])
	}
	var wg sync.WaitGroup
	wg.Go(func() { f.syncEach(others) })
	// One group at a time leaves the disk's queue to the writes that a client waits for.
	for logs := range slices.Chunk(small, maxGroupLogs) {
		f.store.awaitSyncSlot(func() any { return f })
		group := syncGroup{store: f.store}
		var rest []*Log
		for _, l := range logs {
			if !group.add(l) {
				rest = append(rest, l)
			}
		}
		wg.Go(func() { f.syncEach(rest) })
		group.commit()
		f.store.syncs.Release()
	}
	wg.Wait()
	f.store.files.trim()
}

// syncEach gives each log its own sync.
func (f *flusher) syncEach(logs []*Log) {
	var wg sync.WaitGroup
	for _, l := range logs {
		f.slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-f.slots }()
			l.sync(l.cfg.Load().Flush != storage.FlushOS) // sync logs its errors
		})
	}
	wg.Wait()
}
