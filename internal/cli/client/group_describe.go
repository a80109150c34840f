package client

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// GroupDetail is a group with its members and its progress.
type GroupDetail struct {
	Group
	Lag        int64            `json:"lag"` // of the partitions whose lag is known
	Members    []Member         `json:"members"`
	Partitions []GroupPartition `json:"partitions"`
}

// Member is a member of a group of any type.
type Member struct {
	ID         string           `json:"member_id"`
	InstanceID *string          `json:"instance_id"`
	ClientID   string           `json:"client_id"`
	Host       string           `json:"host"`
	Assignment []TopicPartition `json:"assignment"` // in a streams group, the input of the active tasks
}

// GroupPartition is a group's progress in one partition. Unknown values are nil.
type GroupPartition struct {
	TopicPartition
	Offset *int64 `json:"offset"`
	Start  *int64 `json:"start_offset"`
	End    *int64 `json:"end_offset"`
	Lag    *int64 `json:"lag"` // as in kaasd_group_lag: never negative, and without deleted records
}

// DescribeGroup returns the members of g, and the partitions that are assigned or have an
// offset. With an error, it returns the parts that it could read.
func (c *Cluster) DescribeGroup(ctx context.Context, g Group) (GroupDetail, error) {
	d := GroupDetail{Group: g, Members: []Member{}, Partitions: []GroupPartition{}}
	members, err := c.members(ctx, g)
	if err != nil {
		return d, c.RequestError("the request to describe group "+g.Name, err)
	}
	d.Members = append(d.Members, members...)
	slices.SortFunc(d.Members, func(x, y Member) int { return cmp.Or(cmp.Compare(x.ClientID, y.ClientID), cmp.Compare(x.ID, y.ID)) })

	var offsets, lags Offsets
	if g.IsShare() {
		offsets, lags, err = c.shareOffsets(ctx, g.Name)
	} else {
		offsets, err = c.GroupOffsets(ctx, g)
	}
	all := Offsets{}
	maps.Copy(all, offsets)
	for _, m := range members {
		for _, p := range m.Assignment {
			all[p] = 0
		}
	}
	starts, startErr := c.listOffsets(ctx, c.admin().ListStartOffsets, all)
	ends, endErr := c.listOffsets(ctx, c.admin().ListEndOffsets, all)
	for _, p := range all.Sorted() {
		row := GroupPartition{p, offsets.Get(p), starts.Get(p), ends.Get(p), lags.Get(p)}
		if !g.IsShare() {
			row.Lag = lagOf(row.Offset, row.Start, row.End)
		}
		if row.Lag != nil {
			d.Lag += *row.Lag
		}
		d.Partitions = append(d.Partitions, row)
	}
	return d, cmp.Or(err, startErr, endErr)
}

// Get returns nil if p has no offset.
func (o Offsets) Get(p TopicPartition) *int64 {
	if offset, ok := o[p]; ok {
		return &offset
	}
	return nil
}

type offsetLister func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error)

func (c *Cluster) listOffsets(ctx context.Context, list offsetLister, partitions Offsets) (Offsets, error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	var topics kadm.TopicsSet
	for p := range partitions {
		topics.Add(p.Topic)
	}
	listed, err := list(ctx, topics.Topics()...)
	offsets := Offsets{}
	listed.Each(func(o kadm.ListedOffset) {
		if o.Err == nil {
			offsets[TopicPartition{o.Topic, o.Partition}] = o.Offset
		}
	})
	return offsets, c.RequestError("the request for the start and end offsets", cmp.Or(err, listed.Error()))
}

func (c *Cluster) members(ctx context.Context, g Group) (members []Member, err error) {
	switch g.Type {
	case "consumer":
		described, err := c.admin().DescribeConsumerGroups(ctx, g.Name)
		for _, m := range described[g.Name].Members {
			members = append(members, Member{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, flatten(m.Assignment)})
		}
		return members, cmp.Or(err, described[g.Name].Err)
	case "share":
		described, err := c.admin().DescribeShareGroups(ctx, g.Name)
		for _, m := range described[g.Name].Members {
			members = append(members, Member{m.MemberID, nil, m.ClientID, m.ClientHost, flatten(m.Assignment)})
		}
		return members, cmp.Or(err, described[g.Name].Err)
	case "streams":
		return c.streamsMembers(ctx, g.Name)
	}
	described, err := c.admin().DescribeGroups(ctx, g.Name)
	for _, m := range described[g.Name].Members {
		var assigned kadm.TopicsSet
		if a, ok := m.Assigned.AsConsumer(); ok {
			for _, t := range a.Topics {
				assigned.Add(t.Topic, t.Partitions...)
			}
		}
		members = append(members, Member{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, flatten(assigned)})
	}
	return members, cmp.Or(err, described[g.Name].Err)
}

// streamsMembers finds the coordinator itself, because kgo does not route this request.
func (c *Cluster) streamsMembers(ctx context.Context, group string) (members []Member, err error) {
	coordinator := c.admin().FindGroupCoordinators(ctx, group)[group]
	if coordinator.Err != nil {
		return nil, coordinator.Err
	}
	req := kmsg.StreamsGroupDescribeRequest{Groups: []string{group}}
	resp, err := req.RequestWith(ctx, c.Broker(int(coordinator.NodeID)))
	if err != nil {
		return nil, err
	}
	for _, g := range resp.Groups {
		if g.ErrorCode != 0 {
			return nil, &kadm.ErrAndMessage{Err: kerr.ErrorForCode(g.ErrorCode), ErrMessage: *cmp.Or(g.ErrorMessage, new(""))}
		}
		inputs := inputTopics(g.Topology)
		for _, m := range g.Members {
			var assigned kadm.TopicsSet
			for _, tasks := range m.Assignment.ActiveTasks {
				for _, topic := range inputs[tasks.SubtopologyID] {
					assigned.Add(topic, tasks.Partitions...)
				}
			}
			members = append(members, Member{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, flatten(assigned)})
		}
	}
	return members, nil
}

// inputTopics returns the topics that each subtopology reads.
func inputTopics(topology *kmsg.StreamsGroupDescribeResponseGroupTopology) map[string][]string {
	if topology == nil {
		return nil
	}
	inputs := map[string][]string{}
	for _, s := range topology.Subtopologies {
		topics := s.SourceTopics
		for _, t := range s.RepartitionSourceTopics {
			topics = append(topics, t.Topic)
		}
		inputs[s.SubtopologyID] = topics
	}
	return inputs
}

func flatten(set kadm.TopicsSet) []TopicPartition {
	partitions := []TopicPartition{}
	set.Each(func(topic string, index int32) { partitions = append(partitions, TopicPartition{topic, index}) })
	slices.SortFunc(partitions, TopicPartition.Compare)
	return partitions
}
