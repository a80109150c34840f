package classic

import (
	"time"

	"kaasd/internal/kafka"
)

// AdmitCommit checks that a client may commit offsets, and resets its session
// if it is a member. A non-member uses a negative generation and may commit only
// while the group is empty.
func (g *Group) AdmitCommit(now time.Time, memberID, instanceID string, generation int32) error {
	switch {
	case generation < 0 && g.state == Empty:
		return nil
	case generation < 0 && memberID == "" && instanceID == "":
		return kafka.Errorf(kafka.UnknownMemberID, "only members can commit offsets to an active group")
	}
	m, err := g.findCurrent(memberID, instanceID, generation)
	if err != nil {
		return err
	}
	g.resetSession(m, now)
	if g.state == CompletingRebalance {
		return errRebalance
	}
	return nil
}

// AdmitTxnCommit checks that a producer may commit offsets in a transaction.
// Producers that predate KIP-447 name no member and are always admitted.
func (g *Group) AdmitTxnCommit(memberID, instanceID string, generation int32) error {
	if generation < 0 && (g.state == Empty || memberID == "" && instanceID == "") {
		return nil
	}
	_, err := g.findCurrent(memberID, instanceID, generation)
	return err
}

// CheckOffsetDelete returns an error if no offsets may be deleted, because the
// members are not consumers and their subscriptions are unknown.
func (g *Group) CheckOffsetDelete() error {
	if len(g.ordered) > 0 && g.protocolType != consumerProtocolType {
		return errNotEmpty
	}
	return nil
}

// OffsetExpiry returns which topics' offsets can expire (KIP-211). The retention
// period of such an offset starts at its commit or at since, whichever is later.
func (g *Group) OffsetExpiry() (canExpire func(topic string) bool, since time.Time) {
	switch {
	case g.state == Empty:
		if g.protocolType != "" {
			since = g.since // when the last member left
		}
		return allTopics, since
	case g.state == Stable && g.protocolType == consumerProtocolType:
		subscribed := g.Subscriptions()
		return func(topic string) bool { return !subscribed(topic) }, since
	}
	return noTopics, since
}
