package workload

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"kaasd/test/harness"
)

var (
	errHole        = errors.New("not a prefix")
	errLostTooMuch = errors.New("lost too much")
)

// VerifyAfterCrash is Verify for clients that Abandon stopped when the cluster crashed. Each
// partition may have lost a suffix of records outside transactions, which its leader appended
// within maxLoss. It returns the number of lost records that a client knew of, and may be repeated.
func (w *Workload) VerifyAfterCrash(t testing.TB, maxLoss time.Duration) (lost int) {
	t.Helper()
	harness.Must(t, w.failure)
	if !w.finishing.Swap(true) {
		w.readLastGroupOffsets(t)
		w.writeEnds(t)
	}
	final := w.readAll(t)
	lost, err := w.checkAfterCrash(final, maxLoss)
	harness.Must(t, err)
	t.Logf("%d records written, %d consumed, %d lost, %d left after compaction; %d transactions",
		len(w.writes), len(w.consumed), lost, len(final), len(w.transactions))
	return lost
}

// readLastGroupOffsets reads what each transactional producer would have read after a restart.
func (w *Workload) readLastGroupOffsets(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	client := w.connect()
	defer client.Close()
	last := map[string]*transaction{}
	for _, txn := range w.transactions {
		last[txn.producer] = txn
	}
	for name, txn := range last {
		p := &transactor{Workload: w, name: name, client: client, last: txn}
		harness.Must(t, p.readGroupOffset(ctx))
	}
}

// checkAfterCrash is check for VerifyAfterCrash.
func (h *history) checkAfterCrash(final []read, maxLoss time.Duration) (lost int, err error) {
	c := newChecker(h)
	live := c.checkReads("the live consumer", h.consumed)
	stored := c.checkReads("the final read", final)
	position := map[partition]int64{} // of the live consumer
	for _, r := range h.consumed {
		position[r.partition] = r.offset + 1
	}

	missing := map[partition][]*write{}
	for _, w := range h.writes {
		_, wasConsumed := live.offsets[w.id]
		offset, isStored := stored.offsets[w.id]
		wasKnown := wasConsumed || w.isAcknowledged()
		switch {
		case wasKnown && w.txn == nil && w.producer != endProducer && !stored.accountsFor(w):
			missing[w.partition] = append(missing[w.partition], w)
			lost++
		case isStored && (offset >= position[w.partition] || w.producer == endProducer):
			// The consumer stopped before it.
		default:
			c.checkWrite(w, live, stored)
		}
	}
	for _, writes := range missing {
		c.checkSuffix(writes, live, final)
		c.checkDuration(writes, maxLoss)
	}
	c.checkGroupOffsets()
	return lost, errors.Join(c.violations...)
}

// checkSuffix checks that no record from before the crash follows the lost ones of a partition.
func (c *checker) checkSuffix(lost []*write, live view, final []read) {
	first := lost[0]
	offset := first.offset
	if offset == none {
		offset = live.offsets[first.id]
	}
	for _, r := range final {
		follows := r.partition == first.partition && r.offset >= offset
		if follows && r.id != none && c.writes[r.id].producer != endProducer {
			c.report(errHole, "%v is lost, but offset %d is there", first, r.offset)
			return
		}
	}
}

// checkDuration uses the shortest time in which the leader can have appended the lost records,
// so a slow client cannot fail it.
func (c *checker) checkDuration(lost []*write, maxLoss time.Duration) {
	i := slices.IndexFunc(lost, (*write).isAcknowledged)
	if i < 0 {
		return
	}
	first := lost[i]
	last := lost[len(lost)-1]
	if duration := last.sent.Sub(first.acked); duration > maxLoss {
		c.report(errLostTooMuch, "%v from %v to %v", duration, first, last)
	}
}
