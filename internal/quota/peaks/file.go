package peaks

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// A Snapshot is stored, and sent to other brokers, in big-endian order. A string follows its length as a uint32,
// and a list its length as a uint32 or, for days, as one byte. Times are Unix seconds.
//
//	"kaasd peaks 2\n"
//	cluster ID
//	at, since, resetAt                  int64
//	hasMore                             one byte
//	lostOn                              32 times a lostDay
//	the broker, users, client IDs and applications:
//	  evictedAt                         int64
//	  list of names, sorted:
//	    name, user                      strings
//	    isShared                        one byte
//	    firstAt, activeAt, evictedAt    uint32
//	    produce, fetch:
//	      throttledAt, excessAt         uint32
//	      list of days                  number, flags and four levels, as uint16
//	      list of limited days          number as uint16; muted and excess as float32
//	DroppedAt                           int64
//	list of trials:
//	  user, client ID                   each a byte (1: present, 2: default, 4: prefix) and a string
//	  direction                         one byte
//	  Trial
//	CRC-32C of all that
//
// Losing peaks costs no record, so a change of this format is none of storage.Format.
const title = "kaasd peaks 2\n"

// MaxSize is above the encoding of the largest table.
const MaxSize = 192 << 20

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	order      = binary.BigEndian
	errDamaged = errors.New("the content is damaged")
)

// Encode returns s as Decode reads it.
func (s *Snapshot) Encode(clusterID string) []byte {
	size := 1 << 10
	for _, table := range s.tables {
		for i := range table.histories {
			h := &table.histories[i]
			size += 70 + len(h.name) + len(h.user) + 12*(len(h.directions[0].past)+len(h.directions[1].past))
		}
	}
	out := appendString(append(make([]byte, 0, size+64*len(s.Trials.ByKey)), title...), clusterID)
	out = appendFixed(out, s.at, s.since, s.resetAt, s.hasMore, &s.lostOn)
	for _, table := range s.tables {
		out = appendFixed(out, table.evictedAt, uint32(len(table.histories)))
		for i := range table.histories {
			out = table.histories[i].encode(out)
		}
	}
	out = appendFixed(out, s.Trials.DroppedAt, uint32(len(s.Trials.ByKey)))
	for key, trial := range s.Trials.ByKey {
		for _, n := range [...]kafka.EntityName{key.Owner.User, key.Owner.ClientID} {
			out = appendString(append(out, bit(n.Present)|bit(n.Default)<<1|bit(n.Prefix)<<2), n.Name)
		}
		out = appendFixed(append(out, byte(key.Kind)), &trial)
	}
	return order.AppendUint32(out, crc32.Checksum(out, castagnoli))
}

func (h *history) encode(out []byte) []byte {
	out = append(appendString(appendString(out, h.name), h.user), bit(h.isShared))
	out = order.AppendUint32(order.AppendUint32(order.AppendUint32(out, h.firstAt), h.activeAt), h.evictedAt)
	for k := range h.directions {
		d := &h.directions[k]
		out = order.AppendUint32(order.AppendUint32(out, d.throttledAt), d.excessAt)
		out = append(out, byte(len(d.past)+1))
		for _, days := range [][]day{d.past, {d.latest}} {
			for _, one := range days {
				out = order.AppendUint16(order.AppendUint16(out, one.number), one.flags)
				for _, l := range one.peaks {
					out = order.AppendUint16(out, uint16(l))
				}
			}
		}
		out = append(out, byte(len(d.limited)))
		for _, l := range d.limited {
			out = order.AppendUint16(out, l.number)
			out = order.AppendUint32(order.AppendUint32(out, math.Float32bits(l.muted)), math.Float32bits(l.excess))
		}
	}
	return out
}

func bit(b bool) byte {
	if b {
		return 1
	}
	return 0
}

func appendString(out []byte, s string) []byte {
	return append(order.AppendUint32(out, uint32(len(s))), s...)
}

func appendFixed(out []byte, values ...any) []byte {
	for _, v := range values {
		out, _ = binary.Append(out, order, v) // cannot fail for a fixed size
	}
	return out
}

