package share

import (
	"errors"
	"slices"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

// maxScanGaps bounds the gaps within the batches of a scan, each of which takes two spans. Further
// ones are acquired like records, and the member acknowledges them as gaps.
const maxScanGaps = 1024

// OffsetRange is the offsets [From, To).
type OffsetRange struct{ From, To int64 }

// SparseBytes returns the memory that FindGaps needs, which is 0 if no batch has gaps.
func (s *Scan) SparseBytes() (largest int) {
	for _, b := range s.Batches {
		if b.sparse {
			largest = max(largest, b.Size)
		}
	}
	return largest
}

// FindGaps reads the batches that have fewer records than offsets, as after compaction or a copy
// that keeps offsets. Otherwise a member would need a fetch for every few empty offsets.
// records must be those of NewScan.
func (s *Scan) FindGaps(records storage.Records) error {
	last := len(s.Batches)
	for last > 0 && !s.Batches[last-1].sparse {
		last--
	}
	finder := gapFinder{rest: s.Batches[:last], buffer: make([]byte, 0, s.SparseBytes()), allowed: maxScanGaps}
	if _, err := records.WriteTo(&finder); err != nil && !errors.Is(err, errGapsFound) {
		return kafka.Hide(kafka.KafkaStorageError, err)
	}
	s.Records = 0
	for _, b := range s.Batches {
		s.Records += b.deliverableOffsets()
	}
	return nil
}

var errGapsFound = errors.New("no later batch has gaps")

// gapFinder is an io.Writer for the bytes of consecutive batches.
type gapFinder struct {
	rest     []Batch
	received int          // bytes of rest[0]
	buffer   record.Batch // those bytes, if the batch is sparse
	allowed  int          // further gaps
}

func (f *gapFinder) Write(p []byte) (written int, err error) {
	for len(f.rest) > 0 && f.allowed > 0 {
		b := &f.rest[0]
		n := min(len(p)-written, b.Size-f.received)
		if b.sparse {
			f.buffer = append(f.buffer, p[written:written+n]...)
		}
		written += n
		f.received += n
		if f.received < b.Size {
			return written, nil
		}
		if b.sparse {
			b.setGaps(gapsIn(f.buffer, b.From, f.allowed))
			f.allowed -= len(b.Gaps)
		}
		f.rest = f.rest[1:]
		f.received = 0
		f.buffer = f.buffer[:0]
	}
	return written, errGapsFound
}

// gapsIn returns the first gaps of a batch from an offset on. It returns none for a damaged batch,
// because an offset that is wrongly taken for a gap is never delivered.
func gapsIn(b record.Batch, from int64, limit int) (gaps []OffsetRange) {
	if b.Check() != nil {
		return nil
	}
	next := b.BaseOffset()
	missing := b.NextOffset() - next - int64(b.Count())
	skipTo := func(offset int64) {
		if start := max(next, from); start < offset {
			gaps = append(gaps, OffsetRange{start, offset})
		}
		missing -= offset - next
	}
	for r, err := range b.Times() {
		if err != nil {
			return nil
		}
		skipTo(r.Offset)
		if missing == 0 || len(gaps) == limit {
			return gaps
		}
		next = r.Offset + 1
	}
	skipTo(b.NextOffset())
	return gaps
}

// setGaps moves b.From past a leading gap, so that it does not count against the window.
func (b *Batch) setGaps(gaps []OffsetRange) {
	switch {
	case slices.Equal(gaps, []OffsetRange{{b.From, b.To}}):
		b.Deliverable = false
	case len(gaps) > 0 && gaps[0].From == b.From:
		b.From = gaps[0].To
		b.Gaps = gaps[1:]
	default:
		b.Gaps = gaps
	}
}
