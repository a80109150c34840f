//go:build !nocluster

package integration

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
)

func TestClusterListsTheRequestedReplicas(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	p, admin := dial(t, c.Broker(1).Plain), kadm.NewClient(newClient(t, c.Broker(1).Plain))
	p.createOn(t, "t", 3)
	for _, replicas := range [][]int32{{3, 1, 2}, {2, 3}, {2}} {
		_, err := admin.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"t": {0: replicas}})
		noErrors(t, err)
		_, err = admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new(fmt.Sprint(len(replicas), "000000"))}}, "t")
		noErrors(t, err)
		eventually(t, fmt.Sprint("the replicas are ", replicas), func() bool {
			got := call[message.MetadataResponse](p, 12, &message.MetadataRequest{}).Topics[0].Partitions[0]
			return fmt.Sprint(got.LeaderID, got.ReplicaNodes, got.IsrNodes) == fmt.Sprint(replicas[0], replicas, replicas)
		})
	}
	_, err := admin.CreateTopic(t.Context(), 1, 3, nil, "u")
	noErrors(t, err)
	eventually(t, "a new topic has three replicas", func() bool {
		got := call[message.MetadataResponse](p, 12, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("u")}}}).Topics[0].Partitions
		return len(got) == 1 && len(got[0].ReplicaNodes) == 3 && got[0].ReplicaNodes[0] == got[0].LeaderID
	})
}

func TestStoppedBrokerShrinksOnlyTheISR(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	_, err := kadm.NewClient(newClient(t, c.Broker(1).Plain)).CreateTopic(t.Context(), 3, 3, nil, "t")
	noErrors(t, err)
	c.Stop(3)
	c.Stop(1)
	c.Start(1) // it has never seen broker 3 run
	c.AwaitBalance()
	p := dial(t, c.Broker(1).Plain)
	want := map[int32]string{1: "[1 2 3] [1 2] [3]", 2: "[2 1 3] [2 1] [3]"}
	for _, got := range call[message.MetadataResponse](p, 12, &message.MetadataRequest{}).Topics[0].Partitions {
		if fmt.Sprint(got.ReplicaNodes, got.IsrNodes, got.OfflineReplicas) != want[got.LeaderID] {
			t.Errorf("Metadata: got %+v, want %s", got, want[got.LeaderID])
		}
	}
	req := &message.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 3}
	for _, got := range call[message.DescribeTopicPartitionsResponse](p, 0, req).Topics[0].Partitions {
		if fmt.Sprint(got.ReplicaNodes, got.IsrNodes, got.OfflineReplicas) != want[got.LeaderID] {
			t.Errorf("DescribeTopicPartitions: got %+v, want %s", got, want[got.LeaderID])
		}
	}
}
