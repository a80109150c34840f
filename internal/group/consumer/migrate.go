package consumer

import (
	"time"

	"kaasd/internal/group/classic"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
)

func errUpgrade(reason string) error {
	return kafka.Errorf(kafka.GroupIDNotFound, "cannot convert the classic group to a consumer group: %s", reason)
}

// Upgrade converts a classic group. Its members keep their partitions.
func Upgrade(env *epoch.Env, s classic.Snapshot) (*Group, error) {
	g := New()
	switch {
	case len(s.Members) == 0:
		return g, nil
	case !env.Config.Consumer.Upgrade:
		return nil, errUpgrade("group.consumer.migration.policy forbids it while the group has members")
	case s.ProtocolType != Type:
		return nil, errUpgrade("its members are not consumers")
	}
	assigned, err := classicAssignments(env.Topics, s.Members)
	if err != nil {
		return nil, err
	}
	claimed := map[epoch.Unit]bool{}
	claim := func(u epoch.Unit) bool {
		free := !claimed[u]
		claimed[u] = true
		return free
	}
	for i := range assigned {
		assigned[i], _ = assigned[i].Split(claim)
	}
	for i, m := range s.Members {
		profile := epoch.Profile{ID: m.ID, InstanceID: m.Instance, ClientID: m.ClientID, Host: m.Host, SessionMs: m.SessionMs, RebalanceMs: m.RebalanceMs}
		u, owned, err := classicUpdate(env.Topics, profile, m.Protocols)
		if err != nil {
			return nil, errUpgrade(kafka.MessageOf(err))
		}
		// During a cooperative rebalance, members use partitions that are assigned to none.
		unassigned, _ := owned.Split(claim)
		g.Adopt(env.Now, u, s.Generation, epoch.NewSet(append(unassigned, assigned[i]...)))
	}
	if !env.Reserve(g.Size()) {
		return nil, epoch.ErrBudget
	}
	g.Invalidate()
	return g, nil
}

func classicAssignments(topics epoch.Topics, members []classic.MemberSnapshot) ([]epoch.Set, error) {
	assigned := make([]epoch.Set, len(members))
	for i, m := range members {
		if len(m.Assignment) == 0 {
			continue
		}
		var a embeddedAssignment
		if err := decodeEmbedded(m.Assignment, &a); err != nil {
			return nil, errUpgrade(kafka.MessageOf(err))
		}
		if len(a.userData) > 0 {
			return nil, errUpgrade("its assignor sends user data; switch to a built-in assignor first")
		}
		assigned[i] = resolve(topics, a.assigned)
	}
	return assigned, nil
}

// Downgrade returns the state of an equivalent classic group. OnlyClassic must be true.
func (g *Group) Downgrade(now time.Time, topics epoch.Topics) *classic.Snapshot {
	members := g.Members()
	s := &classic.Snapshot{ProtocolType: Type, Leader: members[0].ID, Generation: 1, Since: now.UnixMilli()}
	if common := g.commonProtocols(members[0].Details.protocols); len(common) > 0 {
		s.Protocol = common[0].Name
	}
	for _, m := range members {
		saved := classic.MemberSnapshot{ID: m.ID, Instance: m.InstanceID, ClientID: m.ClientID, Host: m.Host,
			SessionMs: m.SessionMs, RebalanceMs: m.RebalanceMs, Assignment: encodeAssignment(topics, m.Assigned)}
		for _, p := range m.Details.protocols {
			saved.Protocols = append(saved.Protocols, classic.Protocol(p))
		}
		s.Members, s.Generation = append(s.Members, saved), max(s.Generation, m.Epoch)
	}
	return s
}
