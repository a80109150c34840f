package topicapi_test

import (
	"testing"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/storagetest"
)

func TestPartitionWithoutLeader(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, f *FakeRemote) {
		p := r.Connect(PlainListener)
		for _, f.Leader = range []kafka.BrokerID{3, cluster.NoBroker} { // 3 has just left
			var meta message.MetadataResponse
			p.Get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &meta)
			if got := meta.Topics[0].Partitions[0]; got.ErrorCode != kafka.LeaderNotAvailable || got.LeaderID != -1 {
				t.Errorf("got %+v, want LEADER_NOT_AVAILABLE", got)
			}
		}
		var election message.ElectLeadersResponse
		p.Get(kafka.KeyElectLeaders, 2, &message.ElectLeadersRequest{TopicPartitions: []message.ElectLeadersTopic{{Topic: "t", Partitions: []int32{0}}}}, &election)
		if got := election.ReplicaElectionResults[0].PartitionResult[0].ErrorCode; got != kafka.PreferredLeaderNotAvailable {
			t.Errorf("got %s, want PREFERRED_LEADER_NOT_AVAILABLE", got)
		}
	})
}

func TestReassignmentCanBeListedAndCanceled(t *testing.T) {
	WithRemote(t, storagetest.Fault{}, func(t *testing.T, r *Fixture, _ *FakeRemote) {
		p := r.Connect(PlainListener)
		alter := func(replicas ...int32) {
			p.Send(kafka.KeyAlterPartitionReassignments, 0, &message.AlterPartitionReassignmentsRequest{Topics: []message.AlterPartitionReassignmentsTopic{
				{Name: "t", Partitions: []message.AlterPartitionReassignmentsPartition{{Replicas: replicas}}},
			}})
		}
		list := func(topics ...message.ListPartitionReassignmentsTopic) []message.ListPartitionReassignmentsResponseTopic {
			var resp message.ListPartitionReassignmentsResponse
			p.Get(kafka.KeyListPartitionReassignments, 0, &message.ListPartitionReassignmentsRequest{Topics: topics}, &resp)
			return resp.Topics
		}
		alter(2, 1)
		if got := list()[0].Partitions[0]; got.AddingReplicas[0] != 2 || got.RemovingReplicas[0] != 1 {
			t.Errorf("got %+v, want a move from 1 to 2", got)
		}
		for index, want := range []int{1, 0} {
			if got := list(message.ListPartitionReassignmentsTopic{Name: "t", PartitionIndexes: []int32{int32(index)}}); len(got) != want {
				t.Errorf("partition %d: got %+v, want %d moves", index, got, want)
			}
		}
		if alter(); len(list()) != 0 {
			t.Errorf("got %+v after the cancellation", list())
		}
	})
}
