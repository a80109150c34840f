package handlers

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// epochEnd sends OffsetForLeaderEpoch for partition 0.
func (p *peer) epochEnd(topic string, epoch int32) message.OffsetForLeaderEpochResponsePartition {
	p.t.Helper()
	req := &message.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []message.OffsetForLeaderEpochTopic{{Topic: topic,
		Partitions: []message.OffsetForLeaderEpochPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: epoch}}}}}
	return p.send(kafka.KeyOffsetForLeaderEpoch, 4, req).message.(*message.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
}

func TestEpochOfDeletedRecords(t *testing.T) {
	fs := vfs.Memory()
	first := newFixture(t, onDisk(fs))
	id := first.topic("orders", 1).ID
	p := first.connect(plainListener)
	p.produce(13, "", id, batch("a", "b"))
	p.deleteRecords("orders", 2)
	first.stop()
	newFixture(t, onDisk(fs)).stop()

	p = newFixture(t, onDisk(fs)).connect(plainListener)
	for range 2 { // before and after the first write of epoch 2
		for epoch := range int32(2) {
			want := message.OffsetForLeaderEpochResponsePartition{LeaderEpoch: epoch, EndOffset: 2}
			if diff := cmp.Diff(want, p.epochEnd("orders", epoch)); diff != "" {
				t.Errorf("end of epoch %d: %s", epoch, diff)
			}
		}
		if got := p.listOffset(7, "orders", -2, -1); got.Offset != 2 || got.LeaderEpoch != 2 {
			t.Errorf("earliest = %+v, want offset 2 and epoch 2", got)
		}
		req := fetchFrom("", id, 0, 2)
		req.Topics[0].Partitions[0].LastFetchedEpoch = 0
		if got := p.fetchOne(13, req); got.ErrorCode != kafka.NoError || got.DivergingEpoch != nil {
			t.Errorf("fetch after epoch 0 = %+v, want neither an error nor a divergence", got)
		}
		p.produce(13, "", id, batch("c"))
	}
}

// Without an error, a consumer would reset its position.
func TestUnreadableLogHasNoOffsets(t *testing.T) {
	fs := vfs.Memory()
	first := newFixture(t, onDisk(fs))
	first.connect(plainListener).produce(13, "", first.topic("orders", 1).ID, batch("a"))
	first.stop()
	for _, name := range []string{"/data/checkpoint", "/data/orders-0/partition.metadata"} {
		if err := vfs.WriteFile(fs, name, []byte("garbage")); err != nil {
			t.Fatal(err)
		}
	}

	p := newFixture(t, onDisk(fs)).connect(plainListener)
	for name, got := range map[string]kafka.Code{
		"epoch end": p.epochEnd("orders", 0).ErrorCode,
		"earliest":  p.listOffset(7, "orders", -2, -1).ErrorCode,
		"latest":    p.listOffset(7, "orders", -1, -1).ErrorCode,
	} {
		if got != kafka.KafkaStorageError {
			t.Errorf("%s: got %v, want KAFKA_STORAGE_ERROR", name, got)
		}
	}
}

func TestClusterActionAllowsAskingForEpochs(t *testing.T) {
	r := newFixture(t, withACLs)
	r.topic("orders", 1)
	grant := rule("User:alice", kafka.OpClusterAction, kafka.ResourceCluster, kafka.Cluster.Name)
	for _, want := range []kafka.Code{kafka.TopicAuthorizationFailed, kafka.NoError} {
		if got := r.connectAs("alice").epochEnd("orders", 0).ErrorCode; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
		createACLs(r.connectAs("admin"), grant)
	}
}
