package archive

import (
	"fmt"
	"sort"
	"unsafe"

	"kaasd/internal/codec/record"
	"kaasd/internal/limit"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

const markInterval = 32 << 10

var buffers limit.FreeList[[bufferBytes]byte]

// blockFile is the verified local copy of a block. It is open only while it is read.
type blockFile struct {
	fs    vfs.FS
	path  string
	marks []boundary // every batch starts less than markInterval bytes after one of them
	end   boundary
}

// boundary is a position between two batches of a block.
type boundary struct {
	pos    int64
	offset int64 // next offset of the preceding batch; 0 at the start
}

func (b boundary) after(header record.Batch) boundary {
	return boundary{b.pos + header.Size(), header.NextOffset()}
}

func (f *blockFile) memory() int64 { return int64(cap(f.marks)) * int64(unsafe.Sizeof(boundary{})) }

func (f *blockFile) remove() { _ = f.fs.Remove(f.path) } // the next startup empties the directory

// extent returns the range of the batches that r selects below offset limit.
func (f *blockFile) extent(r storage.Read, limit int64) (from, to boundary, err error) {
	file, err := f.fs.Open(f.path)
	if err != nil {
		return from, to, err
	}
	defer file.Close()
	from, first, err := f.find(file, func(end boundary) bool { return end.offset > r.Offset })
	if err != nil {
		return from, to, err
	}
	maxBytes := int64(max(r.MaxBytes, 0))
	if r.AtLeast1 {
		maxBytes = max(maxBytes, first.pos-from.pos)
	}
	to, _, err = f.find(file, func(end boundary) bool { return end.pos-from.pos > maxBytes || end.offset > limit })
	return from, to, err
}

// find returns the start and end of the first batch whose end satisfies the monotonic
// predicate beyond. If there is none, both are the end of the block.
func (f *blockFile) find(file vfs.File, beyond func(boundary) bool) (start, end boundary, err error) {
	if !beyond(f.end) {
		return f.end, f.end, nil
	}
	mark := f.marks[sort.Search(len(f.marks)-1, func(i int) bool { return beyond(f.marks[i+1]) })]
	buf := buffers.Get()
	defer buffers.Put(buf)
	window := buf[:min(markInterval+record.HeaderSize, f.end.pos-mark.pos)]
	if n, err := file.ReadAt(window, mark.pos); n < len(window) {
		return start, end, fmt.Errorf("read %s: %w", f.path, err)
	}
	for start = mark; start.pos-mark.pos+record.HeaderSize <= int64(len(window)); start = end {
		end = start.after(window[start.pos-mark.pos:])
		if end.pos <= start.pos || end.pos > f.end.pos {
			break
		}
		if beyond(end) {
			return start, end, nil
		}
	}
	return start, end, fmt.Errorf("read %s: no batch starts at byte %d", f.path, start.pos)
}