// Decode reads the result of Encode, or the peaks that 0.14.0 has stored.
func Decode(data []byte, clusterID string) (*Snapshot, error) {
	read := (*reader).snapshot
	if bytes.HasPrefix(data, []byte(titleV1)) {
		read = (*reader).snapshotV1
	} else if !bytes.HasPrefix(data, []byte(title)) {
		return nil, fmt.Errorf("it begins with %.16q, not with %q", data, title)
	}
	end := len(data) - crc32.Size
	if end < len(title) || crc32.Checksum(data[:end], castagnoli) != order.Uint32(data[end:]) {
		return nil, errDamaged
	}
	r := &reader{rest: data[len(title):end]}
	if id := r.string(); id != clusterID {
		return nil, fmt.Errorf("it belongs to cluster %.64q", id)
	}
	s := read(r)
	if r.failed || len(r.rest) > 0 {
		return nil, errDamaged
	}
	return s.Sort(), nil
}

// reader keeps its first failure.
type reader struct {
	rest   []byte
	failed bool
}

// take returns the next n bytes, or up to eight zeros if there are fewer.
func (r *reader) take(n uint32) []byte {
	if uint64(n) > uint64(len(r.rest)) {
		r.failed = true
		return make([]byte, min(n, 8))
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) byte() byte     { return r.take(1)[0] }
func (r *reader) uint16() uint16 { return order.Uint16(r.take(2)) }
func (r *reader) uint32() uint32 { return order.Uint32(r.take(4)) }
func (r *reader) string() string { return string(r.take(r.uint32())) }

func (r *reader) amount() float32 {
	v := math.Float32frombits(r.uint32())
	r.check(v)
	return v
}

// check rejects what JSON cannot hold.
func (r *reader) check(values ...float32) {
	r.failed = r.failed || slices.ContainsFunc(values, func(v float32) bool { return !(v >= 0 && v <= math.MaxInt64) })
}

func (r *reader) fixed(values ...any) {
	for _, v := range values {
		n, err := binary.Decode(r.rest, order, v)
		r.rest = r.rest[n:]
		r.failed = r.failed || err != nil
	}
}

func (r *reader) snapshot() *Snapshot {
	s := &Snapshot{Trials: Trials{ByKey: map[TrialKey]Trial{}}}
	r.fixed(&s.at, &s.since, &s.resetAt, &s.hasMore, &s.lostOn)
	for _, lost := range s.lostOn {
		r.check(lost.Seconds[:]...)
	}
	for kind := range s.tables {
		table := &s.tables[kind]
		r.fixed(&table.evictedAt)
		const leastBytes = 64 // of a name
		n := r.uint32()
		table.histories = make([]history, 0, min(int(n), len(r.rest)/leastBytes))
		for ; n > 0 && !r.failed; n-- {
			table.histories = append(table.histories, r.history())
		}
	}
	r.fixed(&s.Trials.DroppedAt)
	for n := r.uint32(); n > 0 && !r.failed; n-- {
		var key TrialKey
		var trial Trial
		for _, name := range [...]*kafka.EntityName{&key.Owner.User, &key.Owner.ClientID} {
			flags := r.byte()
			*name = kafka.EntityName{Present: flags&1 != 0, Default: flags&2 != 0, Prefix: flags&4 != 0, Name: r.string()}
		}
		key.Kind = model.Kind(r.byte())
		r.fixed(&trial)
		r.failed = r.failed || key.Kind >= model.Directions || trial.Level < 0 || trial.Excess < 0
		s.Trials.ByKey[key] = trial
	}
	return s
}

func (r *reader) history() history {
	h := history{name: r.string(), user: r.string(), isShared: r.byte() != 0, firstAt: r.uint32(), activeAt: r.uint32(), evictedAt: r.uint32()}
	for k := range h.directions {
		d := &h.directions[k]
		d.throttledAt, d.excessAt = r.uint32(), r.uint32()
		n := int(r.byte())
		r.failed = r.failed || n > Days
		d.past = make([]day, 0, max(n-1, 0))
		for i := range n {
			d.latest = day{number: r.uint16(), flags: r.uint16()}
			for span := range d.latest.peaks {
				d.latest.peaks[span] = level(r.uint16())
			}
			if i < n-1 {
				d.past = append(d.past, d.latest)
			}
		}
		for range r.byte() {
			d.limited = append(d.limited, limitedDay{r.uint16(), r.amount(), r.amount()})
		}
	}
	return h
}
