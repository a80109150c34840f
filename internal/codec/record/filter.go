package record

import (
	"bufio"
	"encoding/binary"
	"io"
	"math"
)

// NoHorizon is the delete horizon of a batch that has none.
const NoHorizon = math.MaxInt64

// DeleteHorizon returns the time in Unix ms from which compaction may remove the
// batch's tombstones or marker (KIP-534), or NoHorizon.
func (b Batch) DeleteHorizon() int64 {
	if b.Attributes()&attrDeleteHorizon == 0 {
		return NoHorizon
	}
	return b.BaseTimestamp()
}

// Filter removes records from stored batches. The result keeps the offset range
// and producer fields of the original, and is valid until the next call.
type Filter struct {
	MaxWindow int // as in Limits

	// Reserve, if set, is called before Retain builds a result that is over 1 MiB larger than the
	// original, which happens if the producer compressed better. It may block: Retain holds no decoder then.
	Reserve func(growth int) error

	out      Batch
	buffered *bufio.Writer
}

// Free drops the memory of the last result.
func (f *Filter) Free() { f.out = nil }

// Empty returns b without any records.
func (f *Filter) Empty(b Batch) Batch {
	f.out = append(f.out[:0], b[:HeaderSize]...)
	f.out[22] &^= codecMask | attrDeleteHorizon
	return f.finish(0, noTimestamp, b.MaxTimestamp())
}

// Retain returns b with the records whose index is true in keep, of which there
// must be at least one. It sets the delete horizon unless that is NoHorizon.
func (f *Filter) Retain(b Batch, keep []bool, horizon int64) (Batch, error) {
	f.out = append(f.out[:0], b[:HeaderSize]...)
	base := b.BaseTimestamp()
	if horizon != NoHorizon {
		base = horizon
		f.out[22] |= attrDeleteHorizon
	}
	if f.buffered == nil {
		f.buffered = bufio.NewWriterSize(nil, chunkSize)
	}
	var count int32
	var newest int64
	// rewrite only measures a result above maxBytes.
	rewrite := func(maxBytes int) (size int, err error) {
		err = b.scanKeys(f.MaxWindow, nil, func(s *keyScanner) (err error) {
			buffer := &limitedBuffer{bytes: f.out[:HeaderSize], size: HeaderSize, keep: maxBytes, limit: math.MaxInt32}
			f.out, err = buffer.compress(b.Codec(), func(w io.Writer) (err error) {
				f.buffered.Reset(w)
				defer f.buffered.Reset(nil) // w would keep the result from being freed
				count, newest, err = f.copyRecords(s, keep, b.BaseTimestamp(), base)
				return err
			})
			size = buffer.size
			return err
		})
		return size, err
	}
	size, err := rewrite(len(b) + onePassGrowth)
	if err == nil && size > len(f.out) {
		if f.Reserve != nil {
			if err := f.Reserve(size - len(b)); err != nil {
				return nil, err
			}
		}
		f.out = append(make(Batch, 0, size), f.out[:HeaderSize]...)
		_, err = rewrite(math.MaxInt32)
	}
	if err != nil {
		return nil, err
	}
	if b.AppendTime() {
		newest = b.MaxTimestamp()
	}
	return f.finish(count, base, newest), nil
}

// copyRecords writes the kept records with their timestamps relative to newBase.
func (f *Filter) copyRecords(s *keyScanner, keep []bool, oldBase, newBase int64) (count int32, newest int64, err error) {
	newest = noTimestamp
	for _, kept := range keep {
		if err := s.nextHead(); err != nil {
			return 0, 0, err
		}
		var w io.Writer
		if kept {
			ts := oldBase + s.timeDelta
			w, count, newest = f.buffered, count+1, max(newest, ts)
			var buf [1 + binary.MaxVarintLen64]byte
			fields := binary.AppendVarint(buf[:1], ts-newBase) // after the unused attributes
			size := binary.AppendVarint(f.buffered.AvailableBuffer(), int64(len(fields))+s.tail)
			_, _ = f.buffered.Write(append(size, fields...)) // the next write repeats the error
		}
		if err := s.copyTail(w); err != nil {
			return 0, 0, err
		}
	}
	return count, newest, f.buffered.Flush()
}

func (f *Filter) finish(count int32, baseTimestamp, maxTimestamp int64) Batch {
	binary.BigEndian.PutUint64(f.out[27:], uint64(baseTimestamp))
	binary.BigEndian.PutUint64(f.out[35:], uint64(maxTimestamp))
	binary.BigEndian.PutUint32(f.out[57:], uint32(count))
	f.out.seal()
	return f.out
}
