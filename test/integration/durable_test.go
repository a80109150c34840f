package integration

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec"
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

// hangingFS calls before with the kind of each call that can wait for the disk.
type hangingFS struct {
	vfs.FS
	before func(call string)
}

func (h hangingFS) Open(name string) (vfs.File, error) {
	if strings.Contains(name, "/.backup.") { // a scrape reads these
		h.before("open")
	}
	return h.FS.Open(name)
}

func (h hangingFS) OpenWrite(name string) (vfs.File, error) {
	h.before("open")
	f, err := h.FS.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	return hangingFile{f, h.before}, nil
}

func (h hangingFS) SyncDir(name string) error {
	h.before("sync")
	return h.FS.SyncDir(name)
}

type hangingFile struct {
	vfs.File
	before func(call string)
}

func (f hangingFile) WriteAt(p []byte, pos int64) (int, error) {
	f.before("write")
	return f.File.WriteAt(p, pos)
}

func (f hangingFile) Sync() error {
	f.before("sync")
	return f.File.Sync()
}

func TestMonitoringAnswersWhileTheDiskHangs(t *testing.T) {
	t.Parallel()
	for _, hanging := range []string{"sync", ""} { // the prefix of the calls that hang
		var hangs, hung atomic.Bool
		resumed := make(chan struct{})
		resume := sync.OnceFunc(func() { close(resumed) })
		defer resume()
		disk := hangingFS{vfs.Memory(), func(call string) {
			if hangs.Load() && strings.HasPrefix(call, hanging) {
				hung.Store(true)
				<-resumed
			}
		}}
		b := brokertest.Start(t, func(c *broker.Config) { c.DataDir, c.Storage.FS = "/data", disk })
		c := startTxnClient(dial(t, b.Plain), txnV2, "t", "unused", "trimmed", "deleted")
		c.write("A", "t")
		c.mustProduce("trimmed", batch(10))
		c.mustProduce("deleted", batch(10))
		call[message.OffsetCommitResponse](c.rawClient, 9, offsetCommitOf("g", "t", 0))
		hangs.Store(true)
		send := func(version int16, m codec.Message) {
			dial(t, b.Plain).send(version, m)
			time.Sleep(50 * time.Millisecond) // so that it usually has its locks before the next
		}
		send(9, produceRequest("trimmed", 1, batch(10)))
		eventually(t, "a call hangs", hung.Load)
		send(9, produceRequest("unused", 1, batch(10)))
		send(9, offsetCommitOf("g", "t", 1))
		send(9, offsetCommitOf("new", "t", 1))
		send(5, c.endRequest(true))
		send(2, &message.DeleteRecordsRequest{Topics: []message.DeleteRecordsTopic{{Name: "trimmed", Partitions: []message.DeleteRecordsPartition{{Offset: 1}}}}})
		send(4, &message.DeleteTopicsRequest{TopicNames: []string{"deleted"}})
		send(4, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{{Name: "new", NumPartitions: 1, ReplicationFactor: 1}}})
		send(0, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{{
			Entity: []message.AlterClientQuotasEntity{{EntityType: "user", EntityName: new("alice")}},
			Ops:    []message.AlterClientQuotasOp{{Key: "producer_byte_rate", Value: 1000}},
		}}})
		for _, path := range []string{
			"/metrics", "/livez", "/readyz", "/v1/status", "/v1/topics", "/v1/groups", "/v1/tenants", "/v1/quotas", "/v1/quotas/resolve?user=alice",
			"/v1/usage", "/v1/usage/peaks", "/v1/policy", "/v1/bottlenecks", "/v1/history", "/v1/connections", "/v1/users", "/ui/",
		} {
			if status, body := httpGet(t, b, path); status != http.StatusOK {
				t.Errorf("%s: got status %d: %s", path, status, body)
			}
		}
		eventually(t, "the age shows it", func() bool { return scrape(t, b).sum("kaasd_storage_oldest_unsynced_seconds") > 0.3 })
		resume()
	}
}
