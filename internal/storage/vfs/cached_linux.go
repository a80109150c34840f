package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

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

// ReadDirect uses O_DIRECT, or the page cache on a file system without it.
func (f osFile) ReadDirect(block []byte, pos int64) (int, error) {
	direct, err := os.OpenFile(f.Name(), os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return f.ReadAt(block, pos)
	}
	defer direct.Close()
	aligned, err := unix.Mmap(-1, 0, len(block), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return 0, os.NewSyscallError("mmap", err)
	}
	defer func() { _ = unix.Munmap(aligned) }()
	// ReadAt would follow a short read with one that is not aligned.
	var n int
	err = fileCall("read", osFile{direct}, func(fd int) (err error) {
		n, err = unix.Pread(fd, aligned, pos)
		return err
	})
	return copy(block, aligned[:max(n, 0)]), err
}
