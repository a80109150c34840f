package quota

import (
	"fmt"
	"sync/atomic"
	"time"
)

// clientRecord is the usage and the shared limits of one user and client ID. The ID is
// truncated by TruncateClientID.
type clientRecord = usageRecord[clientLimits]

// clientLimits is what the policy applies to a client, and what last limited it.
type clientLimits struct {
	binding       atomic.Pointer[binding]                 // current while it has connections
	lastTopic     [directions]atomic.Pointer[sharedLimit] // the topic rule charged last
	throttledBy   [directions]atomic.Pointer[sharedLimit] // nil: the client's own quota
	throttledKind atomic.Uint32                           // Kind of the last throttle
	membership                                            // guarded by sharedState.mu
}

// PoolFullError reports a connection beyond the max_connections of its pool.
type PoolFullError struct {
	Pool  string
	Limit int
}

func (e *PoolFullError) Error() string {
	return fmt.Sprintf("pool %q has reached its max_connections of %d", e.Pool, e.Limit)
}

// connect counts a connection until disconnect is called, even if its pool is full.
func (s *sharedState) connect(user, clientID string) (*clientRecord, *PoolFullError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, created := s.clients.connect(clientKey{user: user, clientID: TruncateClientID(clientID)})
	if created {
		r.limits.membership = s.match(r.clientKey)
	}
	if r.connections() == 1 {
		r.limits.binding.Store(s.bind(r, s.clock.ticks(time.Now())))
	}
	r.limits.binding.Load().addConnections(1)
	if p := r.limits.pool; p != nil && !p.Observe && p.MaxConnections > 0 && p.tenant.connections > p.MaxConnections {
		p.rejected++
		return r, &PoolFullError{p.Name, p.MaxConnections}
	}
	return r, nil
}

func (s *sharedState) disconnect(r *clientRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.limits.binding.Load().addConnections(-1)
	s.clients.disconnect(r, s.clock.ticks(time.Now()))
	if r.connections() == 0 {
		r.limits.binding.Store(unbound) // do not retain an old policy
	}
}
