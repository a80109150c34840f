package vfs

import (
	"errors"
	"io"
	"math"
	"time"
)

type memoryFile struct {
	fs   *memory
	node *node
}

func (f *memoryFile) ReadAt(p []byte, off int64) (int, error) {
	f.fs.mu.RLock()
	defer f.fs.mu.RUnlock()
	if off >= f.node.data.size() {
		return 0, io.EOF
	}
	n := f.node.data.readAt(p, off)
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memoryFile) WriteAt(p []byte, off int64) (int, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.resize(max(f.node.data.size(), off+int64(len(p))))
	f.node.data.writeAt(p, off)
	f.node.markDirty(off, off+int64(len(p)))
	return len(p), nil
}

func (f *memoryFile) Truncate(size int64) error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.node.markDirty(size+SectorSize-1, math.MaxInt64) // the pages that are removed whole
	f.resize(size)
	f.node.allocated = min(f.node.allocated, size)
	return nil
}

func (f *memoryFile) Size() (int64, error) {
	f.fs.mu.RLock()
	defer f.fs.mu.RUnlock()
	return f.node.data.size(), nil
}

func (f *memoryFile) Sync() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.fs.track {
		f.node.durable = f.node.afterSync()
		f.node.durableAllocated = f.node.allocated
	}
	return nil
}

func (f *memoryFile) CheckName(name string) error {
	f.fs.mu.RLock()
	defer f.fs.mu.RUnlock()
	if f.fs.find(name) != f.node {
		return pathError("check", name, errReplaced)
	}
	return nil
}

func (f *memoryFile) Allocate(int64) error { return errors.ErrUnsupported }

func (f *memoryFile) ReadDirect(block []byte, pos int64) (int, error) { return f.ReadAt(block, pos) }

func (f *memoryFile) Close() error { return nil }

// resize sets the file's size and modification time. The caller holds fs.mu.
func (f *memoryFile) resize(size int64) {
	if !f.node.unlinked {
		f.fs.used += size - f.node.data.size()
	}
	f.node.data.resize(size)
	f.node.modified = time.Now()
}
