package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Topic describes a topic. In CreateTopic, a count of -1 selects the broker's default.
type Topic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
	Replicas   int16  `json:"replication_factor"`
	Tenant     string `json:"tenant,omitempty"`     // set only for output
	Size       *int64 `json:"size_bytes,omitempty"` // of one replica; see TopicsWithSizes
}

// Topics returns the topics that the client may describe, sorted by name. It omits
// internal topics.
func (c *Cluster) Topics(ctx context.Context) ([]Topic, error) {
	topics, _, err := c.listTopics(ctx)
	return topics, err
}

// TopicsWithSizes is Topics with the size of each topic whose leaders all report theirs in time.
func (c *Cluster) TopicsWithSizes(ctx context.Context) ([]Topic, error) {
	topics, details, err := c.listTopics(ctx)
	if err != nil || len(topics) == 0 {
		return topics, err
	}
	ctx, cancel := context.WithTimeout(ctx, sizesTimeout)
	defer cancel()
	dirs, _ := c.admin().DescribeAllLogDirs(ctx, nil) // many logins and some brokers give no sizes
	for i := range topics {
		topics[i].Size = sizeOnLeaders(details[topics[i].Name], dirs)
	}
	return topics, nil
}

// sizesTimeout keeps a broker that is down from delaying a list for long.
const sizesTimeout = 5 * time.Second

// sizeOnLeaders returns nil unless dirs has every partition of the topic.
func sizeOnLeaders(topic kadm.TopicDetail, dirs kadm.DescribedAllLogDirs) *int64 {
	var size int64
	found := 0
	for _, p := range topic.Partitions {
		for _, dir := range dirs[p.Leader] {
			if stored, ok := dir.Topics[topic.Topic][p.Partition]; ok && !stored.IsFuture {
				size += stored.Size
				found++
			}
		}
	}
	if found != len(topic.Partitions) {
		return nil
	}
	return &size
}

func (c *Cluster) listTopics(ctx context.Context) ([]Topic, kadm.TopicDetails, error) {
	// The option bypasses kgo's cache, which lacks new topics and lists unknown ones that were requested.
	details, err := c.admin().ListTopics(kadm.WithAuthorizedOps(ctx))
	topics := []Topic{}
	for _, d := range details.Sorted() {
		topics = append(topics, Topic{Name: d.Topic, Partitions: int32(len(d.Partitions)), Replicas: int16(d.Partitions.NumReplicas())})
	}
	return topics, details, c.RequestError("the request to list topics", err)
}

// CreateTopic creates a topic with optional configuration overrides.
func (c *Cluster) CreateTopic(ctx context.Context, t Topic, configs map[string]*string) error {
	request := "the creation of topic " + t.Name
	return c.retryMutation(ctx, func() error {
		r, err := c.admin().CreateTopic(ctx, t.Partitions, t.Replicas, configs, t.Name)
		if r.Err != nil {
			return c.rejection(request, r.Err, r.ErrMessage)
		}
		return c.RequestError(request, err)
	})
}

// ValidateTopic checks that CreateTopic would succeed, and returns the values of all configs
// that the topic would have.
func (c *Cluster) ValidateTopic(ctx context.Context, t Topic, configs Configs) (map[string]string, error) {
	request := "the creation of topic " + t.Name
	var r kadm.CreateTopicResponse
	err := c.retryMutation(ctx, func() error { // Kafka charges a validation too
		results, err := c.admin().ValidateCreateTopics(ctx, t.Partitions, t.Replicas, configs, t.Name)
		r = results[t.Name]
		return cmp.Or(r.Err, err)
	})
	switch {
	case r.Err != nil:
		return nil, c.rejection(request, r.Err, r.ErrMessage)
	case err != nil:
		return nil, c.RequestError(request, err)
	case len(r.Configs) == 0:
		return nil, fmt.Errorf("%s does not say which configs topic %s would have "+
			"(allow DescribeConfigs on it, or create it first)", c.Address, t.Name)
	}
	values := map[string]string{}
	for key, config := range r.Configs {
		values[key] = config.MaybeValue()
	}
	return values, nil
}

// CanCreateAll reports whether each name either exists, or can be created like t beside all the others.
// It asks only kaasd, because Kafka would charge that to the mutation quota which the creation needs.
func (c *Cluster) CanCreateAll(ctx context.Context, names []string, t Topic, configs Configs) bool {
	if c.Identify(ctx).QuotaModel == "" {
		return false
	}
	results, err := c.admin().ValidateCreateTopics(ctx, t.Partitions, t.Replicas, configs, names...)
	for _, r := range results {
		if r.Err != nil && !errors.Is(r.Err, kerr.TopicAlreadyExists) {
			return false
		}
	}
	return err == nil
}

// DeleteTopic deletes a topic and its records.
func (c *Cluster) DeleteTopic(ctx context.Context, name string) error {
	request := "the deletion of topic " + name
	return c.retryMutation(ctx, func() error {
		r, err := c.admin().DeleteTopic(ctx, name)
		if r.Err != nil {
			return c.rejection(request, r.Err, r.ErrMessage)
		}
		return c.RequestError(request, err)
	})
}

// DeleteRecords moves the start offsets of a topic's partitions, and returns those that
// the brokers have moved.
func (c *Cluster) DeleteRecords(ctx context.Context, topic string, starts map[int32]int64) (map[int32]bool, error) {
	var offsets kadm.Offsets
	for index, start := range starts {
		offsets.AddOffset(topic, index, start, -1)
	}
	results, err := c.admin().DeleteRecords(ctx, offsets)
	moved := map[int32]bool{}
	errs := []error{c.RequestError("the request to trim topic "+topic, err)}
	for _, r := range results.Sorted() {
		if r.Err == nil {
			moved[r.Partition] = true
			continue
		}
		reason := "" // the response has no message
		if errors.Is(r.Err, kerr.PolicyViolation) {
			reason = "the topic's cleanup.policy must include delete"
		}
		errs = append(errs, c.rejection(fmt.Sprintf("the request to trim %s-%d", topic, r.Partition), r.Err, reason))
	}
	return moved, errors.Join(errs...)
}

// Unpin cancels the reassignments of a topic's partitions, or of all if none are given. It
// returns those that had one, which for kaasd includes a completed one.
func (c *Cluster) Unpin(ctx context.Context, topic string, partitions []int32) ([]int32, error) {
	request := "the request to unpin topic " + topic
	if len(partitions) == 0 {
		details, err := c.admin().ListTopics(ctx, topic)
		if err := cmp.Or(err, details.Error()); err != nil {
			return nil, c.RequestError(request, err)
		}
		partitions = details[topic].Partitions.Numbers()
	}
	var req kadm.AlterPartitionAssignmentsReq
	for _, index := range partitions {
		req.CancelAssign(topic, index)
	}
	results, err := c.admin().AlterPartitionAssignments(ctx, req)
	unpinned, errs := []int32{}, []error{c.RequestError(request, err)}
	for _, r := range results.Sorted() {
		switch {
		case r.Err == nil:
			unpinned = append(unpinned, r.Partition)
		case !errors.Is(r.Err, kerr.NoReassignmentInProgress):
			errs = append(errs, c.rejection(fmt.Sprintf("the request to unpin %s-%d", topic, r.Partition), r.Err, r.ErrMessage))
		}
	}
	return unpinned, errors.Join(errs...)
}
