package vfs

import "golang.org/x/sys/unix"

var _ PageCache = osFile{}

// prefetchBytes is within what Linux reads for one call on most devices.
const prefetchBytes = 256 << 10

// Prefetch ignores errors, which the read meets again.
func (f osFile) Prefetch(pos, size int64) {
	end := pos + size
	for pos -= pos % int64(unix.Getpagesize()); pos < end; pos += prefetchBytes {
		_ = unix.Fadvise(int(f.Fd()), pos, min(prefetchBytes, end-pos), unix.FADV_WILLNEED)
	}
}

// Cached reads one byte without waiting.
func (f osFile) Cached(pos int64) (cached, known bool) {
	var one [1]byte
	_, err := unix.Preadv2(int(f.Fd()), [][]byte{one[:]}, pos, unix.RWF_NOWAIT)
	return err == nil, err == nil || err == unix.EAGAIN
}
