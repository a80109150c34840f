package wal

import (
	"bytes"
	"cmp"
	"hash/crc32"
	"io"
	"slices"

	"kaasd/internal/storage/object"
)

// blockBytes is the size that a block exceeds only if it has a single batch.
const blockBytes = 1 << 20

// Encoder turns buffers into the consecutive objects of one WAL. The zero value
// begins with object 1.
type Encoder struct {
	last        int64
	recent      [][]byte // directories for the next summary
	recentBytes int
	previous    [][]byte // the last directory, if it is small
}

// Object is an encoded object. It shares the memory of its Buffer.
type Object struct {
	Directory
	parts [][]byte // the header with the directories, then the batches
	ends  []int64  // position after each part
}

// Encode returns the next object. Nothing may be added to b afterwards.
func (e *Encoder) Encode(b *Buffer) *Object {
	e.last++
	o := &Object{Number: e.last, parts: make([][]byte, 1, 1+len(b.batches)+len(b.pages))}
	slices.SortFunc(b.batches, compareBatches)
	var block *Block
	for i, batch := range b.batches {
		if i == 0 || block.Size+batch.size > blockBytes || batch.internal != b.batches[i-1].internal {
			o.Blocks = append(o.Blocks, Block{})
			block = &o.Blocks[len(o.Blocks)-1]
		}
		if block.Size == 0 || batch.log != b.batches[i-1].log {
			block.Runs = append(block.Runs, Run{Log: batch.log, position: block.Size})
		}
		run := &block.Runs[len(block.Runs)-1]
		b.visit(batch.position, batch.listed, func(p []byte) { run.headers = append(run.headers, p...) })
		b.visit(batch.position, batch.size, func(p []byte) {
			o.parts, block.CRC = append(o.parts, p), crc32.Update(block.CRC, castagnoli, p)
		})
		block.Size += batch.size
	}
	o.parts[0] = e.head(o.Directory)
	o.ends = make([]int64, len(o.parts))
	var end int64
	for i, p := range o.parts {
		end += int64(len(p))
		o.ends[i] = end
	}
	return o
}

// compareBatches puts coordinator logs first, and keeps each log's batches together
// and in order.
func compareBatches(a, b buffered) int {
	switch {
	case a.internal == b.internal:
		return cmp.Or(bytes.Compare(a.log.Topic[:], b.log.Topic[:]), cmp.Compare(a.log.Partition, b.log.Partition), cmp.Compare(a.position, b.position))
	case a.internal:
		return -1
	}
	return 1
}

func (e *Encoder) head(d Directory) []byte {
	summary := d.Number%summaryInterval == 0
	earlier := e.previous
	if summary {
		earlier = e.recent
	}
	head, own := encodeHead(d, earlier)
	e.previous = nil
	if len(own) <= maxRepeatBytes {
		e.previous = [][]byte{own}
	}
	if summary {
		e.recent, e.recentBytes = nil, 0
	} else if e.recentBytes+len(own) <= maxSummaryBytes {
		e.recent, e.recentBytes = append(e.recent, own), e.recentBytes+len(own)
	}
	return head
}

// Size returns the length of the object in bytes.
func (o *Object) Size() int64 { return o.ends[len(o.ends)-1] }

// Checksum implements object.Checksummer.
func (o *Object) Checksum() object.Checksum {
	sum := object.Checksum(0).Add(o.parts[0])
	for _, b := range o.Blocks {
		sum = sum.Join(object.Checksum(b.CRC), b.Size)
	}
	return sum
}

// Batches returns the content of all blocks, in parts of arbitrary sizes.
func (o *Object) Batches() [][]byte { return o.parts[1:] }

// ReadAt implements io.ReaderAt.
func (o *Object) ReadAt(p []byte, position int64) (n int, err error) {
	for i, _ := slices.BinarySearch(o.ends, position+1); n < len(p); i++ {
		if i == len(o.parts) {
			return n, io.EOF
		}
		start := o.ends[i] - int64(len(o.parts[i]))
		n += copy(p[n:], o.parts[i][position+int64(n)-start:])
	}
	return n, nil
}
