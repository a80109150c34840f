package mempool

import (
	"math/bits"
	"sync"

	"kaasd/internal/limit"
)

const (
	// MinBuffer is the smallest size class.
	MinBuffer = 4 << 10
	// maxPooled is the largest size class.
	maxPooled = 1 << 20
)

// Buffer is reusable memory.
type Buffer struct {
	Bytes []byte

	arena  *Arena // nil if Bytes is on the heap
	blocks blockSet
}

// There is one size class for each power of two from MinBuffer to maxPooled. Nearly every request takes
// a buffer of the first few, so those avoid a shared lock.
var (
	smallBuffers [4]sync.Pool
	largeBuffers [5]limit.FreeList[Buffer]
)

func sizeClass(n int) int { return bits.Len(uint(max(n, 1)-1) / MinBuffer) }

// capacity returns the size of the buffer that NewBuffer(n) returns.
func capacity(n int) int {
	if n > maxPooled {
		return n
	}
	return MinBuffer << sizeClass(n)
}

// NewBuffer returns a buffer of at least n bytes with undefined content.
func NewBuffer(n int) *Buffer {
	switch class := sizeClass(n); {
	case class < len(smallBuffers):
		if b, ok := smallBuffers[class].Get().(*Buffer); ok {
			return b
		}
	case n <= maxPooled:
		if b := largeBuffers[class-len(smallBuffers)].Get(); b.Bytes != nil {
			return b
		}
	}
	return &Buffer{Bytes: make([]byte, capacity(n))}
}

// Free makes the buffer available for reuse. b may be nil.
func (b *Buffer) Free() {
	switch {
	case b == nil:
	case b.arena != nil:
		b.arena.free(b.blocks)
	case sizeClass(len(b.Bytes)) < len(smallBuffers):
		smallBuffers[sizeClass(len(b.Bytes))].Put(b)
	case len(b.Bytes) <= maxPooled:
		largeBuffers[sizeClass(len(b.Bytes))-len(smallBuffers)].Put(b)
	}
}

// NextBufferSize returns the next buffer size for a frame of size bytes, of
// which have bytes have arrived. Buffers grow fourfold, and twofold above 1 MiB,
// so announcing a large frame costs little. The first 256 KiB are allocated at
// once, unless more than half of the pool is in use.
//
// Where a pool with a reserve allocates nothing at once, a frame gets MinBuffer and then up to 1 MiB. For a large
// frame, that begins when an eighth of the pool is in use. With small steps, many slow senders would all stop halfway,
// and finish one by one in the overflow slot. The row patient-restarts of the table of links then hardly moves.
func (p *Pool) NextBufferSize(have, size int) int {
	used := p.Stats().Used
	halfFull := used > p.limit/2
	largeAndBusy := size > LargeBytes && used > p.little
	switch {
	case have >= maxPooled:
		return capacity(min(size, 2*have))
	case have >= LargeBytes:
		return capacity(min(size, 4*have, maxPooled))
	case p.little > 0 && (halfFull || largeAndBusy):
		if have == 0 {
			return MinBuffer
		}
		return capacity(min(size, maxPooled))
	case halfFull:
		return capacity(min(size, 4*have, LargeBytes))
	}
	return capacity(min(size, LargeBytes))
}

// WholeBufferSize returns the size of a buffer for a whole frame, or 0 if reserving it
// would leave less than half of the pool free.
func (p *Pool) WholeBufferSize(size int) int {
	if p.Stats().Used+int64(capacity(size)) > p.limit/2 {
		return 0
	}
	return capacity(size)
}
