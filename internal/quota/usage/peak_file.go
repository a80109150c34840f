package usage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"
)

// Peaks are stored in big-endian order, with each string behind a uint32 length:
//
//	"kaasd peaks 1\n"
//	cluster ID
//	since                                       int64, Unix seconds
//	total, users, client IDs and applications:
//	  evictedAt, number of names                int64, uint32
//	  name, lastTimes, number of days, dayPeak  for each name; the number is one byte
//	CRC-32C of all that
//
// Losing peaks is harmless. So a release may discard those of another version, which is no change of storage.Format.
const peaksTitle = "kaasd peaks 1\n"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EncodePeaks returns the peaks as RestorePeaks reads them, or nil if there was no traffic since the last call.
func (t *Table[T]) EncodePeaks(clusterID string, wall time.Time, now int64) []byte {
	t.flushAll(wall, now)
	b := &t.peaks
	if !b.changed {
		return nil
	}
	b.changed = false
	out := appendString([]byte(peaksTitle), clusterID)
	out = binary.BigEndian.AppendUint64(out, uint64(b.since))
	for _, table := range b.tables() {
		out = binary.BigEndian.AppendUint64(out, uint64(table.evictedAt))
		out = binary.BigEndian.AppendUint32(out, uint32(len(table.byName)))
		for name, h := range table.byName {
			h.advance(b.unix, now)
			out = appendString(out, name)
			out, _ = binary.Append(out, binary.BigEndian, &h.last) // cannot fail for a fixed size
			out = append(out, byte(len(h.days)))
			out, _ = binary.Append(out, binary.BigEndian, h.days)
		}
	}
	return binary.BigEndian.AppendUint32(out, crc32.Checksum(out, castagnoli))
}

func appendString(out []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint32(out, uint32(len(s))), s...)
}

// RestorePeaks adds the peaks of an earlier run to those measured since, as far as they fit into memory. After an
// error, nothing has changed.
func (t *Table[T]) RestorePeaks(data []byte, clusterID string, wall time.Time, now int64) error {
	stored, err := decodePeaks(data, clusterID)
	if err != nil {
		return err
	}
	b := &t.peaks
	b.setTime(wall)
	b.since = min(b.since, stored.since)
	for i, table := range b.tables() {
		from := stored.tables()[i]
		table.evictedAt = max(table.evictedAt, min(from.evictedAt, b.unix))
		for name, old := range from.byName {
			h := table.ensure(name, b.unix, now)
			if len(h.days) == 0 {
				h.last = old.last
			}
			table.bytes -= h.bytes()
			h.days = slices.Concat(old.days, h.days)
			table.bytes += h.bytes()
			h.step += peakSteps // its first minute is over
		}
	}
	return nil
}

var errDamagedPeaks = errors.New("the content is damaged")

func decodePeaks(data []byte, clusterID string) (*allPeaks, error) {
	if !bytes.HasPrefix(data, []byte(peaksTitle)) {
		return nil, fmt.Errorf("it begins with %.16q, not with %q", data, peaksTitle)
	}
	end := len(data) - crc32.Size
	if end < len(peaksTitle) || crc32.Checksum(data[:end], castagnoli) != binary.BigEndian.Uint32(data[end:]) {
		return nil, errDamagedPeaks
	}
	r := peakReader{rest: data[len(peaksTitle):end]}
	if id := r.string(); id != clusterID {
		return nil, fmt.Errorf("it belongs to cluster %.64q", id)
	}
	stored := newPeaks(0)
	r.read(&stored.since)
	for _, table := range stored.tables() {
		var names uint32
		r.read(&table.evictedAt)
		for r.read(&names); names > 0 && !r.failed; names-- {
			name := r.string()
			table.byName[name] = r.history()
		}
	}
	if r.failed || len(r.rest) > 0 {
		return nil, errDamagedPeaks
	}
	return &stored, nil
}

// peakReader keeps its first failure.
type peakReader struct {
	rest   []byte
	failed bool
}

func (r *peakReader) read(v any) {
	n, err := binary.Decode(r.rest, binary.BigEndian, v)
	r.rest = r.rest[n:]
	r.failed = r.failed || err != nil
}

func (r *peakReader) string() string {
	var length uint32
	if r.read(&length); uint64(length) > uint64(len(r.rest)) {
		r.failed = true
		return ""
	}
	s := string(r.rest[:length])
	r.rest = r.rest[length:]
	return s
}

func (r *peakReader) history() *peakHistory {
	var days uint8
	h := new(peakHistory)
	r.read(&h.last)
	r.read(&days)
	h.days = make([]dayPeak, days)
	r.read(h.days)
	isInvalid := func(v float32) bool { return !(v >= 0 && v <= math.MaxInt64) } // JSON has no NaN and no infinity
	for _, d := range h.days {
		r.failed = r.failed || slices.ContainsFunc(slices.Concat(d.Minute[:], d.Second[:], d.Muted[:], d.Excess[:]), isInvalid)
	}
	h.days = h.days[max(len(h.days)-peakDays-1, 0):]
	return h
}
