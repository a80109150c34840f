package mempool

import (
	"math/bits"
	"sync"
)

const (
	// MinBuffer is the smallest size class.
	MinBuffer = 4 << 10
	// maxRounded is the largest size that is always rounded up to a size class.
	maxRounded = 1 << 20
	// maxPooled is the largest size class.
	maxPooled = 8 << 20
)

// Buffer is reusable memory.
type Buffer struct{ Bytes []byte }

// buffers has one pool per power of two from MinBuffer to maxPooled.
var buffers [12]sync.Pool

func sizeClass(n int) int { return bits.Len(uint(max(n, 1)-1) / MinBuffer) }

// capacity returns the size of the buffer that NewBuffer(n) returns.
func capacity(n int) int {
	if n > maxRounded {
		return n
	}
	return MinBuffer << sizeClass(n)
}

// isPooled reports whether n is exactly the size of a class.
func isPooled(n int) bool { return n <= maxPooled && n == MinBuffer<<sizeClass(n) }

// NewBuffer returns a buffer of at least n bytes with undefined content.
func NewBuffer(n int) *Buffer {
	if isPooled(capacity(n)) {
		if b, ok := buffers[sizeClass(n)].Get().(*Buffer); ok {
			return b
		}
	}
	return &Buffer{Bytes: make([]byte, capacity(n))}
}

// Free makes the buffer available for reuse. b may be nil.
func (b *Buffer) Free() {
	if b != nil && isPooled(len(b.Bytes)) {
		buffers[sizeClass(len(b.Bytes))].Put(b)
	}
}

// NextBufferSize returns the next buffer size for a frame of size bytes, of
// which have bytes have arrived. Buffers grow fourfold, and twofold above 1 MiB,
// so announcing a large frame costs little. The first 256 KiB are allocated at
// once, unless more than half of the pool is in use.
func (p *Pool) NextBufferSize(have, size int) int {
	switch {
	case have >= maxRounded:
		return capacity(min(size, 2*have))
	case have >= LargeBytes:
		return capacity(min(size, 4*have, maxRounded))
	case p.Stats().Used > p.limit/2:
		return capacity(min(size, 4*have, LargeBytes))
	}
	return capacity(min(size, LargeBytes))
}

// WholeBufferSize returns the size of a reusable buffer for a whole frame. It returns 0
// if there is none, or if reserving it would leave less than half of the pool free.
func (p *Pool) WholeBufferSize(size int) int {
	n := int64(MinBuffer) << sizeClass(size)
	if n > min(maxPooled, p.perRequest) || p.Stats().Used+n > p.limit/2 {
		return 0
	}
	return int(n)
}
