package fetch_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// epochEnd sends OffsetForLeaderEpoch for partition 0.
func epochEnd(p *Peer, topic string, epoch int32) message.OffsetForLeaderEpochResponsePartition {
	p.T.Helper()
	req := &message.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []message.OffsetForLeaderEpochTopic{{Topic: topic,
		Partitions: []message.OffsetForLeaderEpochPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: epoch}}}}}
	return p.Send(kafka.KeyOffsetForLeaderEpoch, 4, req).Message.(*message.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
}

func TestEpochOfDeletedRecords(t *testing.T) {
	fs := vfs.Memory()
	first := NewFixture(t, OnDisk(fs))
	id := first.Topic("orders", 1).ID
	p := first.Connect(PlainListener)
	p.Produce(13, "", id, Batch("a", "b"))
	p.DeleteRecords("orders", 2)
	first.Stop()
	NewFixture(t, OnDisk(fs)).Stop()

	p = NewFixture(t, OnDisk(fs)).Connect(PlainListener)
	for range 2 { // before and after the first write of epoch 2
		for epoch := range int32(2) {
			want := message.OffsetForLeaderEpochResponsePartition{LeaderEpoch: epoch, EndOffset: 2}
			if diff := cmp.Diff(want, epochEnd(p, "orders", epoch)); diff != "" {
				t.Errorf("end of epoch %d: %s", epoch, diff)
			}
		}
		if got := p.ListOffset(7, "orders", -2, -1); got.Offset != 2 || got.LeaderEpoch != 2 {
			t.Errorf("earliest = %+v, want offset 2 and epoch 2", got)
		}
		req := FetchFrom("", id, 0, 2)
		req.Topics[0].Partitions[0].LastFetchedEpoch = 0
		if got := p.FetchOne(13, req); got.ErrorCode != kafka.NoError || got.DivergingEpoch != nil {
			t.Errorf("fetch after epoch 0 = %+v, want neither an error nor a divergence", got)
		}
		p.Produce(13, "", id, Batch("c"))
	}
}

// Without an error, a consumer would reset its position.
func TestUnreadableLogHasNoOffsets(t *testing.T) {
	fs := vfs.Memory()
	first := NewFixture(t, OnDisk(fs))
	first.Connect(PlainListener).Produce(13, "", first.Topic("orders", 1).ID, Batch("a"))
	first.Stop()
	for _, name := range []string{"/data/checkpoint", "/data/orders-0/partition.metadata"} {
		if err := vfs.WriteFile(fs, name, []byte("garbage")); err != nil {
			t.Fatal(err)
		}
	}

	p := NewFixture(t, OnDisk(fs)).Connect(PlainListener)
	for name, got := range map[string]kafka.Code{
		"epoch end": epochEnd(p, "orders", 0).ErrorCode,
		"earliest":  p.ListOffset(7, "orders", -2, -1).ErrorCode,
		"latest":    p.ListOffset(7, "orders", -1, -1).ErrorCode,
	} {
		if got != kafka.KafkaStorageError {
			t.Errorf("%s: got %v, want KAFKA_STORAGE_ERROR", name, got)
		}
	}
}

func TestClusterActionAllowsAskingForEpochs(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("orders", 1)
	grant := Rule("User:alice", kafka.OpClusterAction, kafka.ResourceCluster, kafka.Cluster.Name)
	for _, want := range []kafka.Code{kafka.TopicAuthorizationFailed, kafka.NoError} {
		if got := epochEnd(r.ConnectAs("alice"), "orders", 0).ErrorCode; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		CreateACLs(r.ConnectAs("admin"), grant)
	}
}

// Each broker start begins a new leader epoch.
func TestOffsetForLeaderEpoch(t *testing.T) {
	fs := vfs.Memory()
	first := NewFixture(t, OnDisk(fs))
	id := first.Topic("orders", 1).ID
	first.Connect(PlainListener).Produce(13, "", id, Batch("a", "b"))
	first.Stop()
	second := NewFixture(t, OnDisk(fs))
	p := second.Connect(PlainListener)
	p.Produce(13, "", id, Batch("c"))
	for _, tt := range []struct {
		name               string
		topic              string
		version            int16
		current, requested int32
		want               message.OffsetForLeaderEpochResponsePartition
	}{
		{"previous epoch", "orders", 2, -1, 0, message.OffsetForLeaderEpochResponsePartition{LeaderEpoch: 0, EndOffset: 2}},
		{"current epoch", "orders", 4, 1, 1, message.OffsetForLeaderEpochResponsePartition{LeaderEpoch: 1, EndOffset: 3}},
		{"future epoch", "orders", 3, -1, 2, message.OffsetForLeaderEpochResponsePartition{LeaderEpoch: -1, EndOffset: -1}},
		{"none", "orders", 4, -1, -1, message.OffsetForLeaderEpochResponsePartition{LeaderEpoch: -1, EndOffset: -1}},
		{"stale current_leader_epoch", "orders", 4, 0, 0, message.OffsetForLeaderEpochResponsePartition{ErrorCode: kafka.FencedLeaderEpoch, LeaderEpoch: -1, EndOffset: -1}},
		{"future current_leader_epoch", "orders", 4, 2, 0, message.OffsetForLeaderEpochResponsePartition{ErrorCode: kafka.UnknownLeaderEpoch, LeaderEpoch: -1, EndOffset: -1}},
		{"unknown topic", "other", 4, -1, 0, message.OffsetForLeaderEpochResponsePartition{ErrorCode: kafka.UnknownTopicOrPartition, LeaderEpoch: -1, EndOffset: -1}},
	} {
		req := &message.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []message.OffsetForLeaderEpochTopic{{Topic: tt.topic,
			Partitions: []message.OffsetForLeaderEpochPartition{{CurrentLeaderEpoch: tt.current, LeaderEpoch: tt.requested}}}}}
		got := p.Send(kafka.KeyOffsetForLeaderEpoch, tt.version, req).Message.(*message.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
