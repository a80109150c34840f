package member

import (
	"context"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage"
)

// moveWindow is how long requests wait for a move. One that takes longer may not end soon.
const moveWindow = 2 * time.Second

// Moving reports whether a log has stopped accepting appends or lost its leader within
// the last two seconds, and still awaits its next leader. A first load counts as a move, and so
// does the suspicion that the leader has crashed. arriving means that this broker is loading the log.
func (m *Member) Moving(log cluster.LogID) (moving, arriving bool) {
	state := m.State()
	if time.Since(m.moveStart(state, log)) >= moveWindow {
		return false, false
	}
	holder := state.Holder(state.Owners[log])
	return true, holder != nil && holder.ID == m.opts.Self && !state.Owners[log].Loaded
}

// AwaitMoves waits until each log in turn is not Moving, or until ctx ends.
func (m *Member) AwaitMoves(ctx context.Context, logs []cluster.LogID) {
	for len(logs) > 0 {
		changed := m.nextChange()
		left := moveWindow - time.Since(m.moveStart(m.State(), logs[0]))
		if left <= 0 {
			logs = logs[1:]
			continue
		}
		select {
		case <-changed:
		case <-time.After(left):
		case <-ctx.Done():
			return
		}
	}
}

// moveStart returns when a log's move began, or zero if it is not between two leaders.
//
// A target is no sign of a move: the controller sets all of them at once, and a log with a large
// tail then accepts appends for as long as it queues for its release.
func (m *Member) moveStart(state *registry.State, log cluster.LogID) time.Time {
	var start time.Time
	switch leader := state.Leader(log); {
	case state.Owners[log] == nil:
		if _, exists := m.opts.Catalog.Lookup(log); exists {
			start = *m.catalogChanged.Load()
		}
	case leader == cluster.NoBroker:
		start = state.Leaderless[log]
	case leader == m.opts.Self:
		start = m.session.Load().stoppedAt(log)
	default:
		start = m.suspectedAt(state.Owners[log].Incarnation)
	}
	if start.IsZero() || allLeaving(state) {
		return time.Time{}
	}
	return start
}

// allLeaving reports whether the cluster is shutting down, so that logs have no successor.
func allLeaving(state *registry.State) bool {
	for _, b := range state.Brokers {
		if !b.Leaving {
			return false
		}
	}
	return len(state.Brokers) > 0
}

// noteStopping implements Session.Stopping. A release that fails and is repeated remains one move.
func (s *session) noteStopping(p storage.Partition) {
	s.stopped.LoadOrStore(cluster.LogID{Topic: p.ID, Partition: p.Partition}, time.Now())
}

// stoppedAt returns when an owned log first rejected appends for its release, or zero. s may be nil.
func (s *session) stoppedAt(log cluster.LogID) time.Time {
	if s == nil {
		return time.Time{}
	}
	stored, _ := s.stopped.Load(log)
	at, _ := stored.(time.Time)
	return at
}

// CoordinatorLog returns the log that holds a key.
func (m *Member) CoordinatorLog(t cluster.CoordinatorType, key string) cluster.LogID {
	topic := m.opts.GroupLog
	if t == cluster.TransactionCoordinator {
		topic = m.opts.TransactionLog
	}
	if t == cluster.ShareCoordinator {
		key = shareGroup(key)
	}
	return cluster.LogID{Topic: topic, Partition: cluster.ShardOf(key, m.opts.Identity.Shards)}
}
