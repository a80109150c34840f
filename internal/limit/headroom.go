package limit

import "runtime/metrics"

// Headroom is how far the process is from being killed for its memory.
type Headroom struct {
	Bytes       int64  // that the live heap and the stacks may grow; negative beyond that
	Collections uint64 // so far; the live heap is that of the latest
}

// HeadroomBelow measures the process against the soft limit's maximum, if the kernel kills it at ceiling bytes.
// Garbage does not count, because the collector removes it sooner near that limit.
func HeadroomBelow(ceiling int64) Headroom {
	live, overhead, collections := readHeap()
	return Headroom{MaxSoftLimit(ceiling) - overhead - live, collections}
}

// readHeap returns the live heap, and what the runtime holds beside the heap: mostly stacks, and its own tables.
func readHeap() (live, overhead int64, collections uint64) {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"},
	}
	metrics.Read(samples)
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	return value(0), value(1) - value(2) - value(3) - value(4), uint64(value(5))
}
