package segment

import (
	"sync"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/limit"
)

const (
	largeBufferSize = 256 << 10
	smallBufferSize = 16 << 10
)

var (
	largeBuffers limit.FreeList[[largeBufferSize]byte]
	smallBuffers = sync.Pool{New: func() any { return new([smallBufferSize]byte) }}
)

// bufferPool provides buffers for copying segment data. A stalled client holds
// its buffer until the write timeout, so large buffers have a budget. Beyond it,
// callers get small buffers instead of waiting.
type bufferPool struct{ budget *semaphore.Weighted }

func newBufferPool(budget int64) *bufferPool { return &bufferPool{semaphore.NewWeighted(budget)} }

func (p *bufferPool) Get() []byte {
	if p.budget.TryAcquire(largeBufferSize) {
		return largeBuffers.Get()[:]
	}
	return smallBuffers.Get().(*[smallBufferSize]byte)[:]
}

// Put recycles a buffer returned by Get.
func (p *bufferPool) Put(buf []byte) {
	if len(buf) == smallBufferSize {
		smallBuffers.Put((*[smallBufferSize]byte)(buf))
		return
	}
	largeBuffers.Put((*[largeBufferSize]byte)(buf))
	p.budget.Release(largeBufferSize)
}
