package wal

import (
	"kaasd/internal/codec/record"
	"kaasd/internal/limit"
)

const (
	// ObjectBytes is the size at which an object is full.
	ObjectBytes = 8 << 20

	maxBatches = 8192 // per object; bounds its directory
	pageSize   = 256 << 10
)

type page = [pageSize]byte

var pages limit.FreeList[page]

// Buffer collects the batches of one object in pooled memory. The zero value is empty.
type Buffer struct {
	pages   []*page
	size    int64
	batches []buffered
}

// buffered is the place of a batch in a Buffer. It may span pages.
type buffered struct {
	log            LogID
	internal       bool
	position, size int64
	listed         int64 // see listedSize
}

// Add copies a batch of a log. internal marks a coordinator log.
func (b *Buffer) Add(log LogID, internal bool, batch record.Batch) {
	b.batches = append(b.batches, buffered{log, internal, b.size, int64(len(batch)), listedSize(batch)})
	for len(batch) > 0 {
		if b.size%pageSize == 0 {
			b.pages = append(b.pages, pages.Get())
		}
		n := copy(b.pages[len(b.pages)-1][b.size%pageSize:], batch)
		batch, b.size = batch[n:], b.size+int64(n)
	}
}

// Full reports whether the next batch belongs in another object.
func (b *Buffer) Full() bool { return b.size >= ObjectBytes || len(b.batches) >= maxBatches }

// Memory estimates the bytes that the buffer and its Object occupy.
func (b *Buffer) Memory() int64 {
	const perBatch = 320 // its place, run and part, and two copies of its header
	return int64(len(b.pages)*pageSize + len(b.batches)*perBatch)
}

// Free recycles the memory. Of the buffer's Object, only the Directory stays valid.
func (b *Buffer) Free() {
	for _, p := range b.pages {
		pages.Put(p)
	}
	*b = Buffer{}
}

// visit calls f for each contiguous part of a range.
func (b *Buffer) visit(position, size int64, f func([]byte)) {
	for size > 0 {
		start := position % pageSize
		n := min(size, pageSize-start)
		f(b.pages[position/pageSize][start : start+n])
		position, size = position+n, size-n
	}
}
