//go:build e2e

package compare

import (
	"context"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A virtual machine may return its free pages to the host within seconds. The next use
// of such a page can cost more than all of a broker's work on it. The disk may also stall
// during the return, so a light workload, which would leave most pages unused, touches none.

// touchPageCache writes and deletes as much as a round may store.
func touchPageCache(b *testing.B) {
	f, err := os.CreateTemp("", "compare")
	check(b, err)
	defer f.Close()
	check(b, os.Remove(f.Name()))
	block := make([]byte, 1<<20)
	for range *maxMB {
		_, err := f.Write(block)
		check(b, err)
	}
}

// pageReserve is touched memory that a long round frees as fast as the broker fills the
// page cache, so that the cache reuses it.
type pageReserve []byte

func reservePages(bytes int) (pageReserve, error) {
	pages, err := unix.Mmap(-1, 0, bytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, err
	}
	const hugePages = 14 // MADV_HUGEPAGE, which only Linux has; it makes freeing cheaper
	_ = unix.Madvise(pages, hugePages)
	for i := 0; i < bytes; i += os.Getpagesize() {
		pages[i] = 1
	}
	return pages, nil
}

// free frees the reserve evenly over the given time, a little ahead of its use.
func (r pageReserve) free(ctx context.Context, over time.Duration) error {
	const step, lead = 2 << 20, 300 * time.Millisecond
	start := time.Now().Add(-lead)
	for at := 0; at < len(r) && ctx.Err() == nil; at += step {
		time.Sleep(time.Until(start.Add(time.Duration(float64(over) * float64(at) / float64(len(r))))))
		if err := unix.Madvise(r[at:min(at+step, len(r))], unix.MADV_DONTNEED); err != nil {
			return err
		}
	}
	return nil
}
