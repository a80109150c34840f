package integration

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// The broker reports a full disk but stays ready, because it still serves reads.
func TestReadinessReportsFullDisk(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, func(c *broker.Config) { c.DataDir, c.Storage.DiskReserve = t.TempDir(), 1<<62 })
	metrics := scrape(t, b)
	if free, reserve := metrics.sum("kaasd_disk_free_bytes"), metrics.sum("kaasd_disk_reserve_bytes"); !(0 < free && free < reserve) || reserve != 1<<62 {
		t.Errorf("got %v bytes free and a reserve of %v, want 0 < free < reserve = 2^62", free, reserve)
	}
	status, body := httpGet(t, b, "/readyz?verbose")
	if want := "storage      full  writes are rejected: "; status != http.StatusOK || !strings.Contains(body, want) || !strings.Contains(body, "log.disk.reserve=4611686018427387904") {
		t.Errorf("got %d %q, want %q in it", status, body, want)
	}
}

// fillDisk creates the topic "t" and writes to it until the broker rejects even a small batch.
func fillDisk(t *testing.T, options ...func(*broker.Config)) *shareClient {
	c := &shareClient{rawClient: dial(t, brokertest.Start(t, append(options, func(c *broker.Config) {
		c.Properties["group.initial.rebalance.delay.ms"] = "0"
	})...).Plain)}
	c.topic = c.newTopic("t")
	for _, size := range []int{100_000, 1000, 1} {
		var result message.ProduceResponsePartition
		for result.ErrorCode == kafka.NoError {
			result, _ = c.produce("t", batch(size))
		}
		expectEqual(t, "produce on a full disk", result.ErrorCode, kafka.KafkaStorageError)
	}
	return c
}

func withSmallDisk(size, reserve int64) func(*broker.Config) {
	return func(c *broker.Config) {
		c.DataDir, c.Storage.FS, c.Storage.DiskReserve = "/data", vfs.BoundedMemory(size), reserve
	}
}

func (c *shareClient) commitWithMetadata(group string) kafka.Code {
	return call[message.OffsetCommitResponse](c.rawClient, 8, &message.OffsetCommitRequest{GroupID: group, GenerationIDOrMemberEpoch: -1,
		Topics: []message.OffsetCommitTopic{{Name: "t", Partitions: []message.OffsetCommitPartition{{CommittedMetadata: new(strings.Repeat("m", 4000))}}}},
	}).Topics[0].Partitions[0].ErrorCode
}

func TestGroupsWorkOnAFullDisk(t *testing.T) {
	t.Parallel()
	for name, option := range map[string]func(*broker.Config){
		"disk":   withSmallDisk(5<<20, 4<<20),
		"memory": func(c *broker.Config) { c.MemoryLimit = 64 << 20 },
	} {
		t.Run(name, func(t *testing.T) {
			c := fillDisk(t, option)
			joined := call[message.JoinGroupResponse](c.rawClient, 3, &message.JoinGroupRequest{GroupID: "classic", SessionTimeoutMs: longestSessionMs,
				RebalanceTimeoutMs: 30_000, ProtocolType: "consumer", Protocols: []message.JoinGroupProtocol{{Name: "range"}}})
			codes := map[string]kafka.Code{"JoinGroup": joined.ErrorCode, "OffsetCommit": c.commitWithMetadata("simple")}
			codes["SyncGroup"] = call[message.SyncGroupResponse](c.rawClient, 3, &message.SyncGroupRequest{
				GroupID: "classic", MemberID: joined.MemberID, GenerationID: joined.GenerationID}).ErrorCode
			codes["ConsumerGroupHeartbeat"] = call[message.ConsumerGroupHeartbeatResponse](c.rawClient, 1, &message.ConsumerGroupHeartbeatRequest{
				GroupID: "consumer", MemberID: "m", RebalanceTimeoutMs: 60_000, SubscribedTopicNames: []string{"t"},
				TopicPartitions: []message.ConsumerGroupHeartbeatTopic{}}).ErrorCode
			none := []message.StreamsTasks{}
			codes["StreamsGroupHeartbeat"] = call[message.StreamsGroupHeartbeatResponse](c.rawClient, 1, &message.StreamsGroupHeartbeatRequest{
				GroupID: "streams", MemberID: "m", RebalanceTimeoutMs: 60_000, ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
				Topology: &message.StreamsTopology{Subtopologies: []message.StreamsSubtopology{{SourceTopics: []string{"t"}}}}}).ErrorCode
			for request, code := range codes {
				expectEqual(t, request, code, kafka.NoError)
			}
			c.expect("create a share group", c.alterOffset("g", "t", 0), "")
			c.expect("join it", c.shareHeartbeat("g", "m", 0, "t"), "")
			c.expect("fetch", c.shareFetch(0, func(r *message.ShareFetchRequest) { r.MaxRecords = 1 }), "0-0x1")
			c.expect("acknowledge", c.acknowledge(ackRange(0, 0, share.Accept)), "")
		})
	}
}

func TestCommitsLeaveRoomForDeletion(t *testing.T) {
	t.Parallel()
	c := fillDisk(t, withSmallDisk(6<<20, 2<<20))
	groups := 0
	for c.commitWithMetadata(fmt.Sprint("g", groups)) == kafka.NoError {
		groups++
	}
	if used := groups * 4000; used < 800<<10 || used > 1<<20 {
		t.Errorf("commits used %d bytes, want almost half of the reserve of 2 MiB", used)
	}
	c.deleteTopic("t")
	c.newTopic("t")
	eventually(t, "commits work again", func() bool { return c.commitWithMetadata("g") == kafka.NoError })
}
