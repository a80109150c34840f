package quota

import (
	"slices"
	"time"
)

// TenantClient returns a Client for what the broker itself produces for a stored tenant. It is charged
// to the tenant's limits, its share of the broker total and the topic rules. It has no user, so no
// client quota or exemption applies, and reports list neither it nor a connection.
func (e *Enforcer) TenantClient(name string) *Client {
	c := &Client{enforcer: e, clock: e.clock, id: e.lastClientID.Add(1), record: new(clientRecord), isTenant: true}
	s := &e.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tenantClients == nil {
		s.tenantClients = map[*clientRecord]string{}
	}
	s.tenantClients[c.record] = name
	s.bindTenantClient(c.record, name, s.clock.Ticks(time.Now()))
	return c
}

// bindTenantClient applies the policy to a TenantClient. The caller holds mu.
func (s *sharedState) bindTenantClient(r *clientRecord, name string, now int64) {
	i := slices.IndexFunc(s.pools, func(p *pool) bool { return p.Name == name })
	if i < 0 { // the tenant has just been created or deleted
		r.State.binding.Store(&binding{topics: s.index})
		return
	}
	r.State.pool = s.pools[i]
	r.State.binding.Store(s.bind(r, now))
}

func (s *sharedState) closeTenantClient(r *clientRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.tenantClients, r)
}
