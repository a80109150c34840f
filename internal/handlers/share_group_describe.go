package handlers

import (
	"cmp"
	"context"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
)

// ShareGroupDescribe (key 77, KIP-932): v1, flexible. The client needs the Describe
// permission on all assigned topics.
func (h *Handlers) shareGroupDescribe(c *call, req *message.ShareGroupDescribeRequest) (*message.ShareGroupDescribeResponse, error) {
	groups, err := distinctNames(req.GroupIDs)
	if err != nil {
		return nil, err
	}
	if err := c.reserveForGroups(groups, (*group.Coordinator).MemberBytes); err != nil {
		return nil, err
	}
	resp := &message.ShareGroupDescribeResponse{Groups: make([]message.ShareGroupDescribeGroup, len(groups))}
	c.forEach(len(groups), func(i int) {
		name := groups[i]
		g, err := c.describeShareGroup(name)
		g.GroupID, g.ErrorCode, g.ErrorMessage, g.AuthorizedOperations = name, c.code(err), errorMessage(err), message.NoOperations
		if err == nil && req.IncludeAuthorizedOperations {
			g.AuthorizedOperations = c.operations(kafka.GroupResource(name))
		}
		resp.Groups[i] = g
	})
	return resp, nil
}

func (c *call) describeShareGroup(name string) (out message.ShareGroupDescribeGroup, err error) {
	if err := cmp.Or(c.admitShareGroup(kafka.OpDescribe, name), checkDescribedGroup(name)); err != nil {
		return out, err
	}
	var d share.Description
	c.awaitGroup(func(ctx context.Context) { d, err = c.h.Groups.For(name).DescribeShare(ctx, c.now, name) })
	if err != nil {
		return out, err
	}
	members := make([]message.ShareGroupDescribeMember, len(d.Members))
	for i, m := range d.Members {
		assigned, err := c.describeConsumerAssignment(m.Assigned)
		if err != nil {
			return out, err
		}
		var assignment message.ShareGroupDescribeAssignment
		for _, t := range assigned.TopicPartitions {
			assignment.TopicPartitions = append(assignment.TopicPartitions, message.ShareGroupDescribeTopic(t))
		}
		members[i] = message.ShareGroupDescribeMember{MemberID: m.ID, RackID: orNull(m.Rack), MemberEpoch: m.Epoch,
			ClientID: m.ClientID, ClientHost: m.Host, SubscribedTopicNames: m.Details.Topics(), Assignment: assignment}
	}
	return message.ShareGroupDescribeGroup{
		GroupState: d.State, GroupEpoch: d.Epoch, AssignmentEpoch: d.AssignmentEpoch, AssignorName: share.AssignorName, Members: members}, nil
}
