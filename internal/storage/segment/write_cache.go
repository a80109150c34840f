package segment

import (
	"path"
	"sync"
	"time"
)

const (
	// The cache is flushed after the early writes that the disk takes in cachedTime, and at least minFlushBytes.
	// With more, each flush stops the disk for longer. With less, the fixed cost of a flush lowers the throughput.
	cachedTime    = 60 * time.Millisecond
	minFlushBytes = 8 << 20

	// Writes that need more than flushWindow for that amount are left to the periodic syncs, so a quiet broker
	// makes no further flushes.
	flushWindow = time.Second
)

// writeCache keeps early writes from piling up in the disk's own cache. It is safe for concurrent use.
//
// An early write ends when the disk has cached it. The next fsync of any file then waits for the whole
// cache, and so does every other write. So the step that fills the cache flushes it, and the speed that
// Store.turns measures includes that time. On a disk without a cache, the kernel skips the flush.
//
// A disk with slow flushes pays for them even if it has no cache. Flushing such a disk less often is not safe,
// because it may have one: Store.turns then measures the cache, and acknowledged records stay unsynced for seconds.
//
// A flush makes nothing durable, because it commits no file's size. The flushWatch sees one that fails.
type writeCache struct {
	flushing orderedMutex // held during a flush; precedes mu

	mu    sync.Mutex
	bytes int64     // written since the last flush began
	since time.Time // the first of those writes
	rate  float64   // bytes per second of the last flush and its writes
}

// isFull reports whether a flush is due. The rate of Store.turns would not do: between two flushes it
// is that of the cache, so it would postpone the flush that corrects it. The caller holds mu.
func (c *writeCache) isFull() bool {
	return c.bytes >= max(int64(c.rate*cachedTime.Seconds()), minFlushBytes)
}

// add counts written bytes, and reports whether the cache is full.
func (c *writeCache) add(bytes int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	tooSlow := !c.isFull() && time.Since(c.since) > flushWindow
	if c.bytes > 0 && tooSlow {
		c.rate = 0 // a disk that has become much slower would never reach the old amount
	}
	if c.bytes == 0 || tooSlow {
		c.bytes = 0
		c.since = time.Now()
	}
	c.bytes += bytes
	return c.isFull()
}

// take returns and resets the count of a full cache. Otherwise it returns 0.
func (c *writeCache) take() (bytes int64, since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isFull() {
		bytes = c.bytes
		c.bytes = 0
	}
	return bytes, c.since
}

// flushIfFull counts written bytes, and calls flush if they fill the cache.
func (c *writeCache) flushIfFull(written int64, flush func()) {
	if !c.add(written) {
		return
	}
	c.flushing.Lock()
	defer c.flushing.Unlock()
	bytes, since := c.take()
	if bytes == 0 { // another step has flushed them meanwhile
		return
	}
	flush()
	c.mu.Lock()
	defer c.mu.Unlock()
	// The floor lets the amount at most double, so that one burst into the cache changes little.
	c.rate = float64(bytes) / max(time.Since(since), cachedTime/2).Seconds()
}

// flushCache flushes the disk that has the log. It syncs a small file beside the segments, because a
// segment's own sync would write all of its backlog at once.
func (l *Log) flushCache() {
	file, err := l.store.o.FS.Open(path.Join(l.dir(), metadataFile))
	if err != nil {
		return // the log is deleted, or descriptors are scarce, and no sync relies on a flush
	}
	defer file.Close()
	_ = l.store.flushes.sync(file.Sync)
}
