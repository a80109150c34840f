package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/ctxtime"
)

// Group is an entry in the list of groups.
type Group struct {
	Name     string `json:"name"`
	Type     string `json:"type"` // classic, consumer, share or streams
	Protocol string `json:"protocol_type"`
	State    string `json:"state"`
	Tenant   string `json:"tenant,omitempty"` // set only for output
}

// IsShare reports whether the group has start offsets instead of committed offsets.
func (g Group) IsShare() bool { return g.Type == "share" }

// IsActive reports whether the group has members.
func (g Group) IsActive() bool { return g.State != "" && g.State != "Empty" && g.State != "Dead" }

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p TopicPartition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// Compare orders partitions by topic and index.
func (p TopicPartition) Compare(other TopicPartition) int {
	return cmp.Or(cmp.Compare(p.Topic, other.Topic), cmp.Compare(p.Partition, other.Partition))
}

// Key returns the name of p.
func (p Partition) Key() TopicPartition { return TopicPartition{p.Topic, p.Index} }

// Offsets holds a group's position in each partition that has one.
type Offsets map[TopicPartition]int64

// Sorted returns the partitions in order.
func (o Offsets) Sorted() []TopicPartition {
	return slices.SortedFunc(maps.Keys(o), TopicPartition.Compare)
}

// Groups returns the groups that the client may describe, sorted by name.
func (c *Cluster) Groups(ctx context.Context) ([]Group, error) {
	listed, err := c.admin().ListGroups(ctx)
	groups := []Group{}
	for _, g := range listed.Sorted() {
		kind := cmp.Or(strings.ToLower(g.GroupType), "classic") // brokers before Kafka 3.8 report none
		groups = append(groups, Group{Name: g.Group, Type: kind, Protocol: g.ProtocolType, State: g.State})
	}
	return groups, c.RequestError("the request to list groups", err)
}

// CheckGroupName returns the broker's reason if no group can have that name, as with a tenant's
// prefix in its namespace. A request for the configs has a message, and starts no coordinator.
func (c *Cluster) CheckGroupName(ctx context.Context, name string) error {
	_, err := c.describeConfigs(ctx, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name})
	if errors.Is(err, kerr.InvalidGroupID) {
		return err
	}
	return nil
}

// GroupOffsets returns the committed offsets of a group, or the start offsets of a share group.
func (c *Cluster) GroupOffsets(ctx context.Context, g Group) (Offsets, error) {
	if g.IsShare() {
		offsets, _, err := c.shareOffsets(ctx, g.Name)
		return offsets, err
	}
	fetched, err := c.admin().FetchOffsets(ctx, g.Name)
	// Kafka starts its group coordinator on first use, which takes longer than kgo retries.
	for deadline := time.Now().Add(stallTimeout); kerr.IsRetriable(err) && time.Now().Before(deadline); {
		if !ctxtime.Sleep(ctx, 200*time.Millisecond) {
			break
		}
		fetched, err = c.admin().FetchOffsets(ctx, g.Name)
	}
	return offsetsOf(fetched), c.RequestError("the request for the offsets of group "+g.Name, cmp.Or(err, fetched.Error()))
}

// shareOffsets also returns the lag, which only the broker can compute: records after the
// start offset may be acknowledged already.
func (c *Cluster) shareOffsets(ctx context.Context, group string) (offsets, lags Offsets, err error) {
	request := "the request for the offsets of group " + group
	req := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, nil, c.RequestError(request, err)
	}
	offsets, lags = Offsets{}, Offsets{}
	for _, g := range resp.Groups {
		err = cmp.Or(err, c.responseError(request, g.ErrorCode, g.ErrorMessage))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				err = cmp.Or(err, c.responseError(request, p.ErrorCode, p.ErrorMessage))
				if p.ErrorCode != 0 || p.StartOffset < 0 {
					continue
				}
				key := TopicPartition{t.Topic, p.Partition}
				offsets[key] = p.StartOffset
				if resp.Version >= 1 && p.Lag >= 0 {
					lags[key] = p.Lag
				}
			}
		}
	}
	return offsets, lags, err
}

// PrepareCommits fills kgo's caches with the coordinators of groups and the IDs of topics. SetGroupOffsets
// then takes one round trip instead of three, and reports any failure.
func (c *Cluster) PrepareCommits(ctx context.Context, groups, topics []string) {
	if len(groups) > MaxChanges {
		_, _ = c.committedOffsets(ctx, groups)
		_, _ = c.admin().ListTopics(kadm.WithAuthorizedOps(ctx), topics...)
	}
}

// SetGroupOffsets changes the offsets of a group without members, and creates the group
// if necessary. It returns the partitions that it changed, also with an error.
func (c *Cluster) SetGroupOffsets(ctx context.Context, g Group, offsets Offsets) ([]TopicPartition, error) {
	if g.IsShare() {
		return c.setShareOffsets(ctx, g.Name, offsets)
	}
	var req kadm.Offsets
	for p, offset := range offsets {
		req.AddOffset(p.Topic, p.Partition, offset, -1)
	}
	results, err := c.admin().CommitOffsets(ctx, g.Name, req)
	errs := []error{c.RequestError("the offsets of group "+g.Name, err)}
	var changed []TopicPartition
	for _, r := range results.Sorted() {
		p := TopicPartition{r.Topic, r.Partition}
		switch {
		case r.Err == nil:
			changed = append(changed, p)
		case errors.Is(r.Err, kerr.UnknownMemberID):
			return changed, c.rejection("the offsets of group "+g.Name, r.Err, "the group has members")
		default:
			errs = append(errs, c.RequestError(fmt.Sprintf("the offset of group %s for %s", g.Name, p), r.Err))
		}
	}
	return changed, errors.Join(errs...)
}

func (c *Cluster) setShareOffsets(ctx context.Context, group string, offsets Offsets) ([]TopicPartition, error) {
	req := kmsg.AlterShareGroupOffsetsRequest{GroupID: group}
	for _, p := range offsets.Sorted() {
		if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p.Partition, StartOffset: offsets[p]})
	}
	request := "the offsets of group " + group
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	if err := c.responseError(request, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	var changed []TopicPartition
	var errs []error
	for _, t := range resp.Topics {
		for _, r := range t.Partitions {
			p := TopicPartition{t.Topic, r.Partition}
			if r.ErrorCode == 0 {
				changed = append(changed, p)
			}
			errs = append(errs, c.responseError(fmt.Sprintf("the offset of group %s for %s", group, p), r.ErrorCode, r.ErrorMessage))
		}
	}
	return changed, errors.Join(errs...)
}

// DeleteGroup deletes a group without members, and its offsets.
func (c *Cluster) DeleteGroup(ctx context.Context, name string) error {
	request := "the deletion of group " + name
	r, err := c.admin().DeleteGroup(ctx, name)
	if r.Err != nil {
		return c.rejection(request, r.Err, r.ErrMessage)
	}
	return c.RequestError(request, err)
}
