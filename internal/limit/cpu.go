package limit

import (
	"runtime"

	"golang.org/x/sync/semaphore"
)

// CPUSlots returns half of GOMAXPROCS, and at least 1.
func CPUSlots() int64 { return int64(max(1, runtime.GOMAXPROCS(0)/2)) }

// NewCPUSemaphore returns a semaphore of size CPUSlots for CPU-bound work that
// arrives in bursts, such as TLS handshakes. Goroutines that wait on it stay
// out of the scheduler's run queue, so requests do not queue behind the burst.
func NewCPUSemaphore() *semaphore.Weighted { return semaphore.NewWeighted(CPUSlots()) }
