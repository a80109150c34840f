package topicapi_test

import (
	"testing"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func TestResponsesDescribeTheCluster(t *testing.T) {
	r := NewFixture(t)
	r.Cluster = TwoBrokers{Cluster: cluster.NewSingleNode("two", 2, 7)}
	r.Topic("a", 1)
	p := r.Connect(PlainListener)
	var meta message.MetadataResponse
	p.Get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &meta)
	if got := meta.Topics[0].Partitions[0]; len(meta.Brokers) != 2 || meta.ControllerID != 2 || got.LeaderID != 2 || got.LeaderEpoch != 7 {
		t.Errorf("Metadata: got %+v, want two brokers, with 2 as controller and leader in epoch 7", meta)
	}
	if got := PageOf(p, 1, nil).Topics[0].Partitions[0]; got.LeaderID != 2 || got.LeaderEpoch != 7 {
		t.Errorf("DescribeTopicPartitions: got %+v, want leader 2 in epoch 7", got)
	}
	var described message.DescribeClusterResponse
	p.Get(kafka.KeyDescribeCluster, 0, &message.DescribeClusterRequest{}, &described)
	if len(described.Brokers) != 2 || described.ControllerID != 2 || described.ClusterID != "two" {
		t.Errorf("DescribeCluster: got %+v, want two brokers and controller 2", described)
	}
	var coordinator message.FindCoordinatorResponse
	p.Get(kafka.KeyFindCoordinator, 3, &message.FindCoordinatorRequest{Key: "g"}, &coordinator)
	if coordinator.NodeID != 2 || coordinator.Host != "broker2" {
		t.Errorf("FindCoordinator: got %+v, want broker 2", coordinator)
	}
}
