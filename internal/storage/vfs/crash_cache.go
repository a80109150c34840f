package vfs

import (
	"bytes"
	"errors"
	"maps"
)

// failWriteback does what Linux does after a failed sync: it marks the file's unwritten pages
// clean. They stay readable, but no later sync writes them unless they are written again.
// A page has SectorSize bytes here.
func (f *crashFile) failWriteback(cause error) {
	if errors.Is(cause, ErrCut) { // the process has died, and the disk is healthy
		return
	}
	f.c.mem.mu.Lock()
	defer f.c.mem.mu.Unlock()
	n := f.node()
	n.unwritten = map[int64]bool{}
	data := n.data.bytes()
	for at := int64(0); at < int64(len(data)); at += SectorSize {
		if !bytes.Equal(pageAt(data, at), pageAt(n.durable, at)) {
			n.unwritten[at] = true
		}
	}
}

func (f *crashFile) node() *node { return f.File.(*memoryFile).node }

// pageAt returns the part of data that is in the page at a position.
func pageAt(data []byte, at int64) []byte {
	size := int64(len(data))
	return data[min(at, size):min(at+SectorSize, size)]
}

// markDirty lets the next sync write the pages that overlap [from, to).
func (n *node) markDirty(from, to int64) {
	maps.DeleteFunc(n.unwritten, func(at int64, _ bool) bool { return at < to && from < at+SectorSize })
}

// afterSync returns what the disk has of a file after a successful sync.
func (n *node) afterSync() []byte {
	data := n.data.bytes()
	for at := range n.unwritten {
		clear(pageAt(data, at))
		copy(pageAt(data, at), pageAt(n.durable, at))
	}
	return data
}

// AfterRemount returns a copy of the file system as an orderly unmount leaves it. It has all
// writes, except those whose sync has failed.
func (c *Crash) AfterRemount() *Crash {
	return c.clone(func(n *node) *node { return n.copy(n.names, n.afterSync()) })
}
