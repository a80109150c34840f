package group

import (
	"context"
	"errors"
	"strings"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/share"
	"kaasd/internal/group/streams"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// machine is the state machine of one group type. It is used only under the group's
// lock. epoch.Group documents the methods.
type machine interface {
	Type() string
	Summary() epoch.Summary
	InUse() bool
	CheckDelete() error
	Size() int64

	NextDeadline() time.Time
	Expire(now time.Time)
	PauseSession(now time.Time, memberID string) (epoch.Profile, bool)
	ResumeSession(now time.Time, memberID string)
	RemoveAll(now time.Time)

	AdmitCommit(now time.Time, c epoch.Commit) error
	AdmitFetch(memberID string, memberEpoch int32) error
	CheckOffsetDelete() error
	Subscriptions() func(topic string) bool
	OffsetExpiry() (canExpire func(topic string) bool, since time.Time)
}

// epochMachine is a machine that is built on epoch.Group and persists incrementally.
type epochMachine interface {
	machine
	// Changes returns what changed since the last call, or nil. With full, it
	// returns the whole state.
	Changes(full bool) codec.Message
	// Replay applies an encoded result of Changes. It must not retain data.
	Replay(now time.Time, data []byte) error
}

// epochMachines creates an empty machine of each type, for replay.
var epochMachines = map[string]func() epochMachine{
	consumer.Type: func() epochMachine { return consumer.New() },
	share.Type:    func() epochMachine { return share.New() },
	streams.Type:  func() epochMachine { return streams.New() },
}

// env returns the inputs for a request to a locked group. Reading the metadata
// under the lock ensures that a group never sees it go backwards.
func (s *shard) env(now time.Time, g *group) *epoch.Env {
	image := s.opts.Metadata()
	return &epoch.Env{Now: now, Topics: s.opts.topics(image), Config: image.GroupConfig(g.name), LeaderRacks: s.opts.LeaderRacks,
		Reserve: func(bytes int64) bool { return s.reserveMembers(g, "GroupHeartbeat", bytes) }}
}

// converter returns a machine to replace that of g, which has another type. A group
// that was just created is an empty classic group.
type converter[M epochMachine] func(g *group, env *epoch.Env) (M, error)

// updateAs applies f to the named group's machine and waits until the result is
// committed. If the group is missing or has another type, convert provides the
// machine, which is kept only if f succeeds. A nil convert rejects such a group.
// client is zero for a request that must not adopt the group.
func updateAs[M epochMachine](
	ctx context.Context, c *Coordinator, now time.Time, name string, client tenant.Owner, convert converter[M], f func(M, *epoch.Env) error,
) error {
	s := c.shard.Load()
	var ifMissing error
	if convert == nil {
		ifMissing = errNoGroup
	}
	var saved int64
	err := s.updateFor(client, "GroupHeartbeat", now, name, ifMissing, func(g *group) (err error) {
		env := s.env(now, g)
		m, sameType := g.members.(M)
		if _, isShare := any(m).(*share.Group); isShare {
			env.Topics = s.opts.Metadata() // share groups cannot read __consumer_offsets
		}
		switch {
		case sameType:
		case convert == nil:
			return g.errWrongType()
		default:
			if m, err = convert(g, env); err != nil {
				return err
			}
		}
		if err := f(m, env); err != nil {
			return err
		}
		if !sameType {
			g.replaceMachine(now, m)
		}
		err = s.saveMembers(now, g)
		saved = g.saved
		return err
	})
	if errors.Is(err, errNoGroup) {
		return kafka.Errorf(kafka.GroupIDNotFound, "group %q does not exist", name)
	}
	if err != nil {
		return err
	}
	defer AddWaitTime(ctx, time.Now())
	return s.wait(ctx, saved)
}

type waitTimeKey struct{}

// WithWaitTime makes requests to groups other than classic ones add the time that
// they wait for the log or for other brokers to total.
func WithWaitTime(ctx context.Context, total *time.Duration) context.Context {
	return context.WithValue(ctx, waitTimeKey{}, total)
}

// AddWaitTime adds the time since start to the total of WithWaitTime, if ctx has one.
func AddWaitTime(ctx context.Context, start time.Time) {
	if total, ok := ctx.Value(waitTimeKey{}).(*time.Duration); ok {
		*total += time.Since(start)
	}
}

// heartbeatAs is updateAs for a heartbeat, which creates or converts a group only if
// the member joins.
func heartbeatAs[M epochMachine](
	ctx context.Context, c *Coordinator, now time.Time, name string, client tenant.Owner, memberEpoch int32,
	convert converter[M], f func(M, *epoch.Env) error,
) error {
	if memberEpoch == epoch.JoinEpoch {
		return updateAs(ctx, c, now, name, client, convert, f)
	}
	err := updateAs(ctx, c, now, name, client, nil, f)
	mayBeLost := c.lostWrites.Load() || c.shard.Load().deletedIdle.Load()
	if mayBeLost && kafka.CodeOf(err) == kafka.GroupIDNotFound {
		return epoch.ErrUnknownMember // clients rejoin instead of failing
	}
	return err
}

// checkHeartbeat validates the group ID of a heartbeat, and then its other fields.
func checkHeartbeat(name string, h interface{ Check() error }) error {
	if strings.TrimSpace(name) == "" {
		return kafka.Errorf(kafka.InvalidRequest, "the group ID is empty")
	}
	return h.Check()
}

func (g *group) errWrongType() error {
	return kafka.Errorf(kafka.GroupIDNotFound, "group %q is a %s group", g.name, g.members.Type())
}

// replaceMachine changes the type of a locked group. Its offsets stay.
func (g *group) replaceMachine(now time.Time, m machine) {
	if old, ok := g.classic(); ok {
		old.Close(kafka.Errorf(kafka.RebalanceInProgress, "the group changed its protocol; rejoin it"))
	}
	g.markTopicsChanged()
	g.members, g.unsaved = m, true
	for memberID, n := range g.pauses {
		for range n {
			m.PauseSession(now, memberID)
		}
	}
}

// ResetMembers makes the members of all groups rejoin. After a power failure or a restore, they
// may hold assignments that the log has lost, and positions beyond the end of a partition.
// A client that ignores leader epochs gives up such a position only when it rejoins.
func (c *Coordinator) ResetMembers(ctx context.Context, now time.Time) error {
	c.lostWrites.Store(true)
	s := c.shard.Load()
	for _, g := range s.all() {
		s.apply(now, g, func() { g.members.RemoveAll(now) })
	}
	return c.SyncLog(ctx)
}
