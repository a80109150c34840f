package vfs

import (
	"slices"
)

const blockSize = 64 << 10

// blocks is the content of an in-memory file. All blocks but the last have
// blockSize bytes. Unlike a single slice, it grows without copying the file,
// so memory use stays close to the file size.
type blocks [][]byte

func newBlocks(data []byte) blocks {
	var b blocks
	b.resize(int64(len(data)))
	b.writeAt(data, 0)
	return b
}

func (b blocks) size() int64 {
	if len(b) == 0 {
		return 0
	}
	return int64(len(b)-1)*blockSize + int64(len(b[len(b)-1]))
}

// bytes returns a copy of the content.
func (b blocks) bytes() []byte { return slices.Concat(b...) }

// resize truncates the content or extends it with zeros.
func (b *blocks) resize(size int64) {
	count := int((size + blockSize - 1) / blockSize)
	*b = slices.Delete(*b, min(count, len(*b)), len(*b))
	for i := max(len(*b)-1, 0); i < count; i++ {
		if i == len(*b) {
			*b = append(*b, nil)
		}
		block, length := (*b)[i], int(min(size-int64(i)*blockSize, blockSize))
		if length > cap(block) {
			block = append(make([]byte, 0, min(2*size, blockSize)), block...)
		}
		clear(block[min(length, len(block)):]) // spare capacity stays zero
		(*b)[i] = block[:length]
	}
}

func (b blocks) readAt(p []byte, off int64) (n int) {
	for pos, end := off, b.size(); n < len(p) && pos < end; pos = off + int64(n) {
		n += copy(p[n:], b[pos/blockSize][pos%blockSize:])
	}
	return n
}

// writeAt overwrites a range that lies within the content.
func (b blocks) writeAt(p []byte, off int64) {
	for len(p) > 0 {
		n := copy(b[off/blockSize][off%blockSize:], p)
		p, off = p[n:], off+int64(n)
	}
}
