package remote

import (
	"context"

	"golang.org/x/sync/semaphore"
)

// The checkpoint of a small tail mostly waits for the store, so many must overlap. Large
// ones compete with the WAL for bandwidth.
const (
	maxCheckpoints, maxLargeCheckpoints = 128, 32
	maxReleases, maxLargeReleases       = 512, 16

	largeTailBytes = 8 << 20
)

// tailSlots limits concurrent work on tails according to their sizes.
type tailSlots struct {
	slots    *semaphore.Weighted
	perLarge int64
}

func newTailSlots(small, large int64) tailSlots {
	return tailSlots{semaphore.NewWeighted(small), small / large}
}

// run calls work once there are slots for the tail of l.
func (s tailSlots) run(ctx context.Context, l *Log, work func(context.Context) error) error {
	if l.partition.IsInternal() { // a coordinator does not serve during its release, so it must not queue
		return work(ctx)
	}
	n := min(1+s.perLarge*l.tailBytes()/largeTailBytes, s.perLarge)
	if err := s.slots.Acquire(ctx, n); err != nil {
		return err
	}
	defer s.slots.Release(n)
	return work(ctx)
}
