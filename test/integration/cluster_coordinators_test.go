//go:build !nocluster

package integration

import (
	"slices"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/txn"
)

// The brokers on which a spreadCluster starts out with its logs.
const (
	txnBroker kafka.BrokerID = iota + 1
	groupBroker
	topicBroker
)

// spreadCluster has one transaction shard, one group shard and the topic "t", each on a
// broker of its own.
type spreadCluster struct {
	*brokertest.Cluster
	t     *testing.T
	topic kafka.TopicID
}

func startSpreadCluster(t *testing.T, options ...func(*broker.Config)) *spreadCluster {
	options = append(options, func(cfg *broker.Config) { cfg.Cluster.Shards = 1 })
	c := &spreadCluster{t: t, Cluster: brokertest.StartCluster(t, 3, options...)}
	c.topic = c.dial(topicBroker).newTopic("t")
	c.move(txn.LogID, txnBroker)
	c.move(group.LogID, groupBroker)
	c.move(c.topic, topicBroker)
	return c
}

func (c *spreadCluster) dial(id kafka.BrokerID) *rawClient { return dial(c.t, c.Broker(id).Plain) }

// move pins partition 0 of a topic or coordinator log to a broker.
func (c *spreadCluster) move(log kafka.TopicID, to kafka.BrokerID) {
	c.t.Helper()
	noErrors(c.t, c.Broker(to).Member().Reassign(c.t.Context(), map[cluster.LogID]kafka.BrokerID{{Topic: log}: to}))
	eventually(c.t, "all brokers know the new owner", func() bool {
		return !slices.ContainsFunc(c.Brokers(), func(b *brokertest.Broker) bool { return b.Member().Assignment(log, 0).Leader != to })
	})
}

// owner connects to the broker that has partition 0 of a topic or coordinator log.
func (c *spreadCluster) owner(log kafka.TopicID) *rawClient {
	c.AwaitBalance()
	return c.dial(c.Brokers()[0].Member().Assignment(log, 0).Leader)
}

func TestOtherBrokersAreNotTheCoordinator(t *testing.T) {
	t.Parallel()
	p := startSpreadCluster(t).dial(topicBroker)
	tx, member, groups := newTxnClient(p, txnV1, "tx"), &shareClient{rawClient: p}, []string{"g"}
	for api, resp := range map[string]any{
		"InitProducerId":            tx.init(),
		"AddPartitionsToTxn":        tx.addPartitions("t"),
		"AddOffsetsToTxn":           tx.addGroup(),
		"TxnOffsetCommit":           tx.commitOffset("t", 0, -1),
		"EndTxn":                    tx.end(true),
		"DescribeTransactions":      tx.state(),
		"OffsetCommit":              member.commitOffset("g"),
		"ShareGroupHeartbeat":       member.shareHeartbeat("g", "m", 0, "t"),
		"AlterShareGroupOffsets":    member.alterOffset("g", "t", 0),
		"DeleteShareGroupOffsets":   member.deleteOffsets("g"),
		"DescribeShareGroupOffsets": member.describeOffset("g", "t"),

		"JoinGroup": call[message.JoinGroupResponse](p, 5, &message.JoinGroupRequest{GroupID: "g", SessionTimeoutMs: 30_000,
			ProtocolType: "consumer", Protocols: []message.JoinGroupProtocol{{Name: "range"}}}),
		"SyncGroup":              call[message.SyncGroupResponse](p, 3, &message.SyncGroupRequest{GroupID: "g"}),
		"Heartbeat":              call[message.HeartbeatResponse](p, 3, &message.HeartbeatRequest{GroupID: "g"}),
		"LeaveGroup":             call[message.LeaveGroupResponse](p, 2, &message.LeaveGroupRequest{GroupID: "g", MemberID: "m"}),
		"OffsetFetch":            call[message.OffsetFetchResponse](p, 7, &message.OffsetFetchRequest{GroupID: "g"}),
		"OffsetDelete":           call[message.OffsetDeleteResponse](p, 0, &message.OffsetDeleteRequest{GroupID: "g"}),
		"DescribeGroups":         call[message.DescribeGroupsResponse](p, 5, &message.DescribeGroupsRequest{Groups: groups}),
		"DeleteGroups":           call[message.DeleteGroupsResponse](p, 2, &message.DeleteGroupsRequest{GroupsNames: groups}),
		"ConsumerGroupDescribe":  call[message.ConsumerGroupDescribeResponse](p, 0, &message.ConsumerGroupDescribeRequest{GroupIDs: groups}),
		"ShareGroupDescribe":     call[message.ShareGroupDescribeResponse](p, 1, &message.ShareGroupDescribeRequest{GroupIDs: groups}),
		"StreamsGroupDescribe":   call[message.StreamsGroupDescribeResponse](p, 0, &message.StreamsGroupDescribeRequest{GroupIDs: groups}),
		"ConsumerGroupHeartbeat": call[message.ConsumerGroupHeartbeatResponse](p, 1, &message.ConsumerGroupHeartbeatRequest{GroupID: "g", MemberID: "m", MemberEpoch: 1}),
		"StreamsGroupHeartbeat":  call[message.StreamsGroupHeartbeatResponse](p, 0, &message.StreamsGroupHeartbeatRequest{GroupID: "g", MemberID: "m", MemberEpoch: 1}),
	} {
		member.expect(api, resp, "NOT_COORDINATOR")
	}
}

