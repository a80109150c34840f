package handlers

import (
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// CreatePartitions (key 37, KIP-195, KIP-599): v0-3, flexible from v2. The added
// partitions are charged to controller_mutation_rate. From v3, a client in debt gets
// THROTTLING_QUOTA_EXCEEDED.
//
// Differs from Kafka: validate_only requests are not charged.
func (h *Handlers) createPartitions(c *call, req *message.CreatePartitionsRequest) (*message.CreatePartitionsResponse, error) {
	if err := checkItemCount(len(req.Topics)); err != nil {
		return nil, err
	}
	names := make([]string, 0, len(req.Topics))
	for _, t := range req.Topics {
		names = append(names, t.Name)
	}
	errs := c.growAll(req, duplicateNames(names))
	resp := &message.CreatePartitionsResponse{Results: []message.CreatePartitionsResponseResult{}}
	for i := range firstOccurrences(names) {
		resp.Results = append(resp.Results, message.CreatePartitionsResponseResult{
			Name: names[i], ErrorCode: c.code(errs[i]), ErrorMessage: c.limitMessage(errs[i]),
		})
	}
	return resp, nil
}

// growAll adds the partitions in one commit and returns an error or nil for each topic.
func (c *call) growAll(req *message.CreatePartitionsRequest, duplicates map[string]bool) []error {
	errs, grown := make([]error, len(req.Topics)), make([]*metadata.Topic, len(req.Topics))
	var added int64
	for i, requested := range req.Topics {
		errs[i] = c.checkGrow(requested.Name, duplicates)
		if t, exists := c.image.Topic(requested.Name); errs[i] == nil && exists {
			added += max(int64(requested.Count)-int64(t.Partitions), 0)
		}
	}
	failRemaining(errs, c.checkRequestPartitions(added))
	growth := partitionGrowth{partitions: c.h.Partitions}
	c.updateEach(errs, req.ValidateOnly, func(d *metadata.Draft, i int) error {
		err := c.growOne(d, &growth, req.Topics[i], req.ValidateOnly)
		grown[i], _ = d.Topic(req.Topics[i].Name)
		return err
	})
	if req.ValidateOnly {
		return errs
	}
	growth.report(c.owner())
	for i, t := range grown {
		if errs[i] != nil {
			continue
		}
		c.logTopic("partitions added", t, zap.Int32("before", c.previousCount(t)))
		manual, added := placement{}, req.Topics[i].Assignments
		for j, a := range added {
			manual.add(t, t.Partitions-int32(len(added)-j), a.BrokerIDs)
		}
		errs[i] = c.place(manual)
	}
	c.awaitLeaders(grown, errs, req.TimeoutMs)
	return errs
}

// previousCount returns the partition count of t when the request arrived.
func (c *call) previousCount(t *metadata.Topic) int32 {
	if was, ok := c.image.TopicByID(t.ID); ok {
		return was.Partitions
	}
	return 0
}

func (c *call) checkGrow(name string, duplicates map[string]bool) error {
	if duplicates[name] {
		return errDuplicateTopic(name)
	}
	return c.authorize(kafka.OpAlter, kafka.TopicResource(name))
}

func (c *call) growOne(d *metadata.Draft, growth *partitionGrowth, requested message.CreatePartitionsTopic, validateOnly bool) error {
	t, ok := d.Topic(requested.Name)
	if !ok {
		return errNotStored(requested.Name, errUnknownTopic)
	}
	change := metadata.PartitionsAdded{ID: t.ID, Partitions: requested.Count}
	if requested.Count <= t.Partitions {
		return d.Add(change) // which explains why that is invalid
	}
	added := requested.Count - t.Partitions
	if err := growth.check(d, t.Name, t.Origin.Creator, added); err != nil {
		return err
	}
	if requested.Assignments != nil && len(requested.Assignments) != int(added) {
		return kafka.Errorf(kafka.InvalidReplicaAssignment, "the request adds %d partitions but has %d replica assignments", added, len(requested.Assignments))
	}
	for _, a := range requested.Assignments {
		if err := c.h.checkReplicas(a.BrokerIDs); err != nil {
			return err
		}
	}
	if !validateOnly {
		if err := c.chargeMutation(t.Name, added); err != nil {
			return err
		}
	}
	return growth.add(change)
}
