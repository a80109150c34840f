// Package consumer is the state machine of a consumer group (KIP-848), in which the
// broker assigns partitions and members learn of them through heartbeats. It has no
// goroutines, clock or I/O. Package epoch provides the reconciliation.
//
// During a migration the group also has members that use the classic protocol. They
// are all followers, and their generation is their member epoch.
package consumer

import (
	"errors"
	"slices"
	"strings"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant/namespace"
)

// Type is the group type that ListGroups reports, and the protocol type of classic
// consumers.
const Type = "consumer"

// Member is a member of a consumer group.
type Member = epoch.Member[Subscription]

// Group is one consumer group. It is not safe for concurrent use.
type Group struct {
	*epoch.Group[Subscription, *Subscription]
	leaders leaderWatch
}

// New returns an empty group.
func New() *Group { return &Group{Group: epoch.New[Subscription](Type)} }

// Heartbeat is a ConsumerGroupHeartbeat request. Nil fields are unchanged.
type Heartbeat struct {
	epoch.Heartbeat
	Names           []string
	Regex, Assignor *string
	Namespace       *namespace.Namespace // Regex applies to its local names
	Match           *Match               // the result for StaleRegex, if that returned one
}

// Check validates the fields that do not depend on a group.
func (h *Heartbeat) Check() error {
	if h.Epoch == epoch.JoinEpoch && h.Names == nil && h.Regex == nil {
		return kafka.Errorf(kafka.InvalidRequest, "a joining member must subscribe to topic names or a regular expression")
	}
	return h.Heartbeat.Check()
}

// Heartbeat handles a request that passed Check.
func (g *Group) Heartbeat(env *epoch.Env, h *Heartbeat) (epoch.Result, error) {
	config := &env.Config.Consumer
	if h.Assignor != nil && !slices.Contains(config.Assignors, *h.Assignor) {
		return epoch.Result{}, kafka.Errorf(kafka.UnsupportedAssignor, "assignor %q is not one of: %s (group.consumer.assignors)",
			*h.Assignor, strings.Join(config.Assignors, ", "))
	}
	if h.Epoch < 0 {
		return g.Leave(env.Now, &h.Heartbeat)
	}
	m, u, err := g.Find(&h.Heartbeat, &config.MembershipConfig)
	if err != nil {
		return epoch.Result{}, err
	}
	old, next := m, u
	next.Details = u.Details.updated(h)
	m, err = g.subscribe(env, old, next)
	if errors.Is(err, epoch.ErrBudget) && old != nil && !old.Classic && old.Details.sameRequest(next.Details) {
		m, err = g.subscribe(env, old, u) // new topics that match must not stop a running member
	}
	if err != nil {
		return epoch.Result{}, err
	}
	if h.Match != nil {
		m.Details.matchedAt, m.Details.matchedVersion = env.Now, h.Match.version
	}
	full := h.RebalanceMs >= 0 && (h.Names != nil || h.Regex != nil) && h.Owned != nil
	return g.Respond(env.Now, m, &h.Heartbeat, &config.MembershipConfig, full), nil
}

// subscribe applies an update to m, which is nil for a new member, and computes a
// new target assignment if one is due.
func (g *Group) subscribe(env *epoch.Env, m *Member, u epoch.Update[Subscription]) (*Member, error) {
	resubscribed := m != nil && !m.Details.equal(u.Details)
	changedRack := m != nil && m.Rack != u.Rack
	if m == nil || resubscribed {
		u.NewUnits = g.NewPartitions(env.Topics, u.Details.Topics())
	}
	m, err := g.Put(env, m, u)
	if err != nil {
		return nil, err
	}
	if resubscribed {
		g.Invalidate()
	}
	if changedRack {
		g.leaders = leaderWatch{}
	}
	g.RefreshTopics(env.Topics)
	g.followLeaders(env)
	interval := env.Config.Consumer.AssignmentInterval
	if resubscribed || m.Classic {
		interval = 0 // the member would keep topics it left, or have to join twice
	}
	if g.AssignmentDue(env.Now, interval) {
		g.assign(env)
	}
	return m, nil
}

// Description is a group as ConsumerGroupDescribe reports it.
type Description struct {
	State, Assignor        string
	Epoch, AssignmentEpoch int32
	Members                []Member
}

// Describe returns the group's Description, which must not be modified.
func (g *Group) Describe(env *epoch.Env) Description {
	members := g.Members()
	d := Description{State: g.Summary().State, Assignor: selectAssignor(env, members), Epoch: g.Epoch(), AssignmentEpoch: g.AssignmentEpoch()}
	for _, m := range members {
		d.Members = append(d.Members, *m)
	}
	return d
}

// Changes returns what changed since the last call, or nil. With full, it returns
// the whole state.
func (g *Group) Changes(full bool) codec.Message {
	if r := g.TakeRecord(full); r != nil {
		return r
	}
	return nil
}

// Replay applies an encoded result of Changes.
func (g *Group) Replay(now time.Time, data []byte) error {
	var r epoch.Record[Subscription, *Subscription]
	if err := epoch.Decode(data, &r); err != nil {
		return err
	}
	return g.Apply(now, &r)
}
