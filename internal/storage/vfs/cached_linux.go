package vfs

import "golang.org/x/sys/unix"

// Cached implements CacheProber with a read of one byte that may not wait.
func (f osFile) Cached(pos int64) (cached, known bool) {
	var one [1]byte
	_, err := unix.Preadv2(int(f.Fd()), [][]byte{one[:]}, pos, unix.RWF_NOWAIT)
	return err == nil, err == nil || err == unix.EAGAIN
}