func TestOnlyTheCoordinatorListsAGroupAndItsLag(t *testing.T) {
	t.Parallel()
	c := startSpreadCluster(t)
	appendMany(t, c.dial(topicBroker), "t", 3, 100)
	member := &shareClient{rawClient: c.dial(groupBroker)}
	member.expect("commit", member.commitOffset("g"), "")
	c.move(group.LogID, txnBroker)
	for id, want := range map[kafka.BrokerID]int{txnBroker: 1, groupBroker: 0} {
		listed := call[message.ListGroupsResponse](c.dial(id), 5, &message.ListGroupsRequest{})
		lag := scrape(t, c.Broker(id)).sum("kaasd_group_lag")
		if listed.ErrorCode != kafka.NoError || len(listed.Groups) != want || int(lag) != 3*want {
			t.Errorf("broker %d: got %+v and lag %v, want %d groups with lag 3", id, listed, lag, want)
		}
	}
}

// spreadProducer sends each request to the broker that should get it.
type spreadProducer struct {
	*txnClient
	cluster *spreadCluster
}

func (c *spreadCluster) startProducer(v txnVersions) spreadProducer {
	return spreadProducer{startTxnClient(c.owner(txn.LogID), v), c}
}

func (p spreadProducer) at(log kafka.TopicID) *txnClient {
	p.rawClient = p.cluster.owner(log)
	return p.txnClient
}

func (p spreadProducer) writeBoth(value string, offset int64) {
	p.t.Helper()
	if p.txnVersions != txnV2 {
		p.must(p.at(txn.LogID).addPartitions("t"))
		p.must(p.addGroup())
	}
	p.must(p.at(p.cluster.topic).produceValue("t", value))
	p.must(p.at(group.LogID).commitOffset("t", offset, -1))
}

func (p spreadProducer) wantBoth(values string, offset int64) {
	t := p.cluster.t
	t.Helper()
	if got := p.at(p.cluster.topic).fetchOne(12, fetchRequest("t", 0)); got.LastStableOffset != got.HighWatermark {
		t.Errorf("a transaction is still open at offset %d", got.LastStableOffset)
	}
	// A new leader returns no records until it has downloaded them.
	eventually(t, "the committed values are "+values, func() bool { return p.readCommitted(t, "t") == values })
	if got := p.at(group.LogID).stableOffset("t"); got.ErrorCode != kafka.NoError || got.CommittedOffset != offset {
		t.Errorf("got offset %d with %s, want %d", got.CommittedOffset, got.ErrorCode, offset)
	}
}

