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

// Tenant returns the tenant in whose turn the connection is served when the CPU or the disk is
// saturated. Clients that have neither a login nor a pool are told apart by their client IDs.
func (s *Session) Tenant() turns.Tenant {
	t := s.holding.Load().Turns()
	if t.User == kafka.Anonymous.Name {
		t.ClientID = s.heldBy.ClientID
	}
	return t
}

// BeginWait shows the connection's tenant and client as waiting, until end is called once. Any
// goroutine may call end, unless the cause is memory: then only the connection's own may.
func (s *Session) BeginWait(cause turns.Cause) (end func()) {
	end = s.showWait(cause)
	if cause != turns.ForMemory {
		return end
	}
	start, endShown := time.Now(), end
	return func() {
		endShown()
		// When a limit or the disk releases many requests at once, they all wait briefly for memory.
		// Only a long wait makes memory the cause of their delay.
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
