package segment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sort"
	"sync"

	"kaasd/internal/fatal"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// errBadPosition means that the index or the segment is corrupt.
var errBadPosition = errors.New("no valid batch at the expected position")

// errPastSegment means that the offset lies in a gap between two segments.
var errPastSegment = errors.New("offset is past the last batch of the segment")

// Read implements storage.Log. The batches come from a single segment.
func (l *Log) Read(ctx context.Context, r storage.Read) (storage.Slice, error) {
	defer fatal.OnPanic()
	if l.offsetsKnown.Load() && !l.serving.Load() && l.failed.Load() == nil {
		// The offsets are read once. An empty result below a later high watermark would
		// mean that the records in between were compacted away.
		if o := l.offsets(); r.Offset == o.HighWatermark {
			return storage.Slice{Offsets: o}, nil // polling an idle log does not load it
		}
	}
	if err := l.ready(); err != nil {
		return storage.Slice{}, err
	}
	for {
		s, err := l.read(ctx, r)
		if errors.Is(err, errSegmentDeleted) { // deleted concurrently; retry
			if f := l.failed.Load(); f != nil {
				return storage.Slice{}, f.err
			}
			continue
		}
		return s, err
	}
}

func (l *Log) read(ctx context.Context, r storage.Read) (storage.Slice, error) {
	o := l.offsets()
	if r.Offset < o.Start || r.Offset > o.End {
		return storage.Slice{Offsets: o}, kafka.Errorf(kafka.OffsetOutOfRange, "offset %d is outside the log's range of %d to %d", r.Offset, o.Start, o.End)
	}
	if r.Offset >= o.HighWatermark || r.Committed && r.Offset >= o.LastStable {
		return storage.Slice{Offsets: o}, nil
	}
	records, err := l.find(l.segments(), r)
	out := storage.Slice{Offsets: o}
	if records != nil && r.Committed {
		if out.Aborted, err = l.aborted(ctx, records.seg, r.Offset, records.next); err != nil {
			records.Release()
		}
	}
	if err != nil {
		if errors.Is(err, errSegmentDeleted) || errors.Is(err, ctx.Err()) {
			return out, err
		}
		return out, l.readError(err)
	}
	if records != nil {
		out.Records, out.Next = records, records.next
		// Include concurrent appends only as far as the range covers them. A higher
		// watermark would tell the fetch that it hit its size limit.
		out.Offsets.HighWatermark = max(o.HighWatermark, records.next)
		out.Offsets.LastStable = l.lastStable(out.Offsets)
		out.Offsets.End = max(o.End, records.next)
	}
	return out, nil
}

// find reads from the segment that contains the offset, or from the next one if the
// offset is in a gap.
func (l *Log) find(list []*segment, r storage.Read) (*records, error) {
	for i := segmentIndex(list, r.Offset); i >= 0 && i < len(list); i++ {
		records, err := l.slice(list[i], r, i+2 < len(list))
		if !errors.Is(err, errPastSegment) {
			return records, err
		}
	}
	return nil, nil
}

func (l *Log) readError(err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f := l.failed.Load(); f != nil {
		return f.err
	}
	return l.report("read", err)
}

// segmentIndex returns the index of the first segment that ends after offset, or -1.
func segmentIndex(list []*segment, offset int64) int {
	i := sort.Search(len(list), func(i int) bool { return list[i].next.Load() > offset })
	if i == len(list) {
		return -1
	}
	return i
}

// slice returns the requested range of seg, or nil if no batch fits.
func (l *Log) slice(seg *segment, r storage.Read, cold bool) (*records, error) {
	file, err := seg.acquire()
	if err != nil {
		return nil, err
	}
	from, size, next, err := l.extent(seg, file, r)
	if err != nil || size == 0 {
		seg.release()
		return nil, err
	}
	l.positions.put(seg, next, from+size)
	return &records{store: l.store, seg: seg, file: file, pos: from, size: size, next: next, cold: cold, reader: r.Reader}, nil
}

