package record

import (
	"context"
	"io"

	"golang.org/x/sync/semaphore"
)

const (
	// onePassGrowth is how much a batch may grow before it has reserved memory. The number of
	// decoders bounds the total. It covers the default of max.message.bytes.
	onePassGrowth = 1 << 20

	// freeGrowth is how much a batch may grow outside the Budget, if that does not double it.
	freeGrowth = 32 << 10
)

// Budget bounds the bytes that recompression has added to all batches in memory. Request memory
// covers only their size as produced. A Budget is safe for concurrent use.
type Budget struct {
	size  int
	free  *semaphore.Weighted
	queue slots // tenants take turns at waiting for free
}

// NewBudget returns a Budget of the given size, which is read like Limits.MaxWindow.
func NewBudget(bytes int) *Budget {
	size := (&Limits{MaxWindow: bytes}).maxWindow()
	return &Budget{size: size, free: semaphore.NewWeighted(int64(size)), queue: newSlots(1)}
}

// Release frees what the result of Validate for records holds. It reports whether that was
// anything, in which case the caller must drop the result.
func (b *Budget) Release(records []byte, result Batch) bool {
	n := b.charge(len(records), len(result))
	if n > 0 {
		b.free.Release(n)
	}
	return n > 0
}

// charge returns what a batch holds, given its sizes before and after recompression.
func (b *Budget) charge(before, after int) int64 {
	if b == nil || after-before <= min(before, freeGrowth) {
		return 0
	}
	return int64(after - before)
}

// await reserves n bytes, which must not exceed the size. w may be nil.
func (b *Budget) await(w Waiter, n int64) error {
	return b.queue.do(w, func() error {
		end := beginWait(w)
		defer end()
		return b.free.Acquire(context.Background(), n)
	})
}

// maxResult returns the largest size of the recompressed batch.
func (v *validator) maxResult() int {
	if v.Budget == nil {
		return v.MaxBytes
	}
	return min(v.MaxBytes, len(v.batch)+v.Budget.size)
}

// recompress checks the records, converts them to the topic's codec and charges the Budget. If
// the result is large or the Budget is in use, the first pass only measures it. The batch then
// waits without memory or a decoder, and is converted again.
func (v *validator) recompress() (Batch, error) {
	produced := len(v.batch)
	keep := produced + onePassGrowth
	if v.Budget == nil {
		keep = v.MaxBytes
	}
	out, size, err := v.convert(produced, keep, v.maxResult())
	if err != nil {
		return nil, err
	}
	charge := v.Budget.charge(produced, size)
	if charge == 0 {
		return out, nil
	}
	if out != nil {
		if reserved := v.Budget.free.TryAcquire(charge); reserved {
			return out, nil
		}
	}
	if err := v.Budget.await(v.Waiter, charge); err != nil {
		return nil, err
	}
	var result Batch
	defer func() { v.Budget.free.Release(charge - v.Budget.charge(produced, len(result))) }()
	result, _, err = v.convert(size, size, size)
	return result, err
}

// convert is one streaming pass into a buffer that starts with the given capacity. It stops as soon
// as the result exceeds limit bytes. Of a result above keep bytes, it returns only the size.
func (v *validator) convert(capacity, keep, limit int) (out Batch, size int, err error) {
	header := append(make([]byte, 0, capacity), v.batch[:HeaderSize]...)
	err = withDecoder(v.Waiter, len(v.batch), v.maxWindow(), func(d *decoder) error {
		buffer := &limitedBuffer{bytes: header, size: HeaderSize, keep: keep, limit: limit}
		converted, err := buffer.compress(v.Codec, func(w io.Writer) error {
			d.tee = w
			return v.checkDecompressed(d)
		})
		if err == nil { // a batch that waits for the oversized decoder must not keep its buffer
			out, size = converted, buffer.size
		}
		return err
	})
	if err != nil || size > keep {
		return nil, size, err
	}
	out[22] = out[22]&^codecMask | byte(v.Codec)
	out.seal()
	return out, size, nil
}
