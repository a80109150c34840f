package archive

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/storage/compact"
)

// With 150 ms per call, 10,000 logs that are checkpointed every minute keep 25 retention
// workers and 30 merges busy.
const (
	retentionWorkers = 64
	maxMerges        = 48
)

// logQueue is a set of logs that await background work.
type logQueue struct {
	added chan struct{}

	mu   sync.Mutex
	logs map[*Log]bool
}

func newLogQueue() *logQueue { return &logQueue{added: make(chan struct{}, 1), logs: map[*Log]bool{}} }

func (q *logQueue) add(l *Log) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if l.ctx.Err() == nil {
		q.logs[l] = true
	}
	select {
	case q.added <- struct{}{}:
	default:
	}
}

func (q *logQueue) remove(l *Log) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.logs, l)
}

func (q *logQueue) takeAll() []*Log {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer clear(q.logs)
	return slices.Collect(maps.Keys(q.logs))
}

// runRetention visits all logs at each retention check, and single logs after their
// checkpoints. It passes them on to runMerges, for which it never waits.
func (s *Store) runRetention(ctx context.Context) {
	retain := func(logs []*Log, periodic bool) {
		s.maintain(logs, retentionWorkers, func(l *Log) error {
			err := l.retain(time.Now(), periodic)
			if err == nil {
				s.mergeDue.add(l)
			}
			return err
		})
	}
	for tick := time.Tick(s.o.RetentionInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			retain(s.openLogs(), true)
		case <-s.retentionDue.added:
			retain(s.retentionDue.takeAll(), false)
		}
	}
}

func (s *Store) runMerges(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.mergeDue.added:
			s.maintain(s.mergeDue.takeAll(), maxMerges, (*Log).merge)
		}
	}
}

func (s *Store) maintain(logs []*Log, workers int, work func(*Log) error) {
	var g errgroup.Group
	g.SetLimit(workers)
	for _, l := range logs {
		g.Go(func() error {
			if err := work(l); err != nil && !errors.Is(err, compact.ErrStale) && l.ctx.Err() == nil {
				s.metrics.maintenanceErrors.Inc()
				l.report("cannot delete or merge segments", err)
			}
			return nil
		})
	}
	_ = g.Wait() // each log reports its own failure
}
