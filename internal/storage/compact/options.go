package compact

import "time"

// Options configures a Cleaner. The comments name the corresponding broker
// settings. BytesPerSecond applies at once, the others from the next round.
type Options struct {
	Threads        int           // log.cleaner.threads; 0 disables cleaning
	Backoff        time.Duration // log.cleaner.backoff.ms: pause when there is nothing to clean
	KeyMapBytes    int64         // log.cleaner.dedupe.buffer.size, for all threads
	LoadFactor     float64       // log.cleaner.io.buffer.load.factor: how full a key map gets; positive
	BufferBytes    int64         // log.cleaner.io.buffer.size, for all threads
	BytesPerSecond float64       // log.cleaner.io.max.bytes.per.second, read plus written; positive

	MemoryBytes        int64 // limit.Budgets.Cleaner; caps KeyMapBytes plus BufferBytes
	DecompressionBytes int64 // limit.Budgets.Decompression; also the size of the growthBudget
}

const minBufferBytes = 4 << 10

// perThread returns the size of a thread's key map and of each of its two buffers.
func (o *Options) perThread() (keyMap, buffer int64) {
	buffers, threads := min(o.BufferBytes, o.MemoryBytes/4), int64(o.Threads)
	return min(o.KeyMapBytes, o.MemoryBytes-buffers) / threads, max(buffers/threads/2, minBufferBytes)
}
