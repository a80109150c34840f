package fetch_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

func TestListOffsets(t *testing.T) {
	for _, codec := range []record.Codec{record.None, record.Gzip, record.Zstd} {
		fs := vfs.Memory()
		NewFixture(t, OnDisk(fs)).Stop()
		r := NewFixture(t, OnDisk(fs))
		id := r.Topic("times", 1).ID
		r.Topic("empty", 1)
		p := r.Connect(PlainListener)
		p.Produce(13, "", id, record.NewBuilder(codec).Add(1000, nil, nil).Add(3000, nil, nil).Add(2000, nil, nil).Batch())
		for _, tt := range []struct {
			name    string
			topic   string
			version int16
			ts      int64
			epoch   int32
			want    message.ListOffsetsResponsePartition
		}{
			{"before the first", "times", 11, 500, -1, message.ListOffsetsResponsePartition{Offset: 0, Timestamp: 1000, LeaderEpoch: 1}},
			{"between", "times", 1, 1500, -1, message.ListOffsetsResponsePartition{Offset: 1, Timestamp: 3000, LeaderEpoch: -1}},
			{"the largest", "times", 4, 3000, 1, message.ListOffsetsResponsePartition{Offset: 1, Timestamp: 3000, LeaderEpoch: 1}},
			{"after the largest", "times", 11, 3500, -1, message.ListOffsetsResponsePartition{Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"latest", "times", 2, -1, -1, message.ListOffsetsResponsePartition{Offset: 3, Timestamp: -1, LeaderEpoch: -1}},
			{"latest with epoch", "times", 5, -1, -1, message.ListOffsetsResponsePartition{Offset: 3, Timestamp: -1, LeaderEpoch: 1}},
			{"earliest", "times", 7, -2, -1, message.ListOffsetsResponsePartition{Offset: 0, Timestamp: -1, LeaderEpoch: 1}},
			{"largest timestamp", "times", 7, -3, -1, message.ListOffsetsResponsePartition{Offset: 1, Timestamp: 3000, LeaderEpoch: 1}},
			{"largest timestamp, old version", "times", 6, -3, -1, message.ListOffsetsResponsePartition{ErrorCode: kafka.UnsupportedVersion, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"earliest local", "times", 8, -4, -1, message.ListOffsetsResponsePartition{Offset: 0, Timestamp: -1, LeaderEpoch: 1}},
			{"earliest local, old version", "times", 7, -4, -1, message.ListOffsetsResponsePartition{ErrorCode: kafka.UnsupportedVersion, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"latest tiered", "times", 9, -5, -1, message.ListOffsetsResponsePartition{Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"latest tiered, old version", "times", 8, -5, -1, message.ListOffsetsResponsePartition{ErrorCode: kafka.UnsupportedVersion, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"earliest pending", "times", 11, -6, -1, message.ListOffsetsResponsePartition{Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"earliest pending, old version", "times", 10, -6, -1, message.ListOffsetsResponsePartition{ErrorCode: kafka.UnsupportedVersion, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"unknown special timestamp", "times", 11, -7, -1, message.ListOffsetsResponsePartition{ErrorCode: kafka.UnsupportedVersion, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"largest timestamp, empty log", "empty", 7, -3, -1, message.ListOffsetsResponsePartition{Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"earliest, empty log", "empty", 7, -2, -1, message.ListOffsetsResponsePartition{Offset: 0, Timestamp: -1, LeaderEpoch: 1}},
			{"timestamp, empty log", "empty", 7, 5, -1, message.ListOffsetsResponsePartition{Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"unknown topic", "other", 7, -1, -1, message.ListOffsetsResponsePartition{ErrorCode: kafka.UnknownTopicOrPartition, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"stale epoch", "times", 7, -1, 0, message.ListOffsetsResponsePartition{ErrorCode: kafka.FencedLeaderEpoch, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
			{"future epoch", "times", 7, -1, 2, message.ListOffsetsResponsePartition{ErrorCode: kafka.UnknownLeaderEpoch, Offset: -1, Timestamp: -1, LeaderEpoch: -1}},
		} {
			if diff := cmp.Diff(tt.want, p.ListOffset(tt.version, tt.topic, tt.ts, tt.epoch)); diff != "" {
				t.Errorf("%v, %s: %s", codec, tt.name, diff)
			}
		}
	}
}

func TestListOffsetsRejectsDuplicates(t *testing.T) {
	r := NewFixture(t)
	r.Topic("orders", 2)
	part := func(i int32) message.ListOffsetsPartition {
		return message.ListOffsetsPartition{PartitionIndex: i, CurrentLeaderEpoch: -1, Timestamp: -1}
	}
	req := &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{
		{Name: "orders", Partitions: []message.ListOffsetsPartition{part(0), part(1)}}, {Name: "orders", Partitions: []message.ListOffsetsPartition{part(0)}}}}
	var got []kafka.Code
	for _, topic := range r.Connect(PlainListener).Send(kafka.KeyListOffsets, 7, req).Message.(*message.ListOffsetsResponse).Topics {
		for _, out := range topic.Partitions {
			got = append(got, out.ErrorCode)
		}
	}
	if diff := cmp.Diff([]kafka.Code{kafka.InvalidRequest, kafka.NoError}, got); diff != "" {
		t.Error(diff)
	}
}
