package quota

import (
	"fmt"
	"sync/atomic"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/usage"
	"kaasd/internal/tenant"
)

// clientRecord is the usage and the shared limits of one user and client ID. The ID is
// truncated by TruncateClientID.
type clientRecord = usage.Client[clientLimits]

// clientLimits is what the policy applies to a client, and what last limited it.
type clientLimits struct {
	binding       atomic.Pointer[binding]                       // current while it has connections
	lastTopic     [model.Directions]atomic.Pointer[sharedLimit] // the topic rule charged last
	throttledKind atomic.Uint32                                 // Kind of the last throttle
	listedAt      atomic.Pointer[time.Time]                     // see Client.NoteListing
	membership                                                  // guarded by sharedState.mu

	statusConnections int  // see StatusClient; guarded by sharedState.mu
	isFormerMember    bool // see rematch; guarded by sharedState.mu
}

// PoolFullError reports a connection beyond the max_connections of its pool.
type PoolFullError struct {
	Pool   string
	Limit  int
	Stored bool
}

func (e *PoolFullError) Error() string {
	return fmt.Sprintf("%s has reached its max_connections of %d", tenant.DescribePool(e.Pool, e.Stored), e.Limit)
}

// setMembership moves a client to its place in the policy. The caller holds sharedState.mu.
func setMembership(r *clientRecord, m membership) {
	if old := r.State.pool; old != nil {
		old.statusConnections -= r.State.statusConnections
		if old != m.pool {
			delete(old.clients, r)
		}
	}
	r.State.membership = m
	if m.pool != nil {
		m.pool.clients[r] = struct{}{}
		m.pool.statusConnections += r.State.statusConnections
	}
}

func (l *clientLimits) addStatusConnections(n int) {
	l.statusConnections += n
	if l.pool != nil {
		l.pool.statusConnections += n
	}
}

// connections returns the connections that max_connections counts.
func (p *pool) connections() int { return p.open - p.statusConnections }

// rematch applies a new policy to a client. One that has lost its stored tenant is forgotten once
// it has disconnected, or a deleted tenant would live on as users in no pool. The caller holds mu.
func (s *sharedState) rematch(r *clientRecord, now int64) {
	wasMember := r.State.pool != nil && r.State.pool.Stored != nil
	setMembership(r, s.match(r.Key))
	r.State.isFormerMember = r.State.pool == nil && (wasMember || r.State.isFormerMember)
	if r.State.isFormerMember {
		s.clients.Forget(r, now)
	}
}

// leavePool takes an evicted client out of its pool. The caller holds sharedState.mu.
func leavePool(r *clientRecord) { setMembership(r, membership{}) }

// connect counts a connection until disconnect is called, even if its pool is full.
func (s *sharedState) connect(user, clientID string, isStatus bool) (*clientRecord, *PoolFullError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, created := s.clients.Connect(usage.Key{User: user, ClientID: model.TruncateClientID(clientID)})
	if created {
		setMembership(r, s.match(r.Key))
	}
	if r.Connections() == 1 {
		r.State.binding.Store(s.bind(r, s.clock.Ticks(time.Now())))
	}
	r.State.binding.Load().addConnections(1)
	if isStatus {
		r.State.addStatusConnections(1)
		return r, nil
	}
	if p := r.State.pool; p != nil && !p.Observe && p.MaxConnections() > 0 && p.connections() > p.MaxConnections() {
		p.rejected++
		return r, &PoolFullError{p.Name, p.MaxConnections(), p.Stored != nil}
	}
	return r, nil
}

func (s *sharedState) disconnect(r *clientRecord, isStatus bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.State.binding.Load().addConnections(-1)
	if isStatus {
		r.State.addStatusConnections(-1)
	}
	s.clients.Disconnect(r, s.clock.Ticks(time.Now()))
	if r.Connections() == 0 {
		r.State.binding.Store(unbound) // do not retain an old policy
	}
	if r.State.isFormerMember {
		s.clients.Forget(r, s.clock.Ticks(time.Now()))
	}
}
