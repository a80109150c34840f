package segment

import "kaasd/internal/storage/vfs"

// writebackStep bounds the bytes of one file in the disk's queue.
const writebackStep = 2 << 20

// writeBack writes a growing file to the disk in steps, from a position to near its end.
//
// An fsync alone queues all dirty data at once. Every other request then waits behind
// it, including the reads that ext4 makes to allocate blocks while it blocks appends.
//
// A further pass follows the appends only if they are at most half of the previous pass,
// so a fast producer cannot postpone the fsync.
func writeBack(file vfs.RangeWriter, from int64, size func() int64) error {
	for dirty := size() - from; dirty >= 2*writebackStep; {
		for range dirty / writebackStep {
			if err := file.WriteBack(from, writebackStep); err != nil {
				return err
			}
			from += writebackStep
		}
		left := size() - from
		if left > dirty/2 {
			break
		}
		dirty = left
	}
	return nil
}
