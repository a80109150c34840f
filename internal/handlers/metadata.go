package handlers

import (
	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// Metadata (key 3, KIP-430, KIP-516): v0-13, flexible from v9, topic IDs from v12.
// Addresses are those of the listener that received the request.
//
// Differs from Kafka:
//   - The response that triggers auto-creation describes the topic, unless that name was
//     just deleted (Kafka: UNKNOWN_TOPIC_OR_PARTITION until the creation completes).
//   - It waits for the leaders of moving partitions (move.go).
//   - __consumer_offsets is described only if the request names it.
//   - A topic with neither name nor ID is UNKNOWN_TOPIC_ID (Kafka: UNKNOWN_SERVER_ERROR).
func (h *Handlers) metadata(c *call, req *message.MetadataRequest) (*message.MetadataResponse, error) {
	if rejected := c.rejectTopicIDs(req); rejected != nil {
		return rejected, nil
	}
	topics, err := distinct(req.Topics, refOf)
	if err != nil {
		return nil, err
	}
	resp := &message.MetadataResponse{ClusterID: new(h.Cluster.ID()), ClusterAuthorizedOperations: message.NoOperations}
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = c.clusterOperations()
	}
	var bytes int
	if req.Topics == nil || c.header.Version == 0 && len(req.Topics) == 0 {
		listed, partitions := c.listedCounts()
		bytes = (listed + partitions) * metadataItemBytes
		if err := c.prepareResponse(bytes); err != nil {
			return nil, err
		}
		resp.Topics = c.allTopics(req)
	} else {
		var withheld map[string]bool
		if req.AllowAutoTopicCreation && c.image.Broker.AutoCreateTopics {
			withheld = c.autoCreate(topics)
		}
		bytes = c.countMetadataItems(topics) * metadataItemBytes
		if err := c.reserve(bytes, smallResponse); err != nil {
			return nil, err
		}
		resp.Topics = c.requestedTopics(topics, withheld, req)
	}
	if err := c.awaitMetadataLeaders(resp.Topics, bytes); err != nil {
		return nil, err
	}
	resp.Brokers = c.listedBrokers()
	resp.ControllerID = int32(c.controller())
	c.markLeaderless(resp)
	return resp, nil
}

// awaitMetadataLeaders fills in the leaders of the listed partitions that are moving.
func (c *call) awaitMetadataLeaders(topics []message.MetadataResponseTopic, bytes int) error {
	leaderless := func() (logs []cluster.LogID) {
		for _, t := range topics {
			for i := range t.Partitions {
				if p := &t.Partitions[i]; p.LeaderID == int32(cluster.NoBroker) {
					logs = append(logs, cluster.LogID{Topic: t.TopicID, Partition: p.PartitionIndex})
				}
			}
		}
		return logs
	}
	return c.awaitListedLeaders(bytes, leaderless, func() {
		for _, listed := range topics {
			if t, ok := c.topics().TopicByID(listed.TopicID); ok {
				c.describeLeaders(t, listed.Partitions)
			}
		}
	})
}

// markLeaderless sets the error of each partition whose leader is not among the
// response's brokers.
func (c *call) markLeaderless(resp *message.MetadataResponse) {
	if !c.h.clustered() {
		return
	}
	listed := make(map[int32]bool, len(resp.Brokers))
	for _, b := range resp.Brokers {
		listed[b.NodeID] = true
	}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; !listed[p.LeaderID] {
				p.ErrorCode, p.LeaderID, p.OfflineReplicas = c.code(errNoLeader), int32(cluster.NoBroker), p.ReplicaNodes
			}
		}
	}
}

