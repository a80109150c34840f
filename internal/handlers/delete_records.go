package handlers

import (
	"context"
	"slices"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// DeleteRecords (key 21, KIP-107): v0-2, flexible from v2. The new log start offset is
// durable before the response is sent. Offset -1 means the high watermark.
func (h *Handlers) deleteRecords(c *call, req *message.DeleteRecordsRequest) (*message.DeleteRecordsResponse, error) {
	req.Topics = slices.DeleteFunc(req.Topics, func(t message.DeleteRecordsTopic) bool { return len(t.Partitions) == 0 })
	resp := &message.DeleteRecordsResponse{Topics: make([]message.DeleteRecordsResponseTopic, len(req.Topics))}
	var items []partitionItem
	for i := range req.Topics {
		requested, out := &req.Topics[i], &resp.Topics[i]
		out.Name = requested.Name
		out.Partitions = make([]message.DeleteRecordsResponsePartition, len(requested.Partitions))
		for j := range requested.Partitions {
			items = append(items, partitionItem{i, j})
		}
	}
	c.forEach(len(items), func(n int) {
		i, j := items[n].topic, items[n].partition
		requested, out := &req.Topics[i], &resp.Topics[i]
		p := &requested.Partitions[j]
		low, err := h.deleteBefore(c, requested.Name, p, req.TimeoutMs)
		out.Partitions[j] = message.DeleteRecordsResponsePartition{
			PartitionIndex: p.PartitionIndex, LowWatermark: low, ErrorCode: c.code(err),
		}
	})
	return resp, nil
}

func (h *Handlers) deleteBefore(c *call, topic string, p *message.DeleteRecordsPartition, timeoutMs int32) (low int64, err error) {
	t, err := c.topic(topic, kafka.TopicID{}, false, kafka.OpDelete)
	if err != nil {
		return -1, err
	}
	if kafka.IsInternalTopic(t.Name) {
		return -1, kafka.Errorf(kafka.InvalidTopic, "cannot delete records of internal topic %q", t.Name)
	}
	log, err := c.partition(t, p.PartitionIndex)
	if err != nil {
		return -1, err
	}
	if t.Settings.CompactOnly {
		return -1, kafka.Errorf(kafka.PolicyViolation, "cannot delete records of topic %q: its cleanup.policy is compact without delete", t.Name)
	}
	ctx := c.ctx
	if h.clustered() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, c.now.Add(uploadTimeout(timeoutMs)))
		defer cancel()
	}
	c.yield(func() { low, err = log.DeleteRecords(ctx, p.Offset) })
	if err != nil && ctx.Err() != nil {
		err = kafka.Hide(kafka.RequestTimedOut, err)
	}
	if err != nil {
		return -1, err
	}
	return low, nil
}
