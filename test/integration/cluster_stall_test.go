//go:build !nocluster

package integration

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/remote/wal"
)

func TestBrokerThatCannotCommitSaysSo(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 1)
	b := c.Broker(1)
	p := dial(t, b.Plain)
	p.newTopic("t")
	produce := func(records []byte) kafka.Code {
		return call[message.ProduceResponse](p, 12, produceRequest("t", -1, records)).Responses[0].PartitionResponses[0].ErrorCode
	}
	idempotent := func(sequence int32) []byte {
		return record.NewBuilder(record.None).Producer(7, 0, sequence).Add(time.Now().UnixMilli(), nil, nil).Batch()
	}
	stalled := func() bool { return scrape(t, b).sum("kaasd_cluster_commits_stalled") == 1 }
	expectEqual(t, "before the outage", produce(batch(100)), kafka.NoError)

	c.Links(1).KV.SetHook(func(call kvtest.Call) (f fault.Fault) {
		if call.Writes(wal.HeadPrefix) {
			f.Outcome = fault.Fail
		}
		return f
	})
	dial(t, b.Plain).send(12, produceRequest("t", -1, batch(100)))
	eventually(t, "commits are stalled", stalled)

	expectEqual(t, "first batch", produce(idempotent(0)), kafka.NotEnoughReplicas)
	expectEqual(t, "following batch", produce(idempotent(1)), kafka.NotEnoughReplicas)
	member := &shareClient{rawClient: p}
	member.expect("OffsetCommit", member.commitOffset("g"), "COORDINATOR_NOT_AVAILABLE")
	member.expect("InitProducerId", newTxnClient(p, txnV1, "tx").init(), "COORDINATOR_NOT_AVAILABLE")
	expectEqual(t, "high watermark", p.fetchOne(12, fetchRequest("t", 0)).HighWatermark, 1)
	if _, page := httpGet(t, b, "/readyz?verbose"); !strings.HasPrefix(page, "ready") || !strings.Contains(page, "cannot commit") {
		t.Errorf("got /readyz %q, want it ready, with a note", page)
	}

	joined := make(chan kafka.Code, 1)
	joining := dial(t, b.Plain)
	go func() {
		req := &message.ConsumerGroupHeartbeatRequest{GroupID: "h", MemberID: "m", RebalanceTimeoutMs: 60_000,
			SubscribedTopicNames: []string{"t"}, TopicPartitions: []message.ConsumerGroupHeartbeatTopic{}}
		joined <- call[message.ConsumerGroupHeartbeatResponse](joining, 1, req).ErrorCode
	}()
	select {
	case code := <-joined:
		t.Fatalf("got %s for a join before its commit, want no response", code)
	case <-time.After(200 * time.Millisecond):
	}

	c.Links(1).KV.SetHook(nil)
	expectEqual(t, "join", <-joined, kafka.NoError)
	eventually(t, "commits resume", func() bool { return !stalled() })
	expectEqual(t, "after the outage", produce(idempotent(0)), kafka.NoError)
	expectEqual(t, "high watermark", p.fetchOne(12, fetchRequest("t", 0)).HighWatermark, 3)
}
