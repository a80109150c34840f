package segment

import "kaasd/internal/storage/vfs"

// writebackStep bounds the bytes of one file in the queue of a slow or unmeasured disk.
const writebackStep = 2 << 20

// syncStep returns the step for writeBack. Each one waits for the disk's latency, so steps that do
// not fill its queue would fall behind a producer with which the disk keeps up.
func (l *Log) syncStep() int64 {
	if !l.takesTurns() {
		return writebackStep
	}
	speed := l.store.turns.Speed()
	return max(speed.Queue/writebackStep, 1) * writebackStep
}

// writeBack writes a growing file to the disk in steps, from a position to near its end.
//
// An fsync alone queues all dirty data at once. Every other request then waits behind
// it, including the reads that ext4 makes to allocate blocks while it blocks appends.
//
// A further pass follows the appends only if they are at most half of the previous pass,
// so a fast producer cannot postpone the fsync.
func writeBack(file vfs.RangeWriter, from, step int64, size func() int64) error {
	for dirty := size() - from; dirty >= 2*step; {
		for range dirty / step {
			if err := file.WriteBack(from, step); err != nil {
				return err
			}
			from += step
		}
		left := size() - from
		if left > dirty/2 {
			break
		}
		dirty = left
	}
	return nil
}
