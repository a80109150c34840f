package vfs

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"syscall"
	"time"
)

// folioSize is how much the page cache of Crash reads at once.
const folioSize = 4 * BlockSize

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }

// Block is a part of a file with BlockSize bytes.
type Block struct {
	Name string
	Pos  int64
}

// FailedFlush describes a sync whose flush of the disk's cache fails. Only that sync gets an error, but the
// cache may have held unsynced blocks of any file.
type FailedFlush struct {
	Skip   int              // syncs that succeed first
	Loses  func(Block) bool // is asked for each unsynced block, and must not use the file system
	Evicts bool             // the page cache drops the lost blocks, so reads get what the disk has
	Delay  time.Duration    // from the loss until the sync returns
}

// FailFlush makes one later sync of a file or directory fail.
func (c *Crash) FailFlush(f FailedFlush) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flush = &f
}

// flushDisk returns the error of a sync that FailFlush has chosen.
func (c *Crash) flushDisk(name string) error {
	c.mu.Lock()
	f := c.flush
	if f != nil {
		f.Skip--
	}
	fails := f != nil && f.Skip == -1
	c.mu.Unlock()
	if !fails {
		return nil
	}
	c.eachUnsynced(func(n *node, b Block) {
		if f.Loses(b) {
			n.lose(b.Pos, f.Evicts)
		}
	})
	time.Sleep(f.Delay)
	return pathError("sync", name, syscall.EIO)
}

// lose marks the pages of a block clean, although the disk lacks them.
func (n *node) lose(pos int64, evict bool) {
	if n.unwritten == nil {
		n.unwritten = map[int64]bool{}
	}
	for at := pos; at < min(pos+BlockSize, n.data.size()); at += SectorSize {
		n.unwritten[at] = true
	}
	if evict {
		n.data.writeAt(blockAt(n.afterSync(), pos), pos)
	}
}

func blockAt(data []byte, pos int64) []byte {
	size := int64(len(data))
	return data[min(pos, size):min(pos+BlockSize, size)]
}

// Unsynced returns the blocks that the disk may be writing, sorted.
func (c *Crash) Unsynced() (blocks []Block) {
	c.eachUnsynced(func(_ *node, b Block) { blocks = append(blocks, b) })
	return blocks
}

func (c *Crash) eachUnsynced(do func(*node, Block)) {
	c.mem.mu.Lock()
	defer c.mem.mu.Unlock()
	c.mem.root.walk("/", func(name string, n *node) {
		data := n.afterSync()
		for pos := int64(0); pos < int64(len(data)); pos += BlockSize {
			if !bytes.Equal(blockAt(data, pos), blockAt(n.durable, pos)) {
				do(n, Block{name, pos})
			}
		}
	})
}

// walk visits a subtree in the order of its names.
func (n *node) walk(name string, visit func(string, *node)) {
	visit(name, n)
	for _, child := range slices.Sorted(maps.Keys(n.names)) {
		n.names[child].walk(path.Join(name, child), visit)
	}
}

// MakeUnreadable lets reads of a block fail with EIO until it is written whole. It reports whether the block exists.
func (c *Crash) MakeUnreadable(b Block) bool {
	c.mem.mu.Lock()
	defer c.mem.mu.Unlock()
	n := c.mem.find(b.Name)
	if n == nil || b.Pos >= n.data.size() {
		return false
	}
	if n.unreadable == nil {
		n.unreadable = map[int64]bool{}
	}
	n.unreadable[b.Pos] = true
	return true
}

func (f *crashFile) hasUnreadable(from, to int64) bool {
	f.c.mem.mu.RLock()
	defer f.c.mem.mu.RUnlock()
	for pos := range f.node().unreadable {
		if pos < to && from < pos+BlockSize {
			return true
		}
	}
	return false
}

func (f *crashFile) ReadDirect(block []byte, pos int64) (int, error) {
	if f.hasUnreadable(pos, pos+BlockSize) {
		return 0, pathError("read", f.name, syscall.EIO)
	}
	return f.File.ReadAt(block, pos)
}

// overwrite makes a range readable. It fails if a part of an unreadable block would have to be kept.
func (f *crashFile) overwrite(from, to int64) error {
	f.c.mem.mu.Lock()
	defer f.c.mem.mu.Unlock()
	n := f.node()
	for pos := range n.unreadable {
		end := min(pos+BlockSize, n.data.size())
		if pos < to && from < pos+BlockSize && (pos < from || to < end) {
			return pathError("write", f.name, syscall.EIO)
		}
	}
	maps.DeleteFunc(n.unreadable, func(pos int64, _ bool) bool { return from <= pos && pos < to })
	return nil
}

// Fill lets another program take all free space. From then on, a file or directory gets only the blocks
// that others give up.
func (c *Crash) Fill() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.capacity = c.used()
}

// used returns the size of all blocks.
func (c *Crash) used() (total int64) {
	c.mem.mu.RLock()
	defer c.mem.mu.RUnlock()
	c.mem.root.walk("/", func(_ string, n *node) { total += n.space() })
	return total
}

func (n *node) space() int64 {
	if n.names != nil {
		return BlockSize
	}
	return roundUp(max(n.data.size(), n.allocated), BlockSize)
}

func (c *Crash) checkSpace(name string, needed int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if needed > 0 && c.capacity > 0 && c.used()+needed > c.capacity {
		return pathError("write", name, ErrFull)
	}
	return nil
}

// checkGrowth fails if the disk has no space for a file of that size.
func (f *crashFile) checkGrowth(size int64) error {
	f.c.mem.mu.RLock()
	needed := roundUp(size, BlockSize) - f.node().space()
	f.c.mem.mu.RUnlock()
	return f.c.checkSpace(f.name, needed)
}

func (f *crashFile) Allocate(size int64) error {
	if _, err := f.c.mutate("allocate %s %d", f.name, size); err != nil {
		return err
	}
	if err := f.checkGrowth(size); err != nil {
		return err
	}
	f.c.mem.mu.Lock()
	defer f.c.mem.mu.Unlock()
	f.node().allocated = max(f.node().allocated, size)
	return nil
}
