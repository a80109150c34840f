package request_test

import (
	"errors"
	"testing"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
	"kaasd/internal/storage/storagetest"
)

func TestCutOffBrokerSendsClientsAway(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		p := r.Connect(PlainListener)
		f.CutOff, f.FullUntil = true, time.Now().Add(time.Hour)
		var offsets message.ListOffsetsResponse
		p.Get(kafka.KeyListOffsets, 1, &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{
			{Name: "t", Partitions: []message.ListOffsetsPartition{{Timestamp: partition.Latest}}},
		}}, &offsets)
		for _, got := range []kafka.Code{offsets.Topics[0].Partitions[0].ErrorCode, p.Produce(12, "t", kafka.TopicID{}, Batch("a")).ErrorCode} {
			if got != kafka.NotLeaderOrFollower {
				t.Errorf("got %s, want NOT_LEADER_OR_FOLLOWER", got)
			}
		}
		p.Send(kafka.KeyMetadata, 1, &message.MetadataRequest{}) // the first one gets a response
		if !p.Send(kafka.KeyFindCoordinator, 1, &message.FindCoordinatorRequest{}).Close {
			t.Error("the connection stays open after FindCoordinator")
		}
		for key, req := range map[kafka.APIKey]codec.Message{
			kafka.KeyMetadata: &message.MetadataRequest{}, kafka.KeyDescribeCluster: &message.DescribeClusterRequest{},
		} {
			if _, err := p.Try(key, 1, req); !errors.Is(err, request.ErrNotServing) {
				t.Errorf("%s: got %v, want a closed connection", key, err)
			}
		}
	})
}
