package segment

import (
	"fmt"
	"sync/atomic"
	"time"

	"kaasd/internal/storage/vfs"
)

// freeSpaceTTL is how long a free space reading is used.
const freeSpaceTTL = time.Second

// disk enforces log.disk.reserve. It polls the free space and subtracts the bytes
// written between polls.
type disk struct {
	fs        vfs.FS
	dir       string
	reserve   int64
	available atomic.Int64
	polledAt  atomic.Int64 // Unix ns; 0 before the first poll
}

// allocate accounts for a write of n bytes, or fails if it would use the reserve.
// Privileged writes always succeed.
func (d *disk) allocate(n int64, now time.Time, privileged bool) error {
	if privileged {
		return nil
	}
	at := d.polledAt.Load()
	if now.UnixNano()-at >= int64(freeSpaceTTL) || now.UnixNano() < at {
		d.poll(now)
	}
	if d.available.Add(-n) >= 0 {
		return nil
	}
	d.poll(now)
	if left := d.available.Add(-n); left < 0 {
		return &reserveError{free: left + n + d.reserve, reserve: d.reserve, need: n}
	}
	return nil
}

// reserveError reports a write that would use the disk reserve.
type reserveError struct{ free, reserve, need int64 } // bytes

func (e *reserveError) Error() string {
	return fmt.Sprintf("cannot write %d bytes: %d are free and log.disk.reserve is %d", e.need, e.free, e.reserve)
}

func (e *reserveError) Unwrap() error { return vfs.ErrFull }

// poll reads the free space. If that fails, writes are allowed.
func (d *disk) poll(now time.Time) {
	d.polledAt.Store(now.UnixNano())
	free, err := d.fs.Free(d.dir)
	if err != nil {
		free = d.reserve + 1<<40
	}
	d.available.Store(free - d.reserve)
}
