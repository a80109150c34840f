package txn

import (
	"testing"
	"time"

	"kaasd/internal/kafka"
)

func (f *fixture) delete() error { return f.Delete(f.t.Context(), time.Now(), "tx") }

func TestDeleteAbortsAndForgetsOneID(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		_, err := f.commitAs(bob, "other")
		f.must(err)
		f.must(f.write())
		f.must(f.delete())
		f.wantOutcomes("a", "a")
		f.want(f.end(true), kafka.InvalidProducerIDMapping)
		f.want(f.delete(), kafka.InvalidProducerIDMapping)
		f.cutPower()
		if list, err := f.List(""); err != nil || len(list) != 1 || list[0].ID != "other" {
			t.Errorf("got %v, %v, want only the other ID", list, err)
		}
	})
}

func TestDeleteKeepsAnIDUntilItsMarkersAreWritten(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.must(f.write())
		f.failMarkers(first)
		f.must(f.end(true))
		f.want(f.delete(), kafka.ConcurrentTransactions)
		f.failMarkers()
		f.must(f.delete())
		f.wantOutcomes("c", "c")
	})
}
