package client

import (
	"cmp"
	"context"
)

// Topic describes a topic. In CreateTopic, a count of -1 selects the broker's default.
type Topic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
	Replicas   int16  `json:"replication_factor"`
}

// Topics returns the topics that the client may describe, sorted by name. It omits
// internal topics.
func (c *Cluster) Topics(ctx context.Context) ([]Topic, error) {
	details, err := c.admin().ListTopics(ctx)
	topics := []Topic{}
	for _, d := range details.Sorted() {
		topics = append(topics, Topic{d.Topic, int32(len(d.Partitions)), int16(d.Partitions.NumReplicas())})
	}
	return topics, c.RequestError("the request to list topics", err)
}

// CreateTopic creates a topic with optional configuration overrides.
func (c *Cluster) CreateTopic(ctx context.Context, t Topic, configs map[string]*string) error {
	request := "the creation of topic " + t.Name
	r, err := c.admin().CreateTopic(ctx, t.Partitions, t.Replicas, configs, t.Name)
	if r.Err != nil {
		return c.rejection(request, r.Err, r.ErrMessage)
	}
	return c.RequestError(request, err)
}

// DeleteTopic deletes a topic and its records.
func (c *Cluster) DeleteTopic(ctx context.Context, name string) error {
	request := "the deletion of topic " + name
	r, err := c.admin().DeleteTopic(ctx, name)
	if r.Err != nil {
		return c.rejection(request, r.Err, r.ErrMessage)
	}
	return c.RequestError(request, err)
}

// LastOffsets returns the last offset of each partition that is not empty.
func (c *Cluster) LastOffsets(ctx context.Context, topic string) (map[int32]int64, error) {
	starts, startErr := c.admin().ListStartOffsets(ctx, topic)
	ends, endErr := c.admin().ListEndOffsets(ctx, topic)
	if err := cmp.Or(startErr, endErr, starts.Error(), ends.Error()); err != nil {
		return nil, c.RequestError("the request for the offsets of topic "+topic, err)
	}
	last := map[int32]int64{}
	for partition, end := range ends[topic] {
		if end.Offset > starts[topic][partition].Offset {
			last[partition] = end.Offset - 1
		}
	}
	return last, nil
}
