package classic

import (
	"slices"
	"time"

	"kaasd/internal/kafka"
)

// Type is the group type that ListGroups reports (KIP-848).
const Type = "classic"

// ErrUnknownMember is the error for a request from a client that is not a member.
var ErrUnknownMember = kafka.Errorf(kafka.UnknownMemberID, "unknown member ID")

var (
	errFenced     = kafka.Errorf(kafka.FencedInstanceID, "another member has joined with the same group.instance.id")
	errGeneration = kafka.Errorf(kafka.IllegalGeneration, "the generation is not the group's current generation")
	errRebalance  = kafka.Errorf(kafka.RebalanceInProgress, "the group is rebalancing; rejoin it")
	errProtocol   = kafka.Errorf(kafka.InconsistentGroupProtocol, "the member has no protocol in common with the group")
	errFull       = kafka.Errorf(kafka.GroupMaxSizeReached, "the group has reached group.max.size")
	errNotEmpty   = kafka.Errorf(kafka.NonEmptyGroup, "the group has members")
)

// Group is the membership of one classic group. It is not safe for concurrent use.
type Group struct {
	opts  *Options
	newID func() string

	state        State
	since        time.Time // time of the last state change
	protocolType string    // empty if the group never had members
	protocol     string    // assignor selected for this generation
	generation   int32
	leader       string

	members       map[string]*member
	ordered       []*member            // members in join order
	instances     map[string]*member   // static members by instance ID
	pending       map[string]time.Time // expiry time by pending member ID
	support       map[string]int       // number of members that support each protocol
	peakProtocols int                  // largest len(support) since the map was allocated

	joinDeadline time.Time     // end of PreparingRebalance
	syncDeadline time.Time     // for every member's SyncGroup; zero once all have synced
	nextDeadline time.Time     // see NextDeadline
	initial      bool          // this rebalance started from Empty
	memberAdded  bool          // a member joined during the current initial delay
	delayLeft    time.Duration // how much longer the initial rebalance may be extended

	memberBytes     int64 // members without their assignments, plus pending IDs
	assignmentBytes int64 // the last assignments; stays reserved during a rebalance

	dirty      bool
	rebalances int64
}

// New returns an empty group. newID returns the UUID that ends a member ID.
func New(o *Options, newID func() string, now time.Time) *Group {
	return &Group{opts: o, newID: newID, since: now,
		members: map[string]*member{}, instances: map[string]*member{}, support: map[string]int{}, pending: map[string]time.Time{}}
}

// Close fails all waiting requests with err. The group must not be used again.
func (g *Group) Close(err error) {
	for _, m := range g.ordered {
		m.failRequests(err)
	}
	g.state = Dead
}

// InUse reports whether the group has members or expects some.
func (g *Group) InUse() bool { return g.state != Empty || len(g.pending) > 0 }

// CheckDelete returns an error unless the group may be deleted.
func (g *Group) CheckDelete() error {
	if g.state != Empty {
		return errNotEmpty
	}
	return nil
}

func (g *Group) transition(s State, now time.Time) { g.state, g.since = s, now }

// add creates a member from its first join.
func (g *Group) add(id string, r *JoinRequest, f *Future[JoinResult], now time.Time) {
	g.removePending(id)
	m := &member{id: id, instance: r.InstanceID, isNew: true, deadline: now.Add(newMemberTimeout)}
	m.update(r, f)
	g.schedule(m.deadline)
	g.insert(m)
	if len(g.ordered) == 1 {
		g.protocolType, g.leader = r.ProtocolType, id
	}
	g.memberAdded = true
}

func (g *Group) insert(m *member) {
	g.members[m.id] = m
	g.ordered = append(g.ordered, m)
	if m.instance != "" {
		g.instances[m.instance] = m
	}
	g.count(m, 1)
}

// remove removes a member. If it was the leader, the oldest member takes over.
func (g *Group) remove(m *member) {
	m.failRequests(ErrUnknownMember)
	g.count(m, -1)
	delete(g.members, m.id)
	if g.instances[m.instance] == m {
		delete(g.instances, m.instance)
	}
	g.ordered = slices.DeleteFunc(g.ordered, func(other *member) bool { return other == m })
	if g.leader == m.id {
		g.leader = ""
		if len(g.ordered) > 0 {
			g.leader = g.ordered[0].id
		}
	}
}

// removeIf removes the matching members and reports whether there were any.
func (g *Group) removeIf(match func(*member) bool) (removed bool) {
	for _, m := range slices.Clone(g.ordered) {
		if match(m) {
			g.remove(m)
			removed = true
		}
	}
	return removed
}

// find returns the member that sent a request. As in Kafka, FencedInstanceID
// takes precedence over UnknownMemberID.
func (g *Group) find(id, instance string) (*member, error) {
	if instance != "" {
		m, ok := g.instances[instance]
		switch {
		case !ok:
			return nil, ErrUnknownMember
		case m.id != id:
			return nil, errFenced
		}
		return m, nil
	}
	if m, ok := g.members[id]; ok {
		return m, nil
	}
	return nil, ErrUnknownMember
}

// findCurrent is find for a request that must name the current generation.
func (g *Group) findCurrent(id, instance string, generation int32) (*member, error) {
	m, err := g.find(id, instance)
	if err == nil && generation != g.generation {
		return nil, errGeneration
	}
	return m, err
}
