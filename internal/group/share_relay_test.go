package group

import (
	"testing"
	"testing/synctest"

	"kaasd/internal/kafka"
)

// The earlier owner may have lost the record, and this one reused its offset.
func TestPositionOfAnEarlierOwnerIsNotCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newTestBed(t)
		b.acquireOne()
		o := b.log.Offsets()
		b.must(b.WaitFor(t.Context(), LogPosition{Epoch: o.Epoch, Offset: o.End}))
		err := b.WaitFor(t.Context(), LogPosition{Epoch: o.Epoch - 1, Offset: o.End})
		if kafka.CodeOf(err) != kafka.CoordinatorNotAvailable {
			t.Errorf("got %v, want COORDINATOR_NOT_AVAILABLE", err)
		}
	})
}
