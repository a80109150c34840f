package epoch

import (
	"iter"
	"time"

	"kaasd/internal/kafka"
)

// Commit describes an OffsetCommit or TxnOffsetCommit request.
type Commit struct {
	MemberID, InstanceID string
	Epoch                int32 // negative for a client that is not a member
	Transactional        bool
	Legacy               bool                    // the request version predates member epochs
	Partitions           iter.Seq2[string, Unit] // with their topic names
}

// AdmitCommit checks that a client may commit offsets. A non-member may commit while
// the group is empty, or in a transaction that predates KIP-447. An old member epoch
// is valid for partitions that the member has held ever since (KIP-1251).
func (g *Group[D, P]) AdmitCommit(_ time.Time, c Commit) error {
	if c.Epoch < 0 && (!g.InUse() || c.Transactional && c.MemberID == "" && c.InstanceID == "") {
		return nil
	}
	switch m := g.members[c.MemberID]; {
	case m == nil:
		return ErrUnknownMember
	case c.Legacy && !c.Transactional && !m.Classic:
		return kafka.Errorf(kafka.UnsupportedVersion, "members of a %s group must use OffsetCommit v9 or later", g.groupType)
	case c.Epoch == m.Epoch, c.Epoch < m.Epoch && m.heldSince(c.Epoch, c.Partitions):
		return nil
	default:
		return m.errStale(c.Epoch, c.Legacy)
	}
}

func (m *Member[D]) heldSince(epoch int32, units iter.Seq2[string, Unit]) bool {
	for _, u := range units {
		if acquired, held := m.acquisitionEpoch(u); !held || acquired > epoch {
			return false
		}
	}
	return true
}

func (m *Member[D]) errStale(epoch int32, legacy bool) error {
	code := kafka.StaleMemberEpoch
	if legacy || m.Classic {
		code = kafka.IllegalGeneration
	}
	return kafka.Errorf(code, "member epoch %d is not the current epoch %d", epoch, m.Epoch)
}

// AdmitFetch checks the member that an OffsetFetch request names, if any.
func (g *Group[D, P]) AdmitFetch(memberID string, epoch int32) error {
	switch m := g.members[memberID]; {
	case memberID == "" && epoch < 0:
	case m == nil:
		return ErrUnknownMember
	case epoch != m.Epoch:
		return m.errStale(epoch, false)
	}
	return nil
}

// CheckOffsetDelete returns nil, because the subscriptions are always known.
func (*Group[D, P]) CheckOffsetDelete() error { return nil }

// Subscriptions returns a function that reports whether a topic has a subscriber.
func (g *Group[D, P]) Subscriptions() func(topic string) bool {
	return func(topic string) bool { return g.subscribers[topic] > 0 }
}

// OffsetExpiry returns which topics' offsets can expire. The retention period of such
// an offset starts at its commit or at since, whichever is later.
func (g *Group[D, P]) OffsetExpiry() (canExpire func(topic string) bool, since time.Time) {
	return func(topic string) bool { return g.subscribers[topic] == 0 }, time.UnixMilli(g.emptySince)
}
