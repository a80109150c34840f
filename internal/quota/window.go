package quota

import "time"

// RateWindow is the period over which rates are measured, as in Kafka.
const RateWindow = 11 * time.Second

// windowCounts is three cumulative counters. The owner of a window defines their meaning.
type windowCounts [3]int64

// Plus returns the sums of two sets of counters.
func (c windowCounts) Plus(o windowCounts) windowCounts {
	return windowCounts{c[0] + o[0], c[1] + o[1], c[2] + o[2]}
}

// Minus returns the differences of two sets of counters.
func (c windowCounts) Minus(o windowCounts) windowCounts {
	return windowCounts{c[0] - o[0], c[1] - o[1], c[2] - o[2]}
}

// window turns counters that are sampled once per second into rates over RateWindow. It
// is not safe for concurrent use.
type window struct {
	samples [RateWindow/time.Second + 1]windowSample // oldest first
}

type windowSample struct {
	at     int64 // ticks
	counts windowCounts
}

// newWindow returns a window for counters that were zero a second ago.
func newWindow(now int64) *window {
	w := &window{}
	for i := range w.samples {
		w.samples[i].at = now - secTicks
	}
	return w
}

// add records a sample and drops the oldest.
func (w *window) add(counts windowCounts, now int64) { push(w.samples[:], windowSample{now, counts}) }

// rates returns the increase per second of each counter. A nil window has none.
func (w *window) rates(current windowCounts, now int64) (perSecond [3]float64) {
	if w == nil || now-w.samples[0].at <= 0 {
		return perSecond
	}
	oldest := w.samples[0]
	for i, increase := range current.Minus(oldest.counts) {
		perSecond[i] = float64(increase) / toSeconds(now-oldest.at)
	}
	return perSecond
}

// absorb adds the history of some of o's counters, so that adding their totals does not
// appear as a rate.
func (w *window) absorb(o *window, counters ...int) {
	for i, s := range o.samples {
		for _, counter := range counters {
			w.samples[i].counts[counter] += s.counts[counter]
		}
	}
}

func push[T any](history []T, newest T) {
	history[copy(history, history[1:])] = newest
}