// rejectTopicIDs returns an error response if a v10 or v11 request uses topic IDs. These
// versions have the field but do not support it.
func (c *call) rejectTopicIDs(req *message.MetadataRequest) *message.MetadataResponse {
	if v := c.header.Version; v != 10 && v != 11 {
		return nil
	}
	wrong := false
	for _, t := range req.Topics {
		wrong = wrong || t.Name == nil || !t.TopicID.IsZero()
	}
	if !wrong {
		return nil
	}
	resp := &message.MetadataResponse{ControllerID: -1, ClusterAuthorizedOperations: message.NoOperations}
	err := kafka.Errorf(kafka.InvalidRequest, "topic IDs require Metadata v12 or later")
	for _, t := range req.Topics {
		topic := unknownTopic(t.Name, t.TopicID, c.code(err))
		if t.Name == nil {
			topic.Name = new(string) // not nullable before v12
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// metadataItemBytes is the memory per topic or partition of a response.
const metadataItemBytes = 128

// countMetadataItems returns the number of topics and partitions in the response.
func (c *call) countMetadataItems(requested []message.MetadataRequestTopic) int {
	n := len(requested)
	for i := range requested {
		if t, ok := refOf(&requested[i]).find(c.topics()); ok {
			n += int(t.Partitions)
		}
	}
	return n
}

// allTopics describes the topics that the client is authorized to see.
func (c *call) allTopics(req *message.MetadataRequest) []message.MetadataResponseTopic {
	listed := c.listedTopics()
	topics := make([]message.MetadataResponseTopic, 0, len(listed))
	for _, t := range listed {
		if c.isAuthorized(kafka.OpDescribe, kafka.TopicResource(t.Name)) {
			topics = append(topics, c.describeTopic(t, req))
		}
	}
	return topics
}

// refOf returns a topic's reference. The ID takes precedence over the name.
func refOf(requested *message.MetadataRequestTopic) topicRef {
	if requested.Name == nil || !requested.TopicID.IsZero() {
		return topicRef{id: requested.TopicID}
	}
	return topicRef{name: *requested.Name, named: true}
}

// requestedTopics describes the topics in request order, and reports the withheld ones as
// unknown.
func (c *call) requestedTopics(
	requested []message.MetadataRequestTopic, withheld map[string]bool, req *message.MetadataRequest,
) []message.MetadataResponseTopic {
	topics := make([]message.MetadataResponseTopic, 0, len(requested))
	for i := range requested {
		switch ref := refOf(&requested[i]); {
		case withheld[ref.name]:
			topics = append(topics, c.missingTopic(ref.name, errUnknownTopic, req))
		case ref.named:
			topics = append(topics, c.topicByName(ref.name, req))
		default:
			topics = append(topics, c.topicByID(ref.id, req))
		}
	}
	return topics
}

func (c *call) topicByID(id kafka.TopicID, req *message.MetadataRequest) message.MetadataResponseTopic {
	t, ok := c.topics().TopicByID(id)
	if !ok {
		return unknownTopic(nil, id, c.code(errUnknownTopicID))
	}
	if err := c.authorize(kafka.OpDescribe, kafka.TopicResource(t.Name)); err != nil {
		return unknownTopic(nil, id, c.code(err))
	}
	return c.describeTopic(t, req)
}

func (c *call) topicByName(name string, req *message.MetadataRequest) message.MetadataResponseTopic {
	err := c.authorize(kafka.OpDescribe, kafka.TopicResource(name))
	if err == nil {
		if t, ok := c.topics().Topic(name); ok {
			return c.describeTopic(t, req)
		}
		return c.missingTopic(name, c.missingTopicError(name, req), req)
	}
	return unknownTopic(&name, kafka.TopicID{}, c.code(err))
}

// missingTopic builds the result for a topic that does not exist.
func (c *call) missingTopic(name string, err error, req *message.MetadataRequest) message.MetadataResponseTopic {
	topic := unknownTopic(&name, kafka.TopicID{}, c.code(err))
	if req.IncludeTopicAuthorizedOperations {
		topic.TopicAuthorizedOperations = c.operations(kafka.TopicResource(name))
	}
	return topic
}

// missingTopicError returns the reason why a topic cannot be auto-created, or else
// UNKNOWN_TOPIC_OR_PARTITION.
func (c *call) missingTopicError(name string, req *message.MetadataRequest) error {
	if err := kafka.CheckTopicName(name); err != nil {
		return err
	}
	if req.AllowAutoTopicCreation && c.image.Broker.AutoCreateTopics && !c.isNeverAutoCreated(name) {
		if err := c.authorizeCreate(name); err != nil {
			return err
		}
		if err := c.checkNewTopic(c.image, name); err != nil {
			return err
		}
	}
	return errUnknownTopic
}

// unknownTopic builds the result for a topic with an error.
func unknownTopic(name *string, id kafka.TopicID, code kafka.Code) message.MetadataResponseTopic {
	return message.MetadataResponseTopic{ErrorCode: code, Name: name, TopicID: id, TopicAuthorizedOperations: message.NoOperations}
}

func (c *call) describeTopic(t *metadata.Topic, req *message.MetadataRequest) message.MetadataResponseTopic {
	topic := message.MetadataResponseTopic{Name: &t.Name, TopicID: t.ID, IsInternal: isDerived(t), TopicAuthorizedOperations: message.NoOperations}
	if req.IncludeTopicAuthorizedOperations {
		topic.TopicAuthorizedOperations = c.operations(kafka.TopicResource(t.Name))
	}
	topic.Partitions = make([]message.MetadataResponsePartition, t.Partitions)
	c.describeLeaders(t, topic.Partitions)
	return topic
}

func (c *call) describeLeaders(t *metadata.Topic, partitions []message.MetadataResponsePartition) {
	assignment := c.assignmentsInRack(t)
	for i := range partitions {
		a := assignment(int32(i))
		partitions[i] = message.MetadataResponsePartition{
			PartitionIndex: int32(i), LeaderID: int32(a.Leader), LeaderEpoch: a.LeaderEpoch, ReplicaNodes: a.Replicas, IsrNodes: a.ISR,
			OfflineReplicas: offlineReplicas(a),
		}
	}
}
