package integration

import (
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// withoutReboot runs a broker that syncs only when a request needs it.
func withoutReboot(fs *vfs.Crash) func(*broker.Config) {
	return func(c *broker.Config) {
		onCrashFS(fs, storage.FlushInterval, "boot")(c)
		c.Storage.FlushInterval = time.Hour
		c.Storage.CheckpointInterval = time.Hour
	}
}

func (p *rawClient) commitTo(group, topic string, offset int64) {
	p.t.Helper()
	resp := call[message.OffsetCommitResponse](p, 8, &message.OffsetCommitRequest{GroupID: group, GenerationIDOrMemberEpoch: -1,
		Topics: []message.OffsetCommitTopic{{Name: topic, Partitions: []message.OffsetCommitPartition{{CommittedOffset: offset}}}}})
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != kafka.NoError {
		p.t.Fatalf("commit of %s: %s", group, code)
	}
}

func (p *rawClient) committedOffsetOf(group, topic string) int64 {
	return newTxnClient(p, txnV1, group).stableOffset(topic).CommittedOffset
}

// setShareOffset also syncs the group log.
func (c *shareClient) setShareOffset(group, topic string, start int64) {
	c.t.Helper()
	partitions := []message.AlterShareGroupOffsetsPartition{{StartOffset: start}}
	c.expect("set the start offset", call[message.AlterShareGroupOffsetsResponse](c.rawClient, 0, &message.AlterShareGroupOffsetsRequest{
		GroupID: group, Topics: []message.AlterShareGroupOffsetsTopic{{TopicName: topic, Partitions: partitions}}}), "")
}

// transfer is a broker with an open transaction whose debit is on disk, and whose credit is not.
// Topic t has 4 records on disk and 4 more in the page cache, all of one idempotent producer.
type transfer struct {
	*txnClient
	shares     *shareClient
	fs         *vfs.Crash
	idempotent int64
	logs       *observer.ObservedLogs
}

func startTransfer(t *testing.T, v txnVersions) *transfer {
	x := &transfer{fs: vfs.NewCrash("/data")}
	b := brokertest.Start(t, withoutReboot(x.fs))
	x.txnClient = startTxnClient(dial(t, b.Plain), v, "credits")
	x.shares = &shareClient{topic: x.newTopic("t")}
	x.newTopic("debits", topicConfig("flush.messages", "1"))
	x.idempotent = x.newProducer()
	x.mustProduce("t", idempotentBatch(x.idempotent, 0, 0))
	x.mustProduce("t", idempotentBatch(x.idempotent, 0, 2))
	x.must(x.addPartitions("debits", "credits"))
	b.Stop()

	x.restart(t, x.fs)
	x.write("debit", "debits")
	x.write("credit", "credits")
	x.mustProduce("t", idempotentBatch(x.idempotent, 0, 4))
	x.mustProduce("t", idempotentBatch(x.idempotent, 0, 6))
	return x
}

func (x *transfer) restart(t *testing.T, fs *vfs.Crash) *brokertest.Broker {
	core, logs := observer.New(zap.WarnLevel)
	b := brokertest.StartLogged(t, zap.New(core), withoutReboot(fs))
	x.fs = fs
	x.logs = logs
	x.rawClient = dial(t, b.Plain)
	x.shares.rawClient = x.rawClient
	return b
}

func (x *transfer) expectRepaired(t *testing.T) {
	t.Helper()
	x.want(x.end(true), kafka.ProducerFenced)
	x.wantCommitted(t, "debits", "")
	for range 2 { // the second is a retry
		x.mustProduce("t", idempotentBatch(x.idempotent, 0, 8))
	}
	expectEqual(t, "end offset", endOffset(x.rawClient, "t"), 6)
	expectEqual(t, "warnings about the producer", x.logs.FilterMessageSnippet("idempotent producer continues").Len(), 1)
}

func TestVolumeSnapshotIsRecoveredWithoutAReboot(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		t.Run("committed offset", func(t *testing.T) {
			x := startTransfer(t, v)
			x.commitTo("reader", "t", 8)
			x.shares.setShareOffset("g", "t", 0)
			x.restart(t, x.fs.AfterPowerCut(0))
			expectEqual(t, "committed offset", x.committedOffsetOf("reader", "t"), 4)
			lowered := x.logs.FilterField(zap.String("group", "reader")).FilterField(zap.Int64("offset", 8))
			expectEqual(t, "warnings about the group", lowered.FilterField(zap.Int64("end_offset", 4)).Len(), 1)
			x.expectRepaired(t)
		})
		t.Run("offset of a committed transaction", func(t *testing.T) {
			x := startTransfer(t, v)
			reader := newTxnClient(x.rawClient, v, "reader")
			reader.must(reader.init())
			reader.writeOffset("t", 8)
			reader.must(reader.end(true))
			x.restart(t, x.fs.AfterPowerCut(0))
			expectEqual(t, "committed offset", x.committedOffsetOf("reader", "t"), 4)
			x.expectRepaired(t)
		})
		t.Run("share offset", func(t *testing.T) {
			x := startTransfer(t, v)
			x.shares.setShareOffset("g", "t", 0)
			x.shares.expect("join", x.shares.shareHeartbeat("g", "m", 0, "t"), "")
			x.shares.shareFetch(0, nil)
			x.shares.expect("acknowledge", x.shares.acknowledge(ackRange(0, 7, share.Accept)), "")
			x.shares.setShareOffset("other", "t", 0)
			x.restart(t, x.fs.AfterPowerCut(0))
			x.shares.expect("share offset", x.shares.describeOffset("g", "t"), "start=4 lag=0")
			expectEqual(t, "warnings about the group", x.logs.FilterField(zap.String("group", "g")).Len(), 1)
			x.expectRepaired(t)
		})
		t.Run("unregistered transaction", func(t *testing.T) {
			x := startTransfer(t, v)
			x.newTopic("other", topicConfig("flush.messages", "1"))
			other := newTxnClient(x.rawClient, v, "other")
			other.must(other.init())
			other.write("x", "other")
			x.restart(t, x.fs.AfterPowerCut(0))
			x.expectRepaired(t)
		})
		t.Run("marked", func(t *testing.T) {
			x := startTransfer(t, v)
			snapshot := x.fs.AfterPowerCut(0)
			noErrors(t, segment.MarkRestored(snapshot, "/data", func(string) error { return nil }))
			x.restart(t, snapshot)
			x.expectRepaired(t)
		})
	})
}

func TestOffsetsAheadOfTheLogAreNoPowerFailure(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		x := startTransfer(t, v)
		b := x.restart(t, x.fs.AfterKill())
		x.commitTo("reader", "t", 8)
		x.commitTo("ahead", "t", 100)
		x.shares.setShareOffset("g", "t", 100)
		b.Stop()

		x.restart(t, x.fs)
		expectEqual(t, "offset after a clean restart", x.committedOffsetOf("ahead", "t"), 100)
		x.shares.expect("share offset after a clean restart", x.shares.describeOffset("g", "t"), "start=100 lag=0")

		x.restart(t, x.fs.AfterKill())
		expectEqual(t, "offset after a kill", x.committedOffsetOf("ahead", "t"), 100)
		x.shares.expect("share offset after a kill", x.shares.describeOffset("g", "t"), "start=100 lag=0")
		x.must(x.end(true))
		x.wantCommitted(t, "debits", "debit")
		x.wantCommitted(t, "credits", "credit")
		result, _ := x.produce("t", idempotentBatch(x.idempotent, 0, 10))
		x.want(result.ErrorCode, kafka.OutOfOrderSequenceNumber)
	})
}
