package workload

import (
	"errors"
	"fmt"
)

// The kinds of violations.
var (
	errCorrupt     = errors.New("corrupt record")
	errDuplicate   = errors.New("duplicate")
	errReordered   = errors.New("out of order")
	errMoved       = errors.New("offset changed")
	errAbortedRead = errors.New("aborted record visible")
	errLost        = errors.New("lost")
	errSkipped     = errors.New("skipped by the consumer")
	errTorn        = errors.New("torn transaction")
	errGroupOffset = errors.New("wrong group offset")
)

// maxExamples is the number of violations reported for each kind.
const maxExamples = 5

// checker compares a history with the records that the logs hold in the end.
type checker struct {
	*history
	visible    map[*transaction]bool // one of its records was read
	counts     map[error]int
	violations []error
}

// view indexes what one consumer read.
type view struct {
	offsets map[int]int64    // by write ID
	latest  map[string]int64 // the last offset of each key
}

// accountsFor reports whether the view has w, or a record that replaces it.
func (v view) accountsFor(w *write) bool {
	_, found := v.offsets[w.id]
	latest, hasKey := v.latest[w.key]
	return found || w.partition.topic == compactedTopic && hasKey && latest > w.offset
}

func newChecker(h *history) *checker {
	return &checker{history: h, visible: map[*transaction]bool{}, counts: map[error]int{}}
}

func (c *checker) report(kind error, format string, args ...any) {
	if c.counts[kind]++; c.counts[kind] <= maxExamples {
		c.violations = append(c.violations, fmt.Errorf("%w: %s", kind, fmt.Sprintf(format, args...)))
	}
}

// check returns the violations, given a complete read of all partitions.
func (h *history) check(final []read) error {
	c := newChecker(h)
	live, stored := c.checkReads("the live consumer", h.consumed), c.checkReads("the final read", final)
	for _, w := range h.writes {
		c.checkWrite(w, live, stored)
	}
	c.checkGroupOffsets()
	return errors.Join(c.violations...)
}

// checkReads finds the violations that are evident from one consumer's records.
func (c *checker) checkReads(reader string, reads []read) view {
	type stream struct {
		producer  string
		partition partition
	}
	v := view{offsets: map[int]int64{}, latest: map[string]int64{}}
	lastID, nextOffset := map[stream]int{}, map[partition]int64{}
	for _, r := range reads {
		if r.id == none {
			c.report(errCorrupt, "%s, at offset %d of %v", reader, r.offset, r.partition)
			continue
		}
		w := c.writes[r.id]
		s := stream{w.producer, w.partition}
		var kind error
		switch _, seen := v.offsets[r.id]; {
		case seen:
			kind = errDuplicate
		case w.offset != none && w.offset != r.offset:
			kind = errMoved
		case r.id < lastID[s] || r.offset < nextOffset[r.partition]:
			kind = errReordered
		case w.txn != nil && w.txn.outcome == aborted:
			kind = errAbortedRead
		case w.txn != nil:
			c.visible[w.txn] = true
		}
		if kind != nil {
			c.report(kind, "%s got %v at offset %d", reader, w, r.offset)
		}
		v.offsets[r.id], v.latest[w.key] = r.offset, r.offset
		lastID[s], nextOffset[r.partition] = r.id, r.offset+1
	}
	return v
}

func (c *checker) checkWrite(w *write, live, stored view) {
	liveOffset, wasConsumed := live.offsets[w.id]
	storedOffset, isStored := stored.offsets[w.id]
	switch {
	case wasConsumed && isStored && liveOffset != storedOffset:
		c.report(errMoved, "%v was consumed at offset %d and is now at %d", w, liveOffset, storedOffset)
	case isStored && !wasConsumed:
		c.report(errSkipped, "%v", w)
	case stored.accountsFor(w):
	case w.isAcknowledged() || wasConsumed:
		c.report(errLost, "%v", w)
	case c.visible[w.txn]:
		c.report(errTorn, "transaction %d lacks %v", w.txn.id, w)
	}
}

// checkGroupOffsets checks that each group's offset always was the ID of its producer's
// last committed transaction.
func (c *checker) checkGroupOffsets() {
	want := map[string]int64{}
	for _, txn := range c.transactions {
		if txn.outcome == committed || c.visible[txn] {
			want[txn.producer] = txn.id
		} else if _, ok := want[txn.producer]; !ok {
			want[txn.producer] = none
		}
		if txn.groupOffset != want[txn.producer] {
			c.report(errGroupOffset, "%s after transaction %d: got %d, want %d", txn.producer, txn.id, txn.groupOffset, want[txn.producer])
		}
	}
}
