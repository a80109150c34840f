//go:build !nocluster

package integration

import (
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
)

func (c *spreadCluster) shareClient(id kafka.BrokerID) *shareClient {
	return &shareClient{rawClient: c.dial(id), topic: c.topic}
}

// startShareCluster returns a cluster with ten records for the share group "g", and a
// member that is connected to their leader.
func startShareCluster(t *testing.T, options ...func(*broker.Config)) (*spreadCluster, *shareClient) {
	c := startSpreadCluster(t, options...)
	b := record.NewBuilder(record.None)
	for range 10 {
		b.Add(time.Now().UnixMilli(), nil, []byte("v"))
	}
	m := c.shareClient(topicBroker)
	m.mustProduce("t", b.Batch())
	m.expect("create the group", c.shareClient(groupBroker).alterOffset("g", "t", 0), "")
	return c, m
}

func TestShareProtocolAcrossBrokers(t *testing.T) {
	t.Parallel()
	c, leader := startShareCluster(t)
	coordinator := c.shareClient(groupBroker)
	coordinator.checkHeartbeats()
	leader.checkSessions()
	leader.checkAcknowledgements()
	coordinator.checkOffsets()
}

func TestDisconnectWakesARelayedShareFetch(t *testing.T) {
	t.Parallel()
	c, m := startShareCluster(t)
	m.expect("fetch", m.shareFetch(0, nil), "0-9x1")
	other := c.shareClient(topicBroker)
	other.send(2, &message.ShareFetchRequest{GroupID: new("g"), MemberID: new("other"),
		MaxWaitMs: 600_000, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500, Topics: other.topics()})
	eventually(t, "both sessions are open", func() bool { return scrape(t, c.Broker(groupBroker)).sum("kaasd_group_share_sessions") == 2 })
	m.Close()
	var resp message.ShareFetchResponse
	other.read(&resp)
	other.expect("after the disconnect", &resp, "0-9x2")
}

func TestShareGroupFollowsLeaderAndCoordinator(t *testing.T) {
	t.Parallel()
	c, m := startShareCluster(t)
	m.expect("fetch", m.shareFetch(0, nil), "0-9x1")
	m.expect("accept", m.acknowledge(ackRange(0, 1, share.Accept)), "")

	c.move(c.topic, txnBroker)
	moved := m.shareFetch(m.epoch, nil).(*message.ShareFetchResponse)
	m.expect("former leader", moved, "NOT_LEADER_OR_FOLLOWER")
	if hint := moved.Responses[0].Partitions[0].CurrentLeader; hint.LeaderID != int32(txnBroker) || len(moved.NodeEndpoints) != 1 {
		t.Errorf("got leader %+v at %v, want broker %d", hint, moved.NodeEndpoints, txnBroker)
	}
	m = c.shareClient(txnBroker)
	m.expect("new leader, with an empty cache", m.shareFetch(0, nil), "2-9x1")
	m.expect("accept", m.acknowledge(ackRange(2, 3, share.Accept)), "")

	c.Kill(groupBroker)
	c.move(group.LogID, topicBroker)
	m.expect("new coordinator", m.acknowledge(ackRange(4, 9, share.Accept)), "SHARE_SESSION_NOT_FOUND")
	m.expect("new session", m.shareFetch(0, nil), "4-9x1")
}

func TestRelayedAcknowledgementWaitsForItsCommit(t *testing.T) {
	t.Parallel()
	c, m := startShareCluster(t)
	m.expect("fetch", m.shareFetch(0, nil), "0-9x1")
	c.Links(groupBroker).Bucket.CutOff()
	m.send(2, &message.ShareAcknowledgeRequest{GroupID: new("g"), MemberID: new("m"), ShareSessionEpoch: m.epoch, Topics: m.topics(ackRange(0, 3, share.Accept))})
	eventually(t, "the coordinator has applied it", func() bool { return scrape(t, c.Broker(groupBroker)).sum("kaasd_group_lag") == 6 })
	c.Kill(groupBroker)
	var resp message.ShareAcknowledgeResponse
	m.read(&resp)
	m.expect("lost acknowledgement", &resp, "SHARE_SESSION_NOT_FOUND")
	c.AwaitBalance()
	m.expect("new session", m.shareFetch(0, nil), "0-9x1")
}
