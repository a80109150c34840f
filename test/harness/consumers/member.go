package consumers

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"kaasd/test/harness"
)

// Member is the only member of a classic group. It reads nothing, and commits what the test says.
// Its session lasts for five minutes after each commit.
type Member struct {
	*kgo.Client
	group, id  string
	generation int32
}

// Join returns a member of a new group. Its client is closed when the test ends.
func Join(t testing.TB, group string, options ...kgo.Opt) *Member {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.MaxVersions(kversion.V3_5_0()), kgo.MetadataMinAge(100*time.Millisecond))...)
	harness.Must(t, err)
	t.Cleanup(client.Close)
	m := &Member{Client: client, group: group}
	harness.Eventually(t, func() error { return m.join(t.Context()) })
	return m
}

func (m *Member) join(ctx context.Context) error {
	join := kmsg.JoinGroupRequest{
		Group: m.group, MemberID: m.id, SessionTimeoutMillis: 300_000, RebalanceTimeoutMillis: 10_000,
		ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "all"}},
	}
	joined, err := join.RequestWith(ctx, m)
	if err != nil {
		return err
	}
	m.id, m.generation = joined.MemberID, joined.Generation
	if joined.ErrorCode == kerr.UnknownMemberID.Code { // the coordinator has moved
		m.id = ""
	}
	if err := kerr.ErrorForCode(joined.ErrorCode); err != nil {
		return err
	}
	sync := kmsg.SyncGroupRequest{
		Group: m.group, MemberID: m.id, Generation: m.generation, ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
	}
	synced, err := sync.RequestWith(ctx, m)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(synced.ErrorCode)
}

// Commit commits an offset for the first partition of a topic.
func (m *Member) Commit(ctx context.Context, topic string, offset int64) error {
	partition := kmsg.OffsetCommitRequestTopicPartition{Offset: offset, LeaderEpoch: -1}
	req := kmsg.OffsetCommitRequest{
		Group: m.group, MemberID: m.id, Generation: m.generation,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{partition}}},
	}
	resp, err := req.RequestWith(ctx, m)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
