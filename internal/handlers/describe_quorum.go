package handlers

import (
	"kaasd/internal/codec/message"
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
func (h *Handlers) describeQuorum(c *call, req *message.DescribeQuorumRequest) (*message.DescribeQuorumResponse, error) {
	resp := &message.DescribeQuorumResponse{
		ErrorMessage: new(string), Topics: []message.DescribeQuorumResponseTopic{}, Nodes: []message.DescribeQuorumResponseNode{},
	}
	if err := c.authorizeListing(kafka.OpDescribe); err != nil {
		resp.ErrorCode, resp.ErrorMessage = c.code(err), errorMessage(err)
		return resp, nil
	}
	for _, requested := range req.Topics {
		out := message.DescribeQuorumResponseTopic{TopicName: requested.TopicName, Partitions: []message.DescribeQuorumResponsePartition{}}
		for _, p := range requested.Partitions {
			out.Partitions = append(out.Partitions, c.quorum(requested.TopicName, p.PartitionIndex))
		}
		resp.Topics = append(resp.Topics, out)
	}
	leader := c.controller()
	e := c.endpoint(leader)
	resp.Nodes = append(resp.Nodes, message.DescribeQuorumResponseNode{NodeID: int32(leader),
		Listeners: []message.DescribeQuorumResponseListener{{Name: e.Listener, Host: e.Host, Port: uint16(e.Port)}}})
	return resp, nil
}

func (c *call) quorum(topic string, index int32) message.DescribeQuorumResponsePartition {
	if c.localTopic(topic) != quorumTopic || index != 0 {
		err := kafka.Errorf(kafka.UnknownTopicOrPartition, "only partition 0 of %s has a quorum", quorumTopic)
		return message.DescribeQuorumResponsePartition{PartitionIndex: index, ErrorCode: c.code(err), ErrorMessage: errorMessage(err)}
	}
	now, end := c.now.UnixMilli(), c.h.Metadata.End()
	if c.names != nil {
		end = -1 // it counts the changes of all tenants
	}
	controller := c.h.Cluster.Controller()
	voter := message.DescribeQuorumResponseReplica{ReplicaID: int32(c.controller()), LogEndOffset: end, LastFetchTimestamp: now, LastCaughtUpTimestamp: now}
	return message.DescribeQuorumResponsePartition{
		PartitionIndex: index, ErrorMessage: new(string), LeaderID: voter.ReplicaID, LeaderEpoch: controller.LeaderEpoch, HighWatermark: end,
		CurrentVoters: []message.DescribeQuorumResponseReplica{voter}, Observers: []message.DescribeQuorumResponseReplica{},
	}
}
