package handlers

import (
	"cmp"
	"context"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/group/consumer"
	"kaasd/internal/group/epoch"
	"kaasd/internal/kafka"
)

// ConsumerGroupDescribe (key 69, KIP-848, KIP-1099): v0-1, always flexible. A group of
// another type is GROUP_ID_NOT_FOUND, which makes clients fall back to DescribeGroups.
// The client needs the Describe permission on all assigned topics.
func (h *Handlers) consumerGroupDescribe(c *call, req *message.ConsumerGroupDescribeRequest) (*message.ConsumerGroupDescribeResponse, error) {
	groups, err := distinctNames(req.GroupIDs)
	if err != nil {
		return nil, err
	}
	if err := c.reserveForGroups(groups, (*group.Coordinator).MemberBytes); err != nil {
		return nil, err
	}
	resp := &message.ConsumerGroupDescribeResponse{Groups: make([]message.ConsumerGroupDescribeGroup, len(groups))}
	c.forEach(len(groups), func(i int) {
		name := groups[i]
		g, err := c.describeConsumerGroup(name)
		g.GroupID, g.ErrorCode, g.ErrorMessage, g.AuthorizedOperations = name, c.code(err), errorMessage(err), message.NoOperations
		if err == nil && req.IncludeAuthorizedOperations {
			g.AuthorizedOperations = c.operations(kafka.GroupResource(name))
		}
		resp.Groups[i] = g
	})
	return resp, nil
}

func (c *call) describeConsumerGroup(name string) (out message.ConsumerGroupDescribeGroup, err error) {
	if err := cmp.Or(c.admitConsumerGroup(kafka.OpDescribe, name), checkDescribedGroup(name)); err != nil {
		return out, err
	}
	var d consumer.Description
	c.awaitGroup(func(ctx context.Context) { d, err = c.h.Groups.For(name).DescribeConsumer(ctx, c.now, name) })
	if err != nil {
		return out, err
	}
	members := make([]message.ConsumerGroupDescribeMember, len(d.Members))
	for i := range members {
		if members[i], err = c.describeConsumer(&d.Members[i]); err != nil {
			return out, err
		}
	}
	return message.ConsumerGroupDescribeGroup{
		GroupState: d.State, GroupEpoch: d.Epoch, AssignmentEpoch: d.AssignmentEpoch, AssignorName: d.Assignor, Members: members}, nil
}

func (c *call) describeConsumer(m *consumer.Member) (out message.ConsumerGroupDescribeMember, err error) {
	out = message.ConsumerGroupDescribeMember{
		MemberID: m.ID, InstanceID: orNull(m.InstanceID), RackID: orNull(m.Rack), MemberEpoch: m.Epoch, ClientID: m.ClientID, ClientHost: m.Host,
		SubscribedTopicNames: m.Details.Names, SubscribedTopicRegex: &m.Details.Regex,
	}
	if !m.Classic {
		out.MemberType = 1
	}
	if out.Assignment, err = c.describeConsumerAssignment(m.Held()); err == nil {
		out.TargetAssignment, err = c.describeConsumerAssignment(m.Target)
	}
	return out, err
}

// describeConsumerAssignment omits deleted topics.
func (c *call) describeConsumerAssignment(s epoch.Set) (out message.ConsumerGroupDescribeAssignment, err error) {
	for r, partitions := range s.ByResource() {
		t, exists := c.topics().TopicByID(r.Topic)
		if !exists {
			continue
		}
		if !c.mayDescribeTopic(t.Name) {
			return out, errHiddenTopics
		}
		out.TopicPartitions = append(out.TopicPartitions, message.ConsumerGroupDescribeTopic{TopicID: t.ID, TopicName: t.Name, Partitions: partitions})
	}
	return out, nil
}
