package archive

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"sort"
	"unsafe"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/object"
)

// blockBytes is the size limit of a block with several batches. It is part of the format.
const blockBytes = 4 << 20

// index is the trailer of a segment.
type index struct {
	blocks  []block
	aborted []storage.AbortedTxn // those with their marker in the segment, in marker order
}

// block is a range of whole batches in a segment.
type block struct {
	pos, size    int64
	next         int64 // offset after its last batch
	maxTimestamp int64
	checksum     int64
}

func (x *index) fields(c *cursor) {
	elements(c, &x.blocks, func(b *block, c *cursor) { c.numbers(&b.size, &b.next, &b.maxTimestamp, &b.checksum) })
	elements(c, &x.aborted, func(t *storage.AbortedTxn, c *cursor) {
		c.numbers(&t.ProducerID, &t.FirstOffset, &t.LastOffset, &t.LastStable)
	})
}

// add records the batch at position pos.
func (x *index) add(b record.Batch, pos, maxTimestamp int64) {
	if n := len(x.blocks); n == 0 || x.blocks[n-1].size+b.Size() > blockBytes {
		x.blocks = append(x.blocks, block{pos: pos, maxTimestamp: -1})
	}
	last := &x.blocks[len(x.blocks)-1]
	last.size += b.Size()
	last.next = b.NextOffset()
	last.maxTimestamp = max(last.maxTimestamp, maxTimestamp)
	last.checksum = int64(crc32.Update(uint32(last.checksum), castagnoli, b))
}

func decodeIndex(raw []byte, s segment) (*index, error) {
	x := &index{}
	if err := decode(raw, x.fields); err != nil {
		return nil, err
	}
	pos := int64(0)
	next := s.base
	for i, b := range x.blocks {
		if b.size < record.HeaderSize || b.size > s.size-pos || b.next <= next {
			return nil, fmt.Errorf("%w: block %d is outside the segment", ErrCorrupt, i)
		}
		x.blocks[i].pos = pos
		pos += b.size
		next = b.next
	}
	if pos != s.size || next != s.next || x.blocks[0].checksum != s.checksum {
		return nil, fmt.Errorf("%w: the index does not match the manifest", ErrCorrupt)
	}
	return x, nil
}

func (x *index) memory() int64 {
	return int64(len(x.blocks))*int64(unsafe.Sizeof(block{})) + int64(len(x.aborted))*int64(unsafe.Sizeof(storage.AbortedTxn{}))
}

func (x *index) remove() {}

// index returns the index of a segment.
func (l *Log) index(ctx context.Context, s segment, miss storage.Miss) (*index, error) {
	e, err := l.store.indexes.get(ctx, cacheKey{l.id, s.id, s.size}, 0, miss, func(ctx context.Context) (x *index, err error) {
		err = l.download(ctx, s, s.size, object.ToEnd, func(body io.Reader) error {
			raw, err := io.ReadAll(body)
			if err == nil {
				x, err = decodeIndex(raw, s)
			}
			return err
		})
		return x, err
	})
	if err != nil {
		return nil, err
	}
	defer e.release()
	return e.value, nil
}

// blocks returns the blocks of s that end after offset from, which must be below s.next.
func (l *Log) blocks(ctx context.Context, s segment, from int64, miss storage.Miss) ([]block, error) {
	if s.size <= blockBytes {
		return []block{{size: s.size, next: s.next, maxTimestamp: s.maxTimestamp, checksum: s.checksum}}, nil
	}
	x, err := l.index(ctx, s, miss)
	if err != nil {
		return nil, err
	}
	return x.blocks[sort.Search(len(x.blocks), func(i int) bool { return x.blocks[i].next > from }):], nil
}
