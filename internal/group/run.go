package group

import (
	"context"
	"sync"
	"time"

	"kaasd/internal/cluster/coordinator"
)

// Run expires sessions and offsets, takes snapshots, and reloads the log after a
// failed commit. When ctx is canceled, it closes the coordinator and returns nil.
func (c *Coordinator) Run(ctx context.Context) error {
	defer c.Close()
	for ctx.Err() == nil {
		c.shard.Load().run(ctx)
		coordinator.Reload(ctx, c.opts.Lease, "group log", c.load, c.logger)
	}
	return nil
}

// run does the background work until ctx is canceled or the shard stops, and
// then closes the shard.
func (s *shard) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { s.runTimers(ctx) }) // separate, so that a slow disk does not delay session expiry
	wg.Go(func() { s.runMaintenance(ctx) })
	select {
	case <-ctx.Done():
	case <-s.stopped:
	}
	cancel()
	wg.Wait()
	// The next coordinator would deliver the waiting records again.
	if !s.isStopped() && s.opts.Lease.Serving() {
		s.letters.Drain()
	}
	s.close()
}

func (s *shard) runTimers(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-s.timers.changed:
		}
		if !s.opts.Lease.Serving() {
			s.stop() // members cannot heartbeat, and the reload restarts their sessions
			return
		}
		timer.Reset(s.fireTimers(time.Now()))
	}
}

// fireTimers handles all passed deadlines and returns the time until the next.
func (s *shard) fireTimers(now time.Time) time.Duration {
	for {
		due, next := s.timers.popDue(now)
		if len(due) == 0 {
			return next
		}
		for _, g := range due {
			s.apply(now, g, func() {
				if !now.Before(g.heldUntil) {
					g.members.Expire(now)
				}
			})
		}
	}
}

func (s *shard) runMaintenance(ctx context.Context) {
	retention := time.NewTicker(s.opts.RetentionInterval)
	defer retention.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-retention.C:
			s.expireOffsets(time.Now())
		case <-s.log.SnapshotDue():
			s.snapshotIfDue(ctx)
		}
	}
}
