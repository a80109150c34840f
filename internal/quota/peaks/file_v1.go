package peaks

import (
	"slices"

	"kaasd/internal/quota/model"
)

// Version 1 has the busiest second and minute of a day, and omits a day that a later one exceeds:
//
//	"kaasd peaks 1\n"
//	cluster ID
//	since                                    int64
//	the broker, users, client IDs and applications:
//	  evictedAt, number of names             int64, uint32
//	  name, timesV1, number of days, dayV1   for each name; the number is one byte
//	CRC-32C of all that
const titleV1 = "kaasd peaks 1\n"

type timesV1 struct {
	Active            uint32
	Throttled, Excess [model.Directions]uint32
}

type dayV1 struct {
	Number         uint16
	Throttled      bool
	Minute, Second [model.Directions]float32 // bytes
	Muted, Excess  [model.Directions]float32
}

// minuteV1 is the shortest window of version 1 in seconds, which advanced in steps of five.
const minuteV1 = 55

func (r *reader) snapshotV1() *Snapshot {
	s := &Snapshot{}
	r.fixed(&s.since)
	for kind := range s.tables {
		table := &s.tables[kind]
		r.fixed(&table.evictedAt)
		for n := r.uint32(); n > 0 && !r.failed; n-- {
			h := r.historyV1()
			h.isShared = Kind(kind) == ClientIDs // its users are unknown
			h.evictedAt = uint32(table.evictedAt)
			h.firstAt = max(h.firstAt, uint32(s.since))
			s.at = max(s.at, int64(h.activeAt))
			table.histories = append(table.histories, h)
		}
	}
	return s
}

func (r *reader) historyV1() history {
	h := history{name: r.string()}
	var times timesV1
	r.fixed(&times)
	days := make([]dayV1, r.byte())
	r.fixed(days)
	h.firstAt, h.activeAt = times.Active, times.Active
	for _, old := range days[max(len(days)-Days, 0):] {
		r.check(slices.Concat(old.Minute[:], old.Second[:], old.Muted[:], old.Excess[:])...)
		h.firstAt = min(h.firstAt, (uint32(old.Number)+1)*secondsPerDay) // it was seen by the end of that day
		for k := range h.directions {
			d := &h.directions[k]
			d.throttledAt, d.excessAt = times.Throttled[k], times.Excess[k]
			if old.Muted[k]+old.Excess[k] > 0 {
				d.limited = append(d.limited, limitedDay{old.Number, old.Muted[k], old.Excess[k]})
			}
			if r.failed || old.Second[k] == 0 {
				continue
			}
			if !d.latest.isEmpty() {
				d.past = append(d.past, d.latest)
			}
			second, minute := levelOf(float64(old.Second[k])), levelOf(float64(max(old.Minute[k], old.Second[k]))/minuteV1)
			d.latest = day{old.Number, isEstimated, [...]level{second, second, minute, minute}}
			if old.Throttled {
				d.latest.flags |= wasThrottled
			}
		}
	}
	return h
}
