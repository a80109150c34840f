package bucket

import (
	"time"
)

// RateWindow is the period over which rates are measured, as in Kafka.
const RateWindow = 11 * time.Second

// Counts is three cumulative counters. The owner of a window defines their meaning.
type Counts [3]int64

// Plus returns the sums of two sets of counters.
func (c Counts) Plus(o Counts) Counts {
	return Counts{c[0] + o[0], c[1] + o[1], c[2] + o[2]}
}

// Minus returns the differences of two sets of counters.
func (c Counts) Minus(o Counts) Counts {
	return Counts{c[0] - o[0], c[1] - o[1], c[2] - o[2]}
}

// Window turns counters that are sampled once per second into rates over RateWindow. It
// is not safe for concurrent use.
type Window struct {
	samples [RateWindow/time.Second + 1]windowSample // oldest first
}

type windowSample struct {
	at     int64 // ticks
	counts Counts
}

// NewWindow returns a window for counters that were zero a second ago.
func NewWindow(now int64) *Window {
	w := &Window{}
	for i := range w.samples {
		w.samples[i].at = now - Second
	}
	return w
}

// Add records a sample and drops the oldest.
func (w *Window) Add(counts Counts, now int64) { push(w.samples[:], windowSample{now, counts}) }

// Rates returns the increase per second of each counter. A nil window has none.
func (w *Window) Rates(current Counts, now int64) (perSecond [3]float64) {
	if w == nil || now-w.samples[0].at <= 0 {
		return perSecond
	}
	oldest := w.samples[0]
	for i, increase := range current.Minus(oldest.counts) {
		perSecond[i] = float64(increase) / ToSeconds(now-oldest.at)
	}
	return perSecond
}

// Absorb adds the history of some of o's counters, so that adding their totals does not
// appear as a rate.
func (w *Window) Absorb(o *Window, counters ...int) {
	for i, s := range o.samples {
		for _, counter := range counters {
			w.samples[i].counts[counter] += s.counts[counter]
		}
	}
}

func push[T any](history []T, newest T) {
	history[copy(history, history[1:])] = newest
}
