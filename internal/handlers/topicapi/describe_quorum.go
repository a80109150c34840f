package topicapi

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// quorumTopic is the protocol's name for the metadata log.
const quorumTopic = "__cluster_metadata"

// DescribeQuorum (key 55, KIP-595, KIP-836, KIP-853): v0-2, always flexible. The
// controller is the only voter and is always caught up.
//
// Differs from Kafka: there is no controller listener, so the address is that of the
// listener that received the request. A member of a namespace needs no permission, because
// consoles take a denial for an offline cluster. It gets -1 for the log's offsets.
func DescribeQuorum(c *request.Call, req *message.DescribeQuorumRequest) (*message.DescribeQuorumResponse, error) {
	resp := &message.DescribeQuorumResponse{
		ErrorMessage: new(string), Topics: []message.DescribeQuorumResponseTopic{}, Nodes: []message.DescribeQuorumResponseNode{},
	}
	if err := c.AuthorizeListing(kafka.OpDescribe); err != nil {
		resp.ErrorCode, resp.ErrorMessage = c.Code(err), request.ErrorMessage(err)
		return resp, nil
	}
	for _, requested := range req.Topics {
		out := message.DescribeQuorumResponseTopic{TopicName: requested.TopicName, Partitions: []message.DescribeQuorumResponsePartition{}}
		for _, p := range requested.Partitions {
			out.Partitions = append(out.Partitions, quorum(c, requested.TopicName, p.PartitionIndex))
		}
		resp.Topics = append(resp.Topics, out)
	}
	leader := advertisedController(c)
	e := c.Endpoint(leader)
	resp.Nodes = append(resp.Nodes, message.DescribeQuorumResponseNode{NodeID: int32(leader),
		Listeners: []message.DescribeQuorumResponseListener{{Name: e.Listener, Host: e.Host, Port: uint16(e.Port)}}})
	return resp, nil
}

func quorum(c *request.Call, topic string, index int32) message.DescribeQuorumResponsePartition {
	if localTopic(c, topic) != quorumTopic || index != 0 {
		err := kafka.Errorf(kafka.UnknownTopicOrPartition, "only partition 0 of %s has a quorum", quorumTopic)
		return message.DescribeQuorumResponsePartition{PartitionIndex: index, ErrorCode: c.Code(err), ErrorMessage: request.ErrorMessage(err)}
	}
	now, end := c.Now.UnixMilli(), c.Broker.Metadata.End()
	if c.Names != nil {
		end = -1 // it counts the changes of all tenants
	}
	controller := c.Broker.Cluster.Controller()
	voter := message.DescribeQuorumResponseReplica{
		ReplicaID: int32(advertisedController(c)), LogEndOffset: end, LastFetchTimestamp: now, LastCaughtUpTimestamp: now,
	}
	return message.DescribeQuorumResponsePartition{
		PartitionIndex: index, ErrorMessage: new(string), LeaderID: voter.ReplicaID, LeaderEpoch: controller.LeaderEpoch, HighWatermark: end,
		CurrentVoters: []message.DescribeQuorumResponseReplica{voter}, Observers: []message.DescribeQuorumResponseReplica{},
	}
}
