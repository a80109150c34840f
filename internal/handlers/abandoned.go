package handlers

import (
	"time"
	"weak"

	"kaasd/internal/quota"
	"kaasd/internal/tenant"
)

// lastWait is what most recently delayed a connection's requests.
type lastWait struct {
	cause tenant.WaitCause
	// An idle session must not retain a mute. Its queue does, for as long as it has a turn to pass.
	mute weak.Pointer[quota.Mute]
}

// Abandoned counts a Produce request that is discarded because its client left during a wait.
// The next connection that the same limit holds gets its turn.
func (s *session) Abandoned() {
	if m := s.lastWait.mute.Value(); m != nil {
		m.PassTurn()
	}
	h := s.holding.Load()
	if h == nil { // it is the connection's first request
		h = s.h.Tenants.Open(s.ownerWith(s.admission.clientID))
		defer h.Close()
	}
	h.CountAbandoned(s.lastWait.cause)
}

// checkAbandoned follows a wait of a Produce request that has been read. If the client has left, it
// counts the request, and c.ctx is canceled.
func (c *call) checkAbandoned(waitStart time.Time) {
	if c.request.AbandonedAfter(time.Since(waitStart)) {
		c.Abandoned()
	}
}
