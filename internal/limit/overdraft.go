package limit

import "runtime/metrics"

// idleBytes is the memory of a broker that is not part of its heap or stacks.
const idleBytes = 16 * mib

// Overdraft lets state exceed a budget that memory.limit has shrunk, up to the budget's
// preferred size, while more than half of the limit is free. It is for state whose
// requests would otherwise be rejected. The zero value allows no excess.
type Overdraft struct {
	factor      float64 // preferred size divided by the budget
	memoryLimit int64
}

// Allows reports whether state with this budget may grow to total bytes.
func (o Overdraft) Allows(total, budget int64) bool {
	if total <= budget {
		return true
	}
	preferred := float64(budget+1) * o.factor // the budget was rounded down
	return float64(total) <= preferred && idleBytes+memoryInUse() < o.memoryLimit/2
}

// memoryInUse returns the size of the stacks, and of the heap that survived the last
// garbage collection.
func memoryInUse() int64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
}
