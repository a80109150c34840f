package turns

import "testing"

func TestCanceledCallerGetsNoSlot(t *testing.T) {
	s := New(1)
	s.Acquire(nil)
	acquire := func(tenant Tenant) <-chan struct{} { return s.Acquire(func() Tenant { return tenant }) }
	a, b := Own("a"), Own("b")
	onlyOfA := acquire(a)
	firstOfB := acquire(b)
	secondOfB := acquire(b)
	urgent := acquire(Urgent)
	s.Cancel(a, onlyOfA)
	s.Cancel(b, firstOfB)
	s.Cancel(Urgent, urgent)
	s.Release()
	select {
	case <-secondOfB:
	default:
		t.Error("the only caller that still waits got no slot")
	}
	s.Release()
	if got := s.Free(); got != 1 {
		t.Errorf("got %d free slots, want 1", got)
	}
}
