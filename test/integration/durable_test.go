package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

func offsetCommitOf(group, topic string, offset int64) *message.OffsetCommitRequest {
	return &message.OffsetCommitRequest{GroupID: group, GenerationIDOrMemberEpoch: -1,
		Topics: []message.OffsetCommitTopic{{Name: topic, Partitions: []message.OffsetCommitPartition{{CommittedOffset: offset}}}}}
}

// The power fails as soon as a client has a response. Syncs are slow, so one that it has not waited for is lost.
func TestNothingIsAcknowledgedOrShownBeforeItIsDurable(t *testing.T) {
	t.Parallel()
	fs := vfs.NewCrash("/data")
	b := brokertest.Start(t, onCrashFS(fs, storage.FlushAlways, "first boot"))
	c, other := &shareClient{rawClient: dial(t, b.Plain)}, dial(t, b.Plain)
	c.topic = c.newTopic("t")
	c.expect("create the share group", c.alterOffset("g", "t", 0), "")
	c.expect("join", c.shareHeartbeat("g", "m", 0, "t"), "")
	fs.Fail(func(call string) error {
		if strings.HasPrefix(call, "sync") {
			time.Sleep(20 * time.Millisecond)
		}
		return nil
	})
	defer fs.Fail(nil)
	fetchOffset := func(p *rawClient) int64 { return newTxnClient(p, txnV2, "plain").stableOffset("t").CommittedOffset }
	cutPower := func(after string, records, offset, shareStart int64) {
		t.Helper()
		survivor := brokertest.Start(t, onCrashFS(fs.AfterPowerCut(0), storage.FlushAlways, "second boot"))
		defer survivor.Stop()
		p := &shareClient{rawClient: dial(t, survivor.Plain)}
		const format = "%d records, offset %d, %s"
		got := fmt.Sprintf(format, endOffset(p.rawClient, "t"), fetchOffset(p.rawClient), shareSummary(p.describeOffset("g", "t")))
		if want := fmt.Sprintf(format, records, offset, fmt.Sprintf("start=%d lag=%d", shareStart, records-shareStart)); got != want {
			t.Errorf("after %s: got %s; want %s", after, got, want)
		}
	}

	c.produceOne(9, produceRequest("t", 1, batch(10)))
	cutPower("acks=1", 1, -1, 0)

	other.send(9, produceRequest("t", 0, batch(10)))
	other.expectNoResponse()
	eventually(t, "the record is shown", func() bool { return len(c.fetchOne(12, fetchRequest("t", 1)).Records.Bytes) > 0 })
	cutPower("a fetch", 2, -1, 0)

	for offset := range int64(3) {
		c.send(9, offsetCommitOf("plain", "t", offset-1))
	}
	for range 3 {
		c.read(new(message.OffsetCommitResponse))
	}
	cutPower("commits in flight", 2, 1, 0)

	other.send(9, offsetCommitOf("plain", "t", 2))
	eventually(t, "the offset is shown", func() bool { return fetchOffset(c.rawClient) == 2 })
	cutPower("OffsetFetch", 2, 2, 0)

	c.expect("acquire", c.shareFetch(0, nil), "0-1x1")
	c.expect("acknowledge", c.acknowledge(ackRange(0, 0, share.Accept)), "")
	cutPower("ShareAcknowledge", 2, 2, 1)

	c.expect("acknowledge in a fetch", c.shareFetch(c.epoch, func(r *message.ShareFetchRequest) {
		r.MaxWaitMs, r.Topics = 0, c.topics(ackRange(1, 1, share.Accept))
	}), "")
	cutPower("ShareFetch", 2, 2, 2)
}