func TestTransactionAcrossBrokers(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		c := startSpreadCluster(t)
		p := c.startProducer(v)
		p.writeBoth("x", 9)
		p.must(p.at(txn.LogID).end(false))
		p.wantBoth("", -1)
		for i, victim := range []kafka.BrokerID{txnBroker, groupBroker, topicBroker} {
			p.writeBoth("a", int64(i))
			c.Kill(victim)
			p.must(p.at(txn.LogID).end(true))
			p.wantBoth(strings.Repeat("a", i+1), int64(i))
			c.Start(victim)
		}

		p.writeBoth("x", 9)
		c.startProducer(v)
		p.want(p.at(c.topic).produceValue("t", "x"), kafka.InvalidProducerEpoch)
		p.want(p.at(group.LogID).commitOffset("t", 9, -1), kafka.InvalidProducerEpoch)
		p.wantBoth("aaa", 2)
	})
}

func TestNewCoordinatorWritesTheMissingMarker(t *testing.T) {
	t.Parallel()
	c := startSpreadCluster(t)
	p := c.startProducer(txnV2)
	p.writeBoth("a", 1)
	c.Links(groupBroker).Bucket.CutOff()
	p.at(txn.LogID).send(p.endVersion, p.endRequest(true))
	reader := c.dial(topicBroker)
	eventually(t, "the partition has its marker", func() bool { return reader.readCommitted(t, "t") == "a" })
	c.Kill(txnBroker)
	c.Kill(groupBroker)
	eventually(t, "the transaction is complete", func() bool { return p.at(txn.LogID).state().State == "CompleteCommit" })
	p.wantBoth("a", 1)
}

func TestTransactionOutlivesATopicOnAnotherBroker(t *testing.T) {
	t.Parallel()
	c := startSpreadCluster(t)
	p := c.startProducer(txnV2)
	p.writeBoth("a", 1)
	deleted := call[message.DeleteTopicsResponse](c.dial(groupBroker), 5, &message.DeleteTopicsRequest{TopicNames: []string{"t"}, TimeoutMs: 30_000})
	p.must(deleted.Responses[0].ErrorCode)
	p.must(p.at(txn.LogID).end(true))
	if got := p.state().State; got != "CompleteCommit" {
		t.Errorf("got state %s, want CompleteCommit", got)
	}
}

// A marker with a future epoch would lock the coordinator out of the partition.
func TestOperatorAbortsOnALeaderWithoutTheCoordinator(t *testing.T) {
	t.Parallel()
	c := startSpreadCluster(t)
	p := c.startProducer(txnV2)
	p.must(p.at(c.topic).produceValue("t", "x"))
	abort := func(coordinatorEpoch int32) kafka.Code {
		return call[message.WriteTxnMarkersResponse](p.rawClient, 1, &message.WriteTxnMarkersRequest{Markers: []message.WritableTxnMarker{{
			ProducerID: p.producer.ID, ProducerEpoch: p.producer.Epoch, CoordinatorEpoch: coordinatorEpoch,
			Topics: []message.WritableTxnMarkerTopic{{Name: "t", PartitionIndexes: []int32{0}}},
		}}}).Markers[0].Topics[0].Partitions[0].ErrorCode
	}
	epoch := c.Broker(topicBroker).Member().Assignment(txn.LogID, 0).LeaderEpoch
	p.want(abort(epoch+1), kafka.TransactionCoordinatorFenced)
	p.must(abort(epoch))
	p.wantBoth("", -1)
}

func TestLeaderReportsThrottlesToCoordinators(t *testing.T) {
	t.Parallel()
	c, m := startShareCluster(t)
	p := c.startProducer(txnV2)
	m.alter("ANONYMOUS", set("producer_byte_rate", 10_000), set("consumer_byte_rate", 10_000))
	m.expect("fetch", m.shareFetch(0, nil), "0-9x1")
	p.must(p.at(c.topic).produceValue("t", strings.Repeat("x", 500_000)))
	m.expect("fetch above the quota", m.shareFetch(m.epoch, nil), "10-10x1")
	metrics := scrape(t, c.Broker(topicBroker))
	for _, method := range []string{"txn/throttle", "share/mute"} {
		const calls = "kaasd_cluster_peer_requests_total"
		if all, rejected := metrics.sum(calls, "method", method), metrics.sum(calls, "method", method, "result", "error"); all == 0 || rejected > 0 {
			t.Errorf("%s: got %v calls, of which %v were rejected", method, all, rejected)
		}
	}
}
