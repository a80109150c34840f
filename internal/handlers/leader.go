package handlers

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// leads reports whether this broker is the leader of an existing partition.
func (h *Handlers) leads(t *metadata.Topic, index int32) bool {
	return h.Cluster.Assignment(t.ID, index).Leader == h.Cluster.Self()
}

// isMisdirected reports whether err says that this broker does not hold a partition's log.
func isMisdirected(err error) bool { return kafka.CodeOf(err) == kafka.NotLeaderOrFollower }

var errNoLeader = kafka.Errorf(kafka.LeaderNotAvailable, "the partition has no leader")

// leaderHint returns the current leader if err means that the client's is outdated and
// this broker knows better (KIP-951). Otherwise it returns nil.
func (s *session) leaderHint(topic kafka.TopicID, index int32, err error) *message.LeaderIDAndEpoch {
	code := kafka.CodeOf(err)
	if code != kafka.FencedLeaderEpoch && code != kafka.NotLeaderOrFollower || !s.h.Cluster.Serving() {
		return nil
	}
	a := s.h.Cluster.Assignment(topic, index)
	if _, ok := s.reachable(a.Leader); !ok || code == kafka.NotLeaderOrFollower && a.Leader == s.h.Cluster.Self() {
		return nil
	}
	return &message.LeaderIDAndEpoch{LeaderID: int32(a.Leader), LeaderEpoch: a.LeaderEpoch}
}

// withEndpoint adds the address of a hinted leader to nodes. hint may be nil.
func (s *session) withEndpoint(nodes []message.NodeEndpoint, hint *message.LeaderIDAndEpoch) []message.NodeEndpoint {
	if hint == nil || slices.ContainsFunc(nodes, func(n message.NodeEndpoint) bool { return n.NodeID == hint.LeaderID }) {
		return nodes
	}
	leader := kafka.BrokerID(hint.LeaderID)
	if e, ok := s.reachable(leader); ok {
		nodes = append(nodes, message.NodeEndpoint{NodeID: hint.LeaderID, Host: e.Host, Port: e.Port, Rack: s.h.rack(leader)})
	}
	return nodes
}

// placement maps partitions to the brokers that are to lead them.
type placement map[cluster.LogID]kafka.BrokerID

// add selects the first of a checked list of replicas. A partition has no followers, so
// the others have no effect.
func (p placement) add(t *metadata.Topic, index int32, replicas []int32) {
	p[cluster.LogID{Topic: t.ID, Partition: index}] = kafka.BrokerID(replicas[0])
}

// leaderTimeout bounds the waits for a placement and for new leaders.
const leaderTimeout = 10 * time.Second

// place starts to move partitions.
func (c *call) place(p placement) error {
	if len(p) == 0 {
		return nil
	}
	defer c.addCommitWait(time.Now())
	ctx, cancel := context.WithTimeout(c.ctx, leaderTimeout)
	defer cancel()
	err := c.h.Cluster.Reassign(ctx, p)
	if kafka.CodeOf(err) == kafka.UnknownServerError {
		return kafka.Hide(kafka.RequestTimedOut, err)
	}
	return err
}

// awaitLeaders waits until the topics without an error can be used. They exist in any
// case, so it gives up silently, early enough for the response to arrive in time.
func (c *call) awaitLeaders(topics []*metadata.Topic, errs []error, timeoutMs int32) {
	defer c.addCommitWait(time.Now())
	ctx, cancel := context.WithDeadline(c.ctx, c.now.Add(min(time.Duration(timeoutMs)*time.Millisecond/2, leaderTimeout)))
	defer cancel()
	for i, t := range topics {
		if errs[i] == nil && c.h.Cluster.AwaitLeaders(ctx, t.ID, t.Partitions) != nil {
			return
		}
	}
}
