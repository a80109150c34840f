package handlers

import (
	"fmt"
	"testing"

	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// twoBrokers is a cluster in which the other broker, 2, leads and coordinates
// everything.
type twoBrokers struct{ request.Cluster }

func (twoBrokers) Self() kafka.BrokerID { return 1 }

func (twoBrokers) Brokers() []kafka.BrokerID { return []kafka.BrokerID{1, 2} }

func (twoBrokers) Endpoint(broker kafka.BrokerID, local cluster.Endpoint) cluster.Endpoint {
	local.Host = fmt.Sprint("broker", broker)
	return local
}

func TestResponsesDescribeTheCluster(t *testing.T) {
	r := newFixture(t)
	r.Cluster = twoBrokers{cluster.NewSingleNode("two", 2, 7)}
	r.topic("a", 1)
	p := r.connect(plainListener)
	var meta message.MetadataResponse
	p.get(kafka.KeyMetadata, 12, &message.MetadataRequest{}, &meta)
	if got := meta.Topics[0].Partitions[0]; len(meta.Brokers) != 2 || meta.ControllerID != 2 || got.LeaderID != 2 || got.LeaderEpoch != 7 {
		t.Errorf("Metadata: got %+v, want two brokers, with 2 as controller and leader in epoch 7", meta)
	}
	if got := pageOf(p, 1, nil).Topics[0].Partitions[0]; got.LeaderID != 2 || got.LeaderEpoch != 7 {
		t.Errorf("DescribeTopicPartitions: got %+v, want leader 2 in epoch 7", got)
	}
	var described message.DescribeClusterResponse
	p.get(kafka.KeyDescribeCluster, 0, &message.DescribeClusterRequest{}, &described)
	if len(described.Brokers) != 2 || described.ControllerID != 2 || described.ClusterID != "two" {
		t.Errorf("DescribeCluster: got %+v, want two brokers and controller 2", described)
	}
	var coordinator message.FindCoordinatorResponse
	p.get(kafka.KeyFindCoordinator, 3, &message.FindCoordinatorRequest{Key: "g"}, &coordinator)
	if coordinator.NodeID != 2 || coordinator.Host != "broker2" {
		t.Errorf("FindCoordinator: got %+v, want broker 2", coordinator)
	}
}
