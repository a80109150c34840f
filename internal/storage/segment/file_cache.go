package segment

import (
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/storage/vfs"
)

// maxEvictionScan bounds the search for an idle file. If none is found, the cache
// temporarily exceeds its limit.
const maxEvictionScan = 64

// scarceTime is how long descriptors count as scarce after they have run out.
const scarceTime = time.Minute

// fileCache limits the number of open segment files. It closes idle files with the
// second-chance (clock) algorithm.
type fileCache struct {
	fs        vfs.FS
	max       int
	hardLimit int // Options.OpenSegmentsHardLimit

	ranOut atomic.Pointer[time.Time] // when an open has last failed for lack of descriptors

	n    atomic.Int64 // len(open)
	mu   sync.Mutex
	open []*segment // indexed by segment.slot
	hand int
}

// opened adds s and closes idle files above the limit.
func (f *fileCache) opened(s *segment) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.slot >= 0 {
		return
	}
	s.slot = len(f.open)
	f.open = append(f.open, s)
	f.n.Store(int64(len(f.open)))
	for tries := min(2*len(f.open), maxEvictionScan); len(f.open) > f.max && tries > 0; tries-- {
		f.hand = (f.hand + 1) % len(f.open)
		if c := f.open[f.hand]; c != s && !c.used.Swap(false) && c.closeIdle() {
			f.remove(c)
		}
	}
}

// closed removes s.
func (f *fileCache) closed(s *segment) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.slot >= 0 {
		f.remove(s)
	}
}

// atHardLimit reports whether so many files are open that connections may run out of
// descriptors. Once they have run out, that holds for any file above the cache's share.
func (f *fileCache) atHardLimit() bool {
	if f.exceedsShare() && f.hasRunOut() {
		return true
	}
	return f.hardLimit > 0 && f.n.Load() >= int64(f.hardLimit)
}

// isScarce reports whether files should not stay open for long.
func (f *fileCache) isScarce() bool { return f.hasRunOut() || f.exceedsShare() }

// hasRunOut reports whether descriptors have recently run out.
func (f *fileCache) hasRunOut() bool {
	at := f.ranOut.Load()
	return at != nil && time.Since(*at) < scarceTime
}

// exceedsShare reports whether the open files take descriptors that connections may need. See maxOpenSegments.
func (f *fileCache) exceedsShare() bool {
	return f.hardLimit > 0 && f.n.Load() > int64(max(f.max, f.hardLimit/8*3))
}

// evict closes the file of s if it is idle.
func (f *fileCache) evict(s *segment) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.slot >= 0 && s.closeIdle() {
		f.remove(s)
	}
}

// trim closes idle files above the limit. It runs after a periodic commit, which unpins files. If mu is taken,
// perhaps by a close that hangs, it leaves them to the next one.
func (f *fileCache) trim() {
	if !f.mu.TryLock() {
		return
	}
	defer f.mu.Unlock()
	for i := len(f.open) - 1; i >= 0 && len(f.open) > f.max; i-- {
		if c := f.open[i]; c.closeIdle() {
			f.remove(c)
		}
	}
}

// evictOne closes one idle file and reports whether it found one.
func (f *fileCache) evictOne() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for tries := min(len(f.open), maxEvictionScan); tries > 0; tries-- {
		f.hand = (f.hand + 1) % len(f.open)
		if c := f.open[f.hand]; c.closeIdle() {
			f.remove(c)
			return true
		}
	}
	return false
}

// sweep closes the files that were not used since the previous sweep.
func (f *fileCache) sweep() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := len(f.open) - 1; i >= 0; i-- {
		if c := f.open[i]; !c.used.Swap(false) && c.closeIdle() {
			f.remove(c)
		}
	}
}

// remove frees the slot of s. The caller holds mu.
func (f *fileCache) remove(s *segment) {
	last := f.open[len(f.open)-1]
	f.open[s.slot] = last
	last.slot = s.slot
	f.open = f.open[:len(f.open)-1]
	s.slot = -1
	f.n.Store(int64(len(f.open)))
}
