// Package series bounds the number of metric series whose labels clients choose. A few
// names have their own series, and the rest are summed under kafka.OtherLabel.
//
// A collector calls Assign at each scrape with its own ranking, and then updates each
// Counter. So a new series includes the event that earned it, no counter decreases, and
// nothing is counted twice.
package series

import (
	"iter"
	"time"
)

// Hold is how long a series keeps its rank after the reason has passed, because a series
// with gaps resets alerts. It covers those in deploy/prometheus: a 5m rate for 15m.
const Hold = 20 * time.Minute

// Assign returns the first n candidates in the order of compare, and passes each of the
// others to fold.
func Assign[C any](n int, candidates iter.Seq[C], compare func(a, b C) int, fold func(C)) []C {
	top := Top[C]{n: n, compare: compare, discard: fold}
	for c := range candidates {
		top.Add(c)
	}
	return top.Sorted()
}

// Counts is a group of cumulative counts.
type Counts[T any] interface {
	Plus(T) T
	Minus(T) T
}

// Counter divides the counts of one name between its own series and the shared one.
type Counter[T Counts[T]] struct {
	Reported T // the total at the previous scrape
	Own      T // the part of Reported in the name's own series
}

// Update adds what was counted since the previous scrape to Own, or else to other.
func (c *Counter[T]) Update(total T, own bool, other *T) {
	target := other
	if own {
		target = &c.Own
	}
	*target = (*target).Plus(total.Minus(c.Reported))
	c.Reported = total
}
