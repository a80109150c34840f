package segment

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"sort"

	"kaasd/internal/codec/record"
)

// An index that reaches maxEntries drops every other entry and doubles its interval.
const (
	maxEntries      = 1024
	offsetEntrySize = 8
	timeEntrySize   = 12
)

var errIndex = errors.New("index does not match its segment")

// offsetEntry holds the file position of the batch whose last offset is base+rel.
type offsetEntry struct {
	rel, pos uint32
}

// timeEntry holds the largest timestamp up to offset base+rel. The batch that ends there
// is the first to contain it.
type timeEntry struct {
	ts  int64
	rel uint32
}

// index is the sparse offset and time index of one segment. It does no I/O or locking.
type index struct {
	base    int64
	offsets []offsetEntry
	times   []timeEntry
	max     timeEntry // largest timestamp so far, initially -1
	since   int       // bytes since the last entry
	spread  int       // multiplier of the interval between entries
}

func newIndex(base int64) *index {
	return &index{base: base, max: timeEntry{ts: -1}, spread: 1}
}

// add indexes the batch at pos. Only the header of b is read. interval is
// index.interval.bytes.
func (x *index) add(b record.Batch, pos int64, interval int) {
	x.addWithTimestamp(b, b.MaxTimestamp(), pos, interval)
}

// addWithTimestamp is add with ts in place of the header's MaxTimestamp.
func (x *index) addWithTimestamp(b record.Batch, ts, pos int64, interval int) {
	rel := uint32(b.NextOffset() - 1 - x.base)
	if ts > x.max.ts {
		x.max = timeEntry{ts: ts, rel: rel}
	}
	// Recompression can grow a cleaned segment beyond the range of an entry. Lookups
	// then scan from the last one.
	if x.since > interval*x.spread && pos <= math.MaxInt32 {
		x.offsets = append(x.offsets, offsetEntry{rel: rel, pos: uint32(pos)})
		x.addTimeEntry()
		x.since = 0
		if len(x.offsets) >= maxEntries {
			x.halve()
		}
	}
	x.since += int(b.Size())
}

// addTimeEntry appends the largest timestamp if it has increased.
func (x *index) addTimeEntry() {
	if n := len(x.times); x.max.ts >= 0 && (n == 0 || x.times[n-1].ts < x.max.ts) {
		x.times = append(x.times, x.max)
	}
}

func (x *index) halve() {
	for i := 1; i < len(x.offsets); i += 2 {
		x.offsets[i/2] = x.offsets[i]
	}
	x.offsets = x.offsets[:len(x.offsets)/2]
	for i := 1; i < len(x.times); i += 2 {
		x.times[i/2] = x.times[i]
	}
	x.times = x.times[:len(x.times)/2]
	x.spread *= 2
}

// position returns a batch boundary at or before the batch that contains offset.
func (x *index) position(offset int64) int64 {
	i := sort.Search(len(x.offsets), func(i int) bool { return x.base+int64(x.offsets[i].rel) > offset })
	if i == 0 {
		return 0
	}
	return int64(x.offsets[i-1].pos)
}

// floor returns a batch boundary at or before pos.
func (x *index) floor(pos int64) int64 {
	i := sort.Search(len(x.offsets), func(i int) bool { return int64(x.offsets[i].pos) > pos })
	if i == 0 {
		return 0
	}
	return int64(x.offsets[i-1].pos)
}

// olderThan returns an offset before which every record is older than ts.
func (x *index) olderThan(ts int64) int64 {
	i := sort.Search(len(x.times), func(i int) bool { return x.times[i].ts >= ts })
	if i == 0 {
		return x.base
	}
	return x.base + int64(x.times[i-1].rel)
}

// bytes estimates the memory used by the index.
func (x *index) bytes() int64 {
	return int64(len(x.offsets)*offsetEntrySize + len(x.times)*timeEntrySize + 96)
}

// encode returns the contents of the .index and .timeindex files. The last time entry is
// always the largest timestamp.
func (x *index) encode() (offsets, times []byte) {
	for _, e := range x.offsets {
		offsets = binary.BigEndian.AppendUint32(offsets, e.rel)
		offsets = binary.BigEndian.AppendUint32(offsets, e.pos)
	}
	list := x.times
	if n := len(list); x.max.ts >= 0 && (n == 0 || list[n-1].ts < x.max.ts) {
		list = append(slices.Clone(list), x.max)
	}
	for _, e := range list {
		times = binary.BigEndian.AppendUint64(times, uint64(e.ts))
		times = binary.BigEndian.AppendUint32(times, e.rel)
	}
	return offsets, times
}

// decodeIndex parses the output of encode and validates it against the segment's offset
// range [base, next) and size.
func decodeIndex(base, next, size int64, offsets, times []byte) (*index, error) {
	x := newIndex(base)
	if len(offsets)%offsetEntrySize != 0 || len(times)%timeEntrySize != 0 {
		return nil, errIndex
	}
	last := offsetEntry{}
	for at := 0; at < len(offsets); at += offsetEntrySize {
		e := offsetEntry{binary.BigEndian.Uint32(offsets[at:]), binary.BigEndian.Uint32(offsets[at+4:])}
		if e.rel <= last.rel && at > 0 || e.pos <= last.pos || int64(e.pos) >= size || base+int64(e.rel) >= next {
			return nil, errIndex
		}
		x.offsets = append(x.offsets, e)
		last = e
	}
	for at := 0; at < len(times); at += timeEntrySize {
		e := timeEntry{int64(binary.BigEndian.Uint64(times[at:])), binary.BigEndian.Uint32(times[at+8:])}
		if e.ts <= x.max.ts || e.rel <= x.max.rel && at > 0 || base+int64(e.rel) >= next {
			return nil, errIndex
		}
		x.times = append(x.times, e)
		x.max = e
	}
	return x, nil
}
