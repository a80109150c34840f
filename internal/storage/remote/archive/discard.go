package archive

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/ctxtime"
	"kaasd/internal/limit"
)

const (
	// maxDiscarded bounds the queue of deletions. Above half of it, objects are deleted
	// early. Objects that do not fit, or remain at shutdown, are left to the orphan scan.
	maxDiscarded = 1 << 17

	// deletionWorkers matches the checkpoints that a broker runs at once. Each upload
	// eventually replaces an object, and a DELETE can take as long as a PUT.
	deletionWorkers  = 128
	deletionInterval = time.Second

	// maxDeletionGap makes a short queue go at 50 objects per second.
	maxDeletionGap = 20 * time.Millisecond
)

// discardQueue holds the objects that await deletion, oldest first.
type discardQueue struct {
	mu      sync.Mutex
	objects []discardedObject
}

type discardedObject struct {
	name  string
	since time.Time
}

func (q *discardQueue) push(name string, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.objects) < maxDiscarded {
		q.objects = append(q.objects, discardedObject{name, now})
	}
}

func isCrowded(queued int) bool { return queued > maxDiscarded/2 }

// pop removes an object that was discarded at cutoff or before.
func (q *discardQueue) pop(cutoff time.Time) (name string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.objects) == 0 {
		return "", false
	}
	if !isCrowded(len(q.objects)) && q.objects[0].since.After(cutoff) {
		return "", false
	}
	name = q.objects[0].name
	q.objects[0] = discardedObject{}
	q.objects = q.objects[1:]
	return name, true
}

func (q *discardQueue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.objects)
}

// Discard schedules the deletion of objects that nothing refers to or ever will.
// Options.GarbageDelay lets reads in progress finish, but safety must not depend on it.
func (s *Store) Discard(names ...string) {
	for _, name := range names {
		s.discarded.push(name, time.Now())
	}
}

// SetGarbageDelay replaces Options.GarbageDelay, also for the objects that are waiting.
func (s *Store) SetGarbageDelay(delay time.Duration) { s.delay.Store(int64(delay)) }

func (s *Store) runDeletions(ctx context.Context) {
	for tick := time.Tick(deletionInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		if err := s.deleteDue(ctx); err != nil && ctx.Err() == nil {
			s.metrics.maintenanceErrors.Inc()
			if suppressed, ok := s.logLimiter.Allow("", "", time.Now()); ok {
				s.log.Warn("cannot delete replaced objects", zap.Error(err), limit.Suppressed(suppressed))
			}
		}
	}
}

// deleteDue deletes objects until none is due or a deletion fails.
func (s *Store) deleteDue(ctx context.Context) error {
	g, healthy := errgroup.WithContext(ctx)
	g.SetLimit(deletionWorkers)
	var longest int // of the queue; its present length would slow down the end of a burst
	for healthy.Err() == nil {
		name, ok := s.discarded.pop(time.Now().Add(-time.Duration(s.delay.Load())))
		if !ok {
			break
		}
		g.Go(func() error {
			err := s.o.Bucket.Delete(ctx, name)
			if err != nil {
				s.Discard(name)
			}
			return err
		})
		if queued := s.discarded.len(); queued > 0 && !isCrowded(queued) {
			longest = max(longest, queued)
			ctxtime.Sleep(healthy, s.deletionGap(longest))
		}
	}
	return g.Wait()
}

// deletionGap spreads the objects that fall due together, because a store serves deletions from the
// disks that uploads need. The queue holds what one delay has discarded, so emptying it in half of
// that time is twice the average rate.
func (s *Store) deletionGap(queued int) time.Duration {
	period := max(time.Duration(s.delay.Load()), s.o.DiscardCycle)
	return min(period/time.Duration(2*queued), maxDeletionGap)
}
