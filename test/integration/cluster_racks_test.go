//go:build !nocluster

package integration

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// inRacks puts broker n in racks[n-1].
func inRacks(racks ...string) func(*broker.Config) {
	return func(c *broker.Config) { c.Rack = racks[c.NodeID-1] }
}

func rackText(rack *string) string {
	if rack == nil {
		return "null"
	}
	return *rack
}

func TestResponsesNameTheRacks(t *testing.T) {
	t.Parallel()
	for want, address := range map[string]string{
		"[a]":        brokertest.Start(t, inRacks("a")).Plain,
		"[null]":     brokertest.Start(t).Plain,
		"[a b null]": brokertest.StartCluster(t, 3, inRacks("a", "b", "")).Broker(1).Plain,
	} {
		p := dial(t, address)
		var inMetadata, inCluster []string
		for _, b := range call[message.MetadataResponse](p, 12, &message.MetadataRequest{}).Brokers {
			inMetadata = append(inMetadata, rackText(b.Rack))
		}
		for _, b := range call[message.DescribeClusterResponse](p, 1, &message.DescribeClusterRequest{EndpointType: 1}).Brokers {
			inCluster = append(inCluster, rackText(b.Rack))
		}
		if fmt.Sprint(inMetadata) != want || fmt.Sprint(inCluster) != want {
			t.Errorf("got %v in Metadata and %v in DescribeCluster, want %s", inMetadata, inCluster, want)
		}
		configs, err := kadm.NewClient(newClient(t, address)).DescribeBrokerConfigs(t.Context(), 1)
		noErrors(t, err)
		described := func(c kadm.Config) bool { return c.Key == "broker.rack" && rackText(c.Value) == inMetadata[0] }
		if !slices.ContainsFunc(configs[0].Configs, described) {
			t.Errorf("DescribeConfigs lacks broker.rack=%s", inMetadata[0])
		}
	}
}

func TestMetadataListsReplicasInTheLeadersRack(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 5, inRacks("a", "b", "a", "b", "a"))
	p := dial(t, c.Broker(1).Plain)
	_, err := kadm.NewClient(newClient(t, c.Broker(1).Plain)).CreateTopic(t.Context(), 5, 3, nil, "t")
	noErrors(t, err)
	c.AwaitBalance()
	want := map[int32][]int32{1: {1, 3}, 2: {2, 4}, 3: {3, 5}, 4: {4, 2}, 5: {5, 1}}
	for _, got := range call[message.MetadataResponse](p, 12, &message.MetadataRequest{}).Topics[0].Partitions {
		if got.LeaderID < 0 || !slices.Equal(got.ReplicaNodes, want[got.LeaderID]) || !slices.Equal(got.IsrNodes, got.ReplicaNodes) {
			t.Errorf("Metadata: got %+v, want the replicas %v", got, want[got.LeaderID])
		}
	}
	described := call[message.DescribeTopicPartitionsResponse](p, 0, &message.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 4})
	if got := described.Topics[0].Partitions[0]; len(got.ReplicaNodes) != 3 {
		t.Errorf("DescribeTopicPartitions: got %+v, want three replicas", got)
	}

	c.Stop(4)
	c.AwaitBalance()
	for _, got := range call[message.MetadataResponse](p, 12, &message.MetadataRequest{}).Topics[0].Partitions {
		if got.LeaderID < 0 || !slices.Equal(got.ReplicaNodes, want[got.LeaderID]) || slices.Contains(got.IsrNodes, 4) {
			t.Errorf("without broker 4: got %+v, want the replicas %v", got, want[got.LeaderID])
		}
	}
}

func TestTopicsStaySpreadOverRacks(t *testing.T) {
	t.Parallel()
	racks := []string{"", "", "", ""}
	c := brokertest.StartCluster(t, 4, inRacks(racks...))
	p := dial(t, c.Broker(1).Plain)
	create := func(names ...string) {
		_, err := kadm.NewClient(newClient(t, c.Broker(1).Plain)).CreateTopics(t.Context(), 2, 1, nil, names...)
		noErrors(t, err)
	}
	expectSpread := func(topics int) {
		t.Helper()
		eventually(t, "both racks lead a partition of each topic", func() bool {
			all := call[message.MetadataResponse](p, 12, &message.MetadataRequest{}).Topics
			return len(all) == topics && !slices.ContainsFunc(all, func(topic message.MetadataResponseTopic) bool {
				a, b := topic.Partitions[0].LeaderID, topic.Partitions[1].LeaderID
				return a < 0 || b < 0 || racks[a-1] == racks[b-1]
			})
		})
	}
	create("a", "b", "c", "d", "e", "f")
	for _, id := range []kafka.BrokerID{3, 4} {
		c.Stop(id)
		racks[id-1] = "z"
		c.Start(id)
	}
	expectSpread(6)
	create("g", "h")
	expectSpread(8)
	c.Kill(2)
	c.Start(2)
	expectSpread(8)
}
