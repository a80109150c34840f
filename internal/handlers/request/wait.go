package request

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/tenant"
)

// ParkUntil parks the request until done is closed. It reports false if the
// server stops or the client disconnects first.
func (c *Call) ParkUntil(done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	default:
	}
	start := time.Now()
	parked, resume := c.Request.Park(c.Ctx)
	defer resume()
	defer c.AddWait(start)
	select {
	case <-done:
		return true
	case <-parked.Done():
		return false
	}
}

// Tenant returns whose turns the connection takes on a saturated CPU. Without a login or a pool,
// only the client ID tells applications apart.
func (s *Session) Tenant() turns.Tenant {
	t := s.holding.Load().Turns()
	if t.User == kafka.Anonymous.Name {
		t.ClientID = s.heldBy.ClientID
	}
	return t
}

// BeginWait shows the connection's tenant and client as waiting. Any goroutine may call end, once, except that only
// the connection's own waits for memory.
func (s *Session) BeginWait(cause turns.Cause) (end func()) {
	end = s.showWait(cause)
	if cause != turns.ForMemory {
		return end
	}
	start, endShown := time.Now(), end
	return func() {
		endShown()
		// Requests that a limit or the disk releases together then wait a moment for memory, which is not their cause.
		if time.Since(start) >= time.Second {
			s.lastWait = tenant.ForMemory
		}
	}
}

func (s *Session) showWait(cause turns.Cause) (end func()) {
	ofTenant := s.holding.Load().BeginWait(cause)
	if s.client == nil {
		return ofTenant.End
	}
	ofClient := s.client.BeginWait(cause)
	return func() {
		ofTenant.End()
		ofClient.End()
	}
}
