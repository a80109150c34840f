package remote

import (
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/remote/wal"
)

const floorInterval = time.Second

// runFloor advances the floor in etcd and then discards the objects below it. The
// controller removes the rest of the WAL after the incarnation has ended.
func (c *scheduler) runFloor() {
	s := c.session
	for floor := int64(1); ctxtime.Sleep(s.ctx, floorInterval); {
		next := c.latest().floor
		if next <= floor {
			continue
		}
		// A recovery that missed the deletion of a topic would take its batches for a sign
		// that the floor is lower, and stop at the first object that was collected.
		if !s.saveMetadata() {
			return
		}
		if !s.raise(wal.FloorPrefix, next) {
			return
		}
		for ; floor < next; floor++ {
			s.store.archive.Discard(wal.ObjectName(s.Incarnation, floor))
		}
	}
}
