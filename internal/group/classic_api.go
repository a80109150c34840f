package group

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
)

// Pending is a JoinGroup or SyncGroup request that may wait for other members.
// Abandoning it does not affect membership.
type Pending[T any] struct {
	future *classic.Future[T]
	shard  *shard
	group  *group // nil if the request never reached a group
}

// Done returns a channel that is closed when the group has produced a result.
func (p *Pending[T]) Done() <-chan struct{} { return p.future.Done() }

// Result returns the result once the state that it reveals is committed. It must
// not be called before Done is closed.
func (p *Pending[T]) Result(ctx context.Context) (result T, err error) {
	if p.group != nil {
		// The request that resolved the future appends its record before it
		// unlocks the group.
		p.group.read(func() {})
		if err := p.shard.waitAll(ctx); err != nil {
			return result, err
		}
	}
	return p.future.Value(), nil
}

// Join handles JoinGroup. A request without a member ID creates the group.
func (c *Coordinator) Join(now time.Time, name string, r *classic.JoinRequest) *Pending[classic.JoinResult] {
	s := c.shard.Load()
	p := &Pending[classic.JoinResult]{shard: s}
	var ifMissing error
	if r.MemberID != "" {
		ifMissing = classic.ErrUnknownMember
	}
	err := c.opts.Classic.CheckJoin(r)
	if name == "" {
		err = errInvalidGroup
	}
	if err == nil {
		err = s.update(now, name, ifMissing, func(g *group) error {
			m, ok := g.classic()
			if !ok {
				return kafka.Errorf(kafka.InconsistentGroupProtocol, "group %q is a %s group", g.name, g.members.Type())
			}
			if !s.reserveMembers(now, g, "JoinGroup", m.JoinGrowth(r)) {
				return epoch.ErrBudget
			}
			p.group, p.future = g, m.Join(now, r)
			return nil
		})
	}
	if err != nil {
		p.future = classic.Resolved(classic.JoinResult{Err: err, MemberID: r.MemberID})
	}
	return p
}

// Sync handles SyncGroup.
func (c *Coordinator) Sync(now time.Time, name string, r *classic.SyncRequest) *Pending[classic.SyncResult] {
	s := c.shard.Load()
	p := &Pending[classic.SyncResult]{shard: s}
	err := s.updateAsMember(now, name, func(g *group, m *classic.Group) error {
		if !s.reserve(now, g, memberAccount, "SyncGroup", m.SyncGrowth(r)) {
			return errAssignmentBudget
		}
		p.group, p.future = g, m.Sync(now, r)
		return nil
	})
	if err != nil {
		p.future = classic.Resolved(classic.SyncResult{Err: err})
	}
	return p
}

// Heartbeat handles Heartbeat. It neither writes nor returns durable state, so
// it does not wait for the log.
func (c *Coordinator) Heartbeat(now time.Time, name string, r *classic.HeartbeatRequest) error {
	return c.shard.Load().updateAsMember(now, name, func(g *group, m *classic.Group) error { return m.Heartbeat(now, r) })
}

// Leave handles LeaveGroup. It returns one error, or nil, for each member.
func (c *Coordinator) Leave(ctx context.Context, now time.Time, name string, leaving []classic.LeavingMember) (results []error, err error) {
	s := c.shard.Load()
	err = s.updateAsMember(now, name, func(g *group, m *classic.Group) error {
		results = m.Leave(now, leaving)
		return nil
	})
	if kafka.CodeOf(err) == kafka.UnknownMemberID {
		return slices.Repeat([]error{err}, len(leaving)), nil
	}
	if err != nil {
		return nil, err
	}
	return results, s.waitAll(ctx)
}

// Describe handles DescribeGroups. A group that does not exist, or has another
// type, is Dead.
func (c *Coordinator) Describe(ctx context.Context, name string) (classic.Description, error) {
	s := c.shard.Load()
	d := classic.Description{State: classic.Dead}
	g := s.find(name)
	g.read(func() {
		if m, ok := g.classic(); ok {
			d = m.Describe()
		}
	})
	return d, s.waitAll(ctx)
}

// updateAsMember is update for a request that only a member can send.
func (s *shard) updateAsMember(now time.Time, name string, f func(*group, *classic.Group) error) error {
	if name == "" {
		return errInvalidGroup
	}
	return s.update(now, name, classic.ErrUnknownMember, func(g *group) error {
		if m, ok := g.classic(); ok {
			return f(g, m)
		}
		return classic.ErrUnknownMember
	})
}
