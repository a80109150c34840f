package request_test

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
)

func TestLargeListingWaitsWithoutItsSlot(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		r.Topic("large", request.SmallResponse/100) // Metadata reserves more than 100 bytes for each partition
		c.Move(0, 0, MoveTime)
		start := time.Now()
		for range 300 { // more than there are slots
			go func() { r.Connect(PlainListener).LeadersIn(&message.MetadataRequest{}) }()
		}
		synctest.Wait()
		if err := r.ResponseSlots().Acquire(t.Context(), 1); err != nil || time.Since(start) != 0 {
			t.Errorf("got a slot after %v and error %v, want one at once", time.Since(start), err)
		}
		r.ResponseSlots().Release(1)
	})
}

func TestConnectionWaitsTwoSecondsInAnyTen(t *testing.T) {
	WithMoves(t, func(t *testing.T, r *Fixture, c *MovingCluster) {
		for i := range int32(20) {
			c.Move(i, time.Duration(i)*time.Second, 1500*time.Millisecond)
		}
		p := r.Connect(PlainListener)
		list := func() { p.LeadersIn(&message.MetadataRequest{}) }
		WantDuration(t, request.MoveAllowance, list)
		WantDuration(t, 0, list)
		WantDuration(t, 0, func() { p.ProduceAll(ProduceToMoving(2)) })
		WantDuration(t, 1500*time.Millisecond, func() { r.Connect(PlainListener).ProduceAll(ProduceToMoving(2)) })
		time.Sleep(request.MovePeriod)
		WantDuration(t, request.MoveAllowance, list)
	})
}
