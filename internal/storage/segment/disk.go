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
	remover   *remover
	available atomic.Int64
	polledAt  atomic.Int64 // Unix ns; 0 before the first poll
}

// share is how much of the reserve a write may use.
type share uint8

const (
	noReserve share = iota
	// halfReserve is for the coordinators' logs. Clients can grow those, so the other
	// half stays for deleting topics and ending transactions.
	halfReserve
	wholeReserve
)

// allocate accounts for a write of n bytes, or fails if it would use more of the reserve
// than its share.
func (d *disk) allocate(n int64, now time.Time, s share) error {
	var floor int64
	switch s {
	case wholeReserve:
		return nil
	case halfReserve:
		floor = -d.reserve / 2
	}
	at := d.polledAt.Load()
	if now.UnixNano()-at >= int64(freeSpaceTTL) || now.UnixNano() < at {
		d.poll(now)
	}
	if d.available.Add(-n) >= floor {
		return nil
	}
	// The counter includes other rejected writes, so a fresh reading decides.
	more := d.remover.waiting.Load() > 0
	available := d.poll(now)
	// No write is rejected for space that is about to be freed.
	for more && available-n < floor {
		_, more = d.remover.removeNext()
		available = d.poll(now)
	}
	if available-n < floor {
		return &reserveError{free: available + d.reserve, reserve: d.reserve, need: n}
	}
	d.available.Add(-n)
	return nil
}

// allocateWAL accounts for a new file of the WAL, which leaves the reserve alone.
func (d *disk) allocateWAL(n int64) error { return d.allocate(n, time.Now(), noReserve) }

// reserveError reports a write that would use the disk reserve.
type reserveError struct{ free, reserve, need int64 } // bytes

func (e *reserveError) Error() string {
	return fmt.Sprintf("cannot write %d bytes: %d are free and log.disk.reserve is %d", e.need, e.free, e.reserve)
}

func (e *reserveError) Unwrap() error { return vfs.ErrFull }

// poll reads and returns the free space above the reserve. If that fails, writes are allowed.
func (d *disk) poll(now time.Time) int64 {
	d.polledAt.Store(now.UnixNano())
	free, err := d.fs.Free(d.dir)
	if err != nil {
		free = d.reserve + 1<<40
	}
	d.available.Store(free - d.reserve)
	return free - d.reserve
}
