package limit

import (
	"context"
	"math"
	"runtime"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Semaphore has the methods of semaphore.Weighted.
type Semaphore interface {
	Acquire(ctx context.Context, n int64) error
	TryAcquire(n int64) bool
	Release(n int64)
}

// CPUSlots returns half of GOMAXPROCS, and at least 1.
func CPUSlots() int64 { return int64(max(1, runtime.GOMAXPROCS(0)/2)) }

// NewCPUSemaphore returns a semaphore of size CPUSlots for CPU-bound work that
// arrives in bursts, such as TLS handshakes. Goroutines that wait on it stay
// out of the scheduler's run queue, so requests do not queue behind the burst.
// Its size follows changes of GOMAXPROCS.
func NewCPUSemaphore() Semaphore {
	s := &cpuSemaphore{slots: semaphore.NewWeighted(math.MaxInt32)}
	s.slots.TryAcquire(math.MaxInt32)
	return s
}

// cpuSemaphore itself holds all slots beyond its size.
type cpuSemaphore struct {
	slots *semaphore.Weighted

	mu   sync.Mutex
	size int64 // above CPUSlots while callers hold more than that
}

func (s *cpuSemaphore) Acquire(ctx context.Context, n int64) error {
	s.Release(0)
	return s.slots.Acquire(ctx, n)
}

func (s *cpuSemaphore) TryAcquire(n int64) bool {
	s.Release(0)
	return s.slots.TryAcquire(n)
}

// Release also brings the size as close to CPUSlots as the remaining holders allow.
func (s *cpuSemaphore) Release(n int64) {
	want := CPUSlots()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.size -= n
	for s.size > want && s.slots.TryAcquire(1) {
		s.size--
	}
	if s.size < want {
		s.slots.Release(want - s.size)
		s.size = want
	}
}
