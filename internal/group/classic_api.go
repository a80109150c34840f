package group

import (
	"context"
	"slices"
	"time"
	"uuid"

	"kaasd/internal/group/classic"
	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/streams"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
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
		if err := p.shard.waitGroup(ctx, p.group); err != nil {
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
		err = s.updateFor(r.Client, "JoinGroup", now, name, ifMissing, func(g *group) (err error) {
			if p.future, err = s.join(now, g, r); err == nil {
				p.group = g
			}
			return err
		})
	}
	if err != nil {
		p.future = classic.Resolved(classic.JoinResult{Err: err, MemberID: r.MemberID})
	}
	return p
}

// join adds a classic member to a locked group. An empty consumer or streams group
// becomes a classic group.
func (s *shard) join(now time.Time, g *group, r *classic.JoinRequest) (*classic.Future[classic.JoinResult], error) {
	if m, ok := g.members.(*consumer.Group); ok && m.InUse() {
		result := m.ClassicJoin(s.env(now, g), r, r.ClientID+"-"+uuid.New().String())
		return classic.Resolved(result), s.saveMembers(now, g)
	}
	m, isClassic := g.members.(classicMachine)
	switch groupType := g.members.Type(); {
	case isClassic:
	case g.members.InUse() || groupType != consumer.Type && groupType != streams.Type:
		return nil, kafka.Errorf(kafka.InconsistentGroupProtocol, "group %q is a %s group", g.name, groupType)
	case r.MemberID != "":
		return nil, classic.ErrUnknownMember
	default:
		m = s.newClassic(now)
	}
	if !s.reserveMembers(g, "JoinGroup", m.JoinGrowth(r)) {
		return nil, epoch.ErrBudget
	}
	if !isClassic {
		g.replaceMachine(now, m)
	}
	return m.Join(now, r), nil
}

// Sync handles SyncGroup.
func (c *Coordinator) Sync(now time.Time, name string, r *classic.SyncRequest) *Pending[classic.SyncResult] {
	s := c.shard.Load()
	p := &Pending[classic.SyncResult]{shard: s}
	err := s.updateAsMember(now, name, func(g *group, m *classic.Group) error {
		if !s.reserve(g, tenant.GroupMembers, "SyncGroup", m.SyncGrowth(r)) {
			// GroupMaxSizeReached does not apply to a sync, whose sender is already a member.
			return g.rejection.WithCode(kafka.MessageTooLarge)
		}
		p.group, p.future = g, m.Sync(now, r)
		return nil
	}, func(g *group, m *consumer.Group) error {
		p.group, p.future = g, classic.Resolved(m.ClassicSync(s.env(now, g), r))
		return s.saveMembers(now, g)
	})
	if err != nil {
		p.future = classic.Resolved(classic.SyncResult{Err: err})
	}
	return p
}

// Heartbeat handles Heartbeat. It returns no durable state, so
// it does not wait for the log.
func (c *Coordinator) Heartbeat(now time.Time, name string, r *classic.HeartbeatRequest) error {
	s := c.shard.Load()
	return s.updateAsMember(now, name,
		func(_ *group, m *classic.Group) error { return m.Heartbeat(now, r) },
		func(g *group, m *consumer.Group) error { return m.ClassicHeartbeat(s.env(now, g), r) })
}

// Leave handles LeaveGroup. It returns one error, or nil, for each member.
func (c *Coordinator) Leave(ctx context.Context, now time.Time, name string, leaving []classic.LeavingMember) (results []error, err error) {
	s := c.shard.Load()
	err = s.updateAsMember(now, name, func(_ *group, m *classic.Group) error {
		results = m.Leave(now, leaving)
		return nil
	}, func(_ *group, m *consumer.Group) error {
		results = m.ClassicLeave(now, leaving)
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

// ProtocolType returns the protocol type of a group's classic members, or "".
func (c *Coordinator) ProtocolType(name string) (protocolType string) {
	g := c.shard.Load().find(name)
	g.read(func() {
		if m, ok := g.classic(); ok {
			protocolType = m.Summary().ProtocolType
		}
	})
	return protocolType
}

// updateAsMember is update for a request that only a classic member can send, in
// either type of group that can have one.
func (s *shard) updateAsMember(now time.Time, name string, inClassic func(*group, *classic.Group) error, inConsumer func(*group, *consumer.Group) error) error {
	if name == "" {
		return errInvalidGroup
	}
	return s.update(now, name, classic.ErrUnknownMember, func(g *group) error {
		switch m := g.members.(type) {
		case classicMachine:
			return inClassic(g, m.Group)
		case *consumer.Group:
			return inConsumer(g, m)
		}
		return classic.ErrUnknownMember
	})
}
