package handlers

import (
	"cmp"
	"context"
	"slices"

	"kaasd/internal/codec/message"
	"kaasd/internal/group"
	"kaasd/internal/group/epoch"
	"kaasd/internal/group/streams"
	"kaasd/internal/kafka"
)

// Values of TopologyDescriptionStatus.
const (
	graphNotStored = 1
	graphError     = 2
	graphAvailable = 3
)

// StreamsGroupDescribe (key 89, KIP-1071, KIP-1331, KIP-1357): v0-1, always flexible.
// The client needs the Describe permission on all topics of the topology.
func (h *Handlers) streamsGroupDescribe(c *call, req *message.StreamsGroupDescribeRequest) (*message.StreamsGroupDescribeResponse, error) {
	groups, err := distinctNames(req.GroupIDs)
	if err != nil {
		return nil, err
	}
	if err := c.reserveForGroups(groups, (*group.Coordinator).MemberBytes); err != nil {
		return nil, err
	}
	resp := &message.StreamsGroupDescribeResponse{Groups: make([]message.StreamsGroupDescribeGroup, len(groups))}
	c.forEach(len(groups), func(i int) {
		name := groups[i]
		g, err := c.describeStreamsGroup(name, req.IncludeTopologyDescription)
		g.GroupID, g.ErrorCode, g.ErrorMessage, g.AuthorizedOperations = name, c.code(err), errorMessage(err), message.NoOperations
		if err == nil && req.IncludeAuthorizedOperations {
			g.AuthorizedOperations = c.operations(kafka.GroupResource(name))
		}
		resp.Groups[i] = g
	})
	return resp, nil
}

func (c *call) describeStreamsGroup(name string, withGraph bool) (out message.StreamsGroupDescribeGroup, err error) {
	if err := cmp.Or(c.admitStreamsGroup(kafka.OpDescribe, name), checkDescribedGroup(name)); err != nil {
		return out, err
	}
	var d streams.Description
	c.awaitGroup(func(ctx context.Context) { d, err = c.h.Groups.For(name).DescribeStreams(ctx, c.now, name) })
	if err != nil {
		return out, err
	}
	if c.authorizeDescribeAll(d.Topology.Topics) != nil {
		return out, errHiddenTopics
	}
	out = message.StreamsGroupDescribeGroup{GroupState: d.State, GroupEpoch: d.Epoch, AssignmentEpoch: d.AssignmentEpoch,
		Topology: describeTopology(&d), AssignorName: new(streams.Assignor)}
	for _, m := range d.Members {
		out.Members = append(out.Members, message.StreamsGroupDescribeMember{
			MemberID: m.ID, MemberEpoch: m.Epoch, InstanceID: orNull(m.InstanceID), RackID: orNull(m.Rack), ClientID: m.ClientID, ClientHost: m.Host,
			TopologyEpoch: m.Details.TopologyEpoch, ProcessID: m.Process, UserEndpoint: m.Details.Endpoint, ClientTags: m.Details.Tags,
			TaskOffsets: m.Details.Offsets, TaskEndOffsets: m.Details.EndOffsets,
			Assignment: streamsAssignment(m.Assigned), TargetAssignment: streamsAssignment(m.Target),
		})
	}
	if withGraph {
		out.TopologyDescription, out.TopologyDescriptionStatus = decodeGraph(d.Graph)
	}
	return out, nil
}

func describeTopology(d *streams.Description) *message.StreamsGroupDescribeTopology {
	withCounts := func(topics []message.StreamsTopicInfo) []message.StreamsTopicInfo {
		topics = slices.Clone(topics)
		for i := range topics {
			topics[i].Partitions = d.Partitions[topics[i].Name]
		}
		return topics
	}
	out := &message.StreamsGroupDescribeTopology{Epoch: d.Topology.Epoch, Subtopologies: []message.StreamsGroupDescribeSubtopology{}}
	for _, s := range d.Topology.Subtopologies {
		out.Subtopologies = append(out.Subtopologies, message.StreamsGroupDescribeSubtopology{
			SubtopologyID: s.SubtopologyID, SourceTopics: s.SourceTopics, RepartitionSinkTopics: s.RepartitionSinkTopics,
			StateChangelogTopics: withCounts(s.StateChangelogTopics), RepartitionSourceTopics: withCounts(s.RepartitionSourceTopics),
		})
	}
	return out
}

func decodeGraph(data []byte) (graph *message.StreamsGraph, status int8) {
	if len(data) == 0 {
		return nil, graphNotStored
	}
	graph = new(message.StreamsGraph)
	if epoch.Decode(data, graph) != nil {
		return nil, graphError
	}
	return graph, graphAvailable
}
