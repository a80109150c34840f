package handlers

import (
	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// ElectLeaders (key 43, KIP-183, KIP-460): v0-2, flexible from v2. Each partition has
// one replica and gets a leader automatically, so no election ever takes place.
func (h *Handlers) electLeaders(c *call, req *message.ElectLeadersRequest) (*message.ElectLeadersResponse, error) {
	topics, err := electionTopics.distinct(req.TopicPartitions)
	if err != nil {
		return nil, err
	}
	resp := &message.ElectLeadersResponse{ReplicaElectionResults: []message.ElectLeadersResponseTopic{}}
	requestErr := c.checkElection(req)
	resp.ErrorCode = c.code(requestErr)
	if req.TopicPartitions == nil && requestErr == nil { // null means all topics; partitions that need no election are omitted
		if err := c.prepareResponse(len(c.image.Topics()) * metadataItemBytes); err != nil {
			return nil, err
		}
		for _, t := range c.image.Topics() {
			resp.ReplicaElectionResults = append(resp.ReplicaElectionResults,
				message.ElectLeadersResponseTopic{Topic: t.Name, PartitionResult: []message.ElectLeadersResponsePartition{}})
		}
	}
	for _, requested := range topics {
		out := message.ElectLeadersResponseTopic{Topic: requested.Topic, PartitionResult: []message.ElectLeadersResponsePartition{}}
		for _, index := range requested.Partitions {
			err := requestErr
			if err == nil {
				err = c.elect(requested.Topic, index, req.ElectionType)
			}
			out.PartitionResult = append(out.PartitionResult, message.ElectLeadersResponsePartition{
				PartitionID: index, ErrorCode: c.code(err), ErrorMessage: errorMessage(err),
			})
		}
		resp.ReplicaElectionResults = append(resp.ReplicaElectionResults, out)
	}
	return resp, nil
}

var electionTopics = topicList[message.ElectLeadersTopic, int32, string]{
	name:       func(t *message.ElectLeadersTopic) string { return t.Topic },
	partitions: func(t *message.ElectLeadersTopic) *[]int32 { return &t.Partitions },
	index:      plainIndex,
}

// Election types (KIP-460).
const (
	preferredElection = 0
	uncleanElection   = 1
)

func (c *call) checkElection(req *message.ElectLeadersRequest) error {
	if err := c.authorize(kafka.OpAlter, kafka.Cluster); err != nil {
		return err
	}
	if req.ElectionType != preferredElection && req.ElectionType != uncleanElection {
		return kafka.Errorf(kafka.InvalidRequest, "unknown election type %d: use 0 (preferred) or 1 (unclean)", req.ElectionType)
	}
	return nil
}

// elect returns the reason why no election takes place.
func (c *call) elect(topic string, index int32, electionType int8) error {
	t, err := c.knownPartition(topic, index)
	if err != nil {
		return err
	}
	if leader := c.h.Cluster.Assignment(t.ID, index).Leader; leader != cluster.NoBroker {
		return kafka.Errorf(kafka.ElectionNotNeeded, "broker %d already leads the partition", leader)
	}
	code := kafka.PreferredLeaderNotAvailable
	if electionType == uncleanElection {
		code = kafka.EligibleLeadersNotAvailable
	}
	return kafka.Errorf(code, "no broker has loaded the partition yet")
}