// extent returns the position, size and next offset of the requested range. If the index
// proves wrong, it rebuilds it and retries once.
func (l *Log) extent(seg *segment, file vfs.File, r storage.Read) (from, size, next int64, err error) {
	end, visibleEnd := seg.loadVisible()
	w := newScanner(file, end)
	defer w.close()
	from, size, next, err = l.tryExtent(w, seg, r, visibleEnd)
	if errors.Is(err, errBadPosition) {
		l.store.indexes.drop(seg)
		if err = l.rebuildIndex(seg, file); err == nil {
			from, size, next, err = l.tryExtent(w, seg, r, visibleEnd)
		}
	}
	return from, size, next, err
}

// tryExtent is extent without the retry. visibleEnd is the offset after the scanner's
// last batch.
func (l *Log) tryExtent(w *scanner, seg *segment, r storage.Read, visibleEnd int64) (from, size, next int64, err error) {
	from, first, next, err := l.locate(w, seg, r.Offset)
	if err != nil {
		return 0, 0, 0, err
	}
	// The visible size was loaded earlier, so this covers every transaction in it.
	if unstable := l.firstUnstable.Load(); r.Committed && unstable < visibleEnd {
		if next > unstable {
			return 0, 0, 0, nil
		}
		end, _, _, err := l.locate(w, seg, unstable)
		if err != nil {
			return 0, 0, 0, err
		}
		r.MaxBytes = int(min(int64(r.MaxBytes), end-from))
	}
	limit := int64(r.MaxBytes)
	switch {
	case first > limit && !r.AtLeast1:
		return 0, 0, 0, nil
	case first >= limit:
		return from, first, next, nil
	case w.end-from <= limit:
		return from, w.end - from, visibleEnd, nil
	}
	to, next, err := l.lastBoundary(w, seg, from+first, from+limit, next)
	return from, to - from, next, err
}

// locate returns the position, size and next offset of the first visible batch that ends
// after offset, or errPastSegment.
func (l *Log) locate(w *scanner, seg *segment, offset int64) (pos, size, next int64, err error) {
	pos, verified := l.positions.get(seg, offset)
	if !verified {
		if pos, err = l.queryIndex(seg, func(x *index) int64 { return x.position(offset) }); err != nil {
			return 0, 0, 0, err
		}
		verified = pos == 0
	}
	for ; ; verified = true {
		b, err := w.header(pos)
		switch {
		case err == io.EOF:
			return 0, 0, 0, errPastSegment
		case err != nil:
			return 0, 0, 0, fmt.Errorf("%w: %s at %d: %w", errBadPosition, seg.path+logSuffix, pos, err)
		case !verified && b.BaseOffset() > offset: // the index would skip records
			return 0, 0, 0, fmt.Errorf("%w: %s at %d: the index entry for offset %d points to base offset %d",
				errBadPosition, seg.path+logSuffix, pos, offset, b.BaseOffset())
		case b.NextOffset() > offset:
			return pos, b.Size(), b.NextOffset(), nil
		}
		pos += b.Size()
	}
}

// lastBoundary returns the position and offset of the last batch boundary at or before
// limit. pos and next describe a known earlier boundary.
func (l *Log) lastBoundary(w *scanner, seg *segment, pos, limit, next int64) (int64, int64, error) {
	ahead, err := l.queryIndex(seg, func(x *index) int64 { return x.floor(limit) })
	if err != nil {
		return 0, 0, err
	}
	pos = max(pos, ahead)
	for {
		b, err := w.header(pos)
		if err == io.EOF {
			return pos, next, nil
		}
		if err != nil {
			return 0, 0, fmt.Errorf("%w: %s at %d: %w", errBadPosition, seg.path+logSuffix, pos, err)
		}
		if pos+b.Size() > limit {
			return pos, b.BaseOffset(), nil
		}
		next = b.NextOffset()
		pos += b.Size()
	}
}

// positionCache remembers where recent reads ended, so sequential readers skip the index
// lookup.
type positionCache struct {
	mu   sync.Mutex
	next int
	last [4]struct {
		seg         *segment
		offset, pos int64
	}
}

// get returns the position of offset if a recent read ended there.
func (h *positionCache) get(seg *segment, offset int64) (int64, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.last {
		if e := &h.last[i]; e.seg == seg && e.offset == offset {
			return e.pos, true
		}
	}
	return 0, false
}

// put records that offset starts at pos.
func (h *positionCache) put(seg *segment, offset, pos int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := &h.last[h.next]
	h.next = (h.next + 1) % len(h.last)
	e.seg, e.offset, e.pos = seg, offset, pos
}
