package storage

import "sort"

// EpochStart is the first offset of a leader epoch.
type EpochStart struct {
	Epoch int32
	Start int64
}

// Epochs is a log's leader epoch history, ascending in both fields. It is immutable, so
// readers need no lock.
type Epochs []EpochStart

// With adds an epoch that begins at start, unless it is not the newest. Earlier epochs
// without records are dropped.
func (e Epochs) With(epoch int32, start int64) Epochs {
	n := len(e)
	for n > 0 && e[n-1].Start >= start && e[n-1].Epoch < epoch {
		n--
	}
	if n > 0 && e[n-1].Epoch >= epoch {
		return e[:n:n]
	}
	return append(e[:n:n], EpochStart{epoch, start})
}

// TruncateEnd drops the epochs that begin at or after end.
func (e Epochs) TruncateEnd(end int64) Epochs {
	n := len(e)
	for n > 0 && e[n-1].Start >= end {
		n--
	}
	return e[:n:n]
}

// TruncateStart drops the history before start.
func (e Epochs) TruncateStart(start int64) Epochs {
	for len(e) > 1 && e[1].Start <= start {
		e = e[1:]
	}
	if len(e) > 0 && e[0].Start < start {
		e = append(Epochs{{e[0].Epoch, start}}, e[1:]...)
	}
	return e
}

// EndOf returns the largest epoch that is at most epoch, and its end offset. end is the
// log end offset. An epoch that is older than the history ends where the history begins.
//
// Both results are -1 for a negative or future epoch. Consumers take that for a
// truncation and reset their position, so it is never the answer about a past epoch.
func (e Epochs) EndOf(epoch int32, end int64) (int32, int64) {
	i := sort.Search(len(e), func(i int) bool { return e[i].Epoch > epoch })
	switch {
	case epoch < 0 || len(e) == 0 || epoch > e[len(e)-1].Epoch:
		return -1, -1
	case i == 0:
		return epoch, e[0].Start
	case i == len(e):
		return e[i-1].Epoch, end
	}
	return e[i-1].Epoch, e[i].Start
}
