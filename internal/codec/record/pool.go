package record

import (
	"errors"
	"runtime"
	"sync"
)

const (
	// maxDecompressed is the largest decompressed size of any batch.
	maxDecompressed = 128 << 20

	// Limits of pooled decoders, which fit the batches of ordinary producers.
	pooledOutput = 16 << 20
	pooledWindow = 8 << 20

	// smallBatch is the largest compressed size with which a batch may take smallSlot. With more, a
	// backfill's batches would queue there too. With less, fewer light producers get past them. The value
	// is a guess.
	smallBatch = 4 << 10
)

// Decompression is CPU-bound, so more than one decoder per CPU would only add
// memory. Oversized batches have their own queue and never hold a pooled slot
// for long.
var (
	pooledSlots   = newSlots(runtime.GOMAXPROCS(0))
	oversizedSlot = newSlots(1)

	// In pooledSlots, a producer of small batches would get one batch per round of its tenant's
	// connections, and fall behind beside a backfill.
	smallSlot = newSlots(1)

	decoders = sync.Pool{New: func() any { return &decoder{maxOutput: pooledOutput, maxWindow: pooledWindow} }}
)

// slotsFor returns where a batch of size bytes waits for a pooled decoder.
func slotsFor(size int) slots {
	if size <= smallBatch && pooledSlots.Free() == 0 {
		return smallSlot
	}
	return pooledSlots
}

// withDecoder calls use with a pooled decoder for size bytes. If the batch exceeds that
// decoder's limits, it calls use again with a temporary one whose window may
// take maxWindow bytes. use must not block or call withDecoder. w may be nil.
func withDecoder(w Waiter, size, maxWindow int, use func(*decoder) error) error {
	err := slotsFor(size).do(w, func() error {
		d := decoders.Get().(*decoder)
		err := use(d)
		d.dropInput()
		decoders.Put(d)
		return err
	})
	if !errors.Is(err, errTooLarge) && !errors.Is(err, errWindow) {
		return err
	}
	return oversizedSlot.do(w, func() error {
		return use(&decoder{maxOutput: maxDecompressed, maxWindow: max(maxWindow, pooledWindow)})
	})
}
