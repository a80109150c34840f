package peaks

import (
	"iter"
	"slices"

	"kaasd/internal/quota/model"
)

// Spans are the seconds over which rates are averaged.
var Spans = [...]float64{1, 10, 60, 600}

const (
	// The positions in Spans that reports show.
	secondSpan, minuteSpan = 0, 2

	// Days is today and the 31 days before it, so that a monthly job is included. Days are those of UTC.
	Days          = 32
	secondsPerDay = 24 * 60 * 60
)

func dayOf(unix int64) uint16 { return uint16(unix / secondsPerDay) }

// oldest returns when the first day that is kept began.
func oldest(unix int64) int64 { return (int64(dayOf(unix)) - Days + 1) * secondsPerDay }

// position returns where a day belongs in an array of Days that ends with today. A later day counts as today, or it
// would never expire after the clock was set back.
func position(number, today uint16) (i int, isKept bool) {
	i = Days - 1 - max(int(today)-int(number), 0)
	return i, i >= 0
}

// day is one direction of a name on one day.
type day struct {
	number uint16 // see dayOf
	flags  uint16
	peaks  [len(Spans)]level
}

const (
	wasThrottled = 1 << iota // so its peaks do not show its demand
	isEstimated              // from a file of version 1: its peaks may be too high
)

func (d *day) isEmpty() bool { return d.flags == 0 && d.peaks == [len(Spans)]level{} }

func (d *day) merge(other day) {
	d.flags |= other.flags
	for i, l := range other.peaks {
		d.peaks[i] = max(d.peaks[i], l)
	}
}

// limitedDay is what limits have done on one day, or would have done. Few names have any.
type limitedDay struct {
	number        uint16
	muted, excess float32 // seconds and bytes
}

// direction is the produce or fetch traffic of a name.
type direction struct {
	past                  []day // oldest first; replaced, never modified, so that snapshots can share it
	latest                day
	limited               []limitedDay
	throttledAt, excessAt uint32 // Unix seconds
}

// days yields the days with traffic that are kept, and their positions. A position can repeat.
func (d *direction) days(today uint16) iter.Seq2[int, day] {
	return func(yield func(int, day) bool) {
		for _, days := range [][]day{d.past, {d.latest}} {
			for _, one := range days {
				if i, isKept := position(one.number, today); isKept && !one.isEmpty() && !yield(i, one) {
					return
				}
			}
		}
	}
}

// begin makes today the latest day. It keeps the days and limited days of both d and other that have not expired.
func (d *direction) begin(today uint16, other *direction) {
	var all [Days]day
	var limited [Days]limitedDay
	for _, from := range [...]*direction{d, other} {
		for i, one := range from.days(today) {
			all[i].merge(one)
		}
		for _, l := range from.limited {
			if i, isKept := position(l.number, today); isKept {
				limited[i].muted += l.muted
				limited[i].excess += l.excess
			}
		}
	}
	for i := range all {
		all[i].number = today - uint16(Days-1-i)
		limited[i].number = all[i].number
	}
	d.latest = all[Days-1]
	d.past = exactCopy(slices.DeleteFunc(all[:Days-1], func(one day) bool { return one.isEmpty() }))
	d.limited = exactCopy(slices.DeleteFunc(limited[:], func(l limitedDay) bool { return l.muted+l.excess == 0 }))
	d.throttledAt = max(d.throttledAt, other.throttledAt)
	d.excessAt = max(d.excessAt, other.excessAt)
}

// exactCopy returns nil for no items.
func exactCopy[T any](items []T) []T { return append([]T(nil), items...) }

// limitedToday returns the entry of the latest day.
func (d *direction) limitedToday() *limitedDay {
	if n := len(d.limited); n == 0 || d.limited[n-1].number != d.latest.number {
		d.limited = append(d.limited, limitedDay{number: d.latest.number})
	}
	return &d.limited[len(d.limited)-1]
}

// history is the traffic of one name on one broker. Its times are Unix seconds.
type history struct {
	name string
	// user is the only user of a client ID, unless it isShared.
	user     string
	isShared bool

	firstAt, activeAt uint32
	evictedAt         uint32 // the table's last eviction before firstAt, which may have dropped this name
	directions        [model.Directions]direction
}

func (h *history) noteUser(user string, isShared bool) {
	h.isShared = h.isShared || isShared || h.user != user
}

// highest returns the highest peak of a minute in either direction, or 0 if all days have expired.
func (h *history) highest(today uint16) (l level) {
	for k := range h.directions {
		for _, one := range h.directions[k].days(today) {
			l = max(l, one.peaks[minuteSpan], 1)
		}
	}
	return l
}
