package partition

import (
	"context"
	"time"
	"unsafe"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// Commits collects the appends that must be committed before a response is sent.
// The zero value is empty.
type Commits []commit

type commit struct {
	log    storage.Log
	offset int64
}

func (c commit) done() bool { return c.log.Offsets().HighWatermark >= c.offset }

func (c commit) wait(ctx context.Context) error {
	if err := c.log.Wait(ctx, c.offset); err != nil && !c.done() {
		return err
	}
	return nil
}

// Add records an append to p, which is one of about total. An append that is already committed
// is skipped, so logs that commit on write cost no allocation.
func (c *Commits) Add(p *Partition, a storage.Appended, total int) {
	one := commit{p.log, a.NextOffset}
	if one.done() {
		return
	}
	if *c == nil {
		*c = make(Commits, 0, total)
	}
	*c = append(*c, one)
}

// Bytes returns the memory that c holds.
func (c Commits) Bytes() int { return cap(c) * int(unsafe.Sizeof(commit{})) }

// Done reports whether all appends are committed. It does not block.
func (c Commits) Done() bool {
	for _, one := range c {
		if !one.done() {
			return false
		}
	}
	return true
}

// Wait blocks until all appends of a single node are committed. Each append has started its commit, so
// those overlap. Appends that are already committed succeed even after ctx has ended. After an error
// the outcome is unknown.
//
// An append whose topic has been deleted succeeds too: it came first, and nothing of it is left to
// sync. An error would make the producer repeat its batches for other topics.
func (c Commits) Wait(ctx context.Context) error {
	for _, one := range c {
		if err := one.wait(ctx); err != nil && kafka.CodeOf(err) != kafka.UnknownTopicOrPartition {
			return err
		}
	}
	return nil
}

// WaitUntil is Wait for a cluster, with a deadline. A committed append succeeds even after its log has
// moved to another broker, and no other one does.
func (c Commits) WaitUntil(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for _, one := range c {
		if err := one.wait(ctx); err != nil {
			return err
		}
	}
	return nil
}
