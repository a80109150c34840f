package partition

import (
	"context"
	"errors"
	"time"

	"kaasd/internal/storage"
)

// Commits collects the appends that must be committed before a response is sent.
// The zero value is empty.
type Commits []commit

type commit struct {
	log    storage.Log
	offset int64
}

// Add records an append to p. An append below the high watermark is already
// committed and is skipped, so logs that commit on write cost no allocation.
func (c *Commits) Add(p *Partition, a storage.Appended) {
	if p.log.Offsets().HighWatermark < a.NextOffset {
		*c = append(*c, commit{p.log, a.NextOffset})
	}
}

// Wait blocks until all appends are committed. It waits for the logs concurrently
// so that their fsyncs overlap. After an error the outcome is unknown.
func (c Commits) Wait(ctx context.Context) error {
	if len(c) == 1 {
		return c[0].log.Wait(ctx, c[0].offset)
	}
	done := make(chan error, len(c))
	for _, one := range c {
		go func() { done <- one.log.Wait(ctx, one.offset) }()
	}
	var err error
	for range c {
		err = errors.Join(err, <-done)
	}
	return err
}

// WaitUntil is Wait with a deadline, for a store that commits all of its logs together.
// Appends that are already committed succeed even after the deadline, or after their
// log has moved to another broker.
func (c Commits) WaitUntil(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for _, one := range c {
		if err := one.log.Wait(ctx, one.offset); err != nil && one.log.Offsets().HighWatermark < one.offset {
			return err
		}
	}
	return nil
}
