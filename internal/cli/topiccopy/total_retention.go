package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/tenant/stored"
)

// totalChange is what a run does to one total retention of the target.
type totalChange struct {
	total            stored.TopicTotal
	covered          []*Topic // after the run
	joining, leaving []string // existing targets that lose their exemption, or get one
}

// checkTotalRetention fails if the topics under a total would exceed it after the run. The largest of
// them would then lose records, and those need not be the copies. It needs the places from matchAll.
func (c *Copy) checkTotalRetention(ctx context.Context) error {
	if c.AllowExpired {
		return nil
	}
	changes, err := c.totalChanges(ctx)
	if err != nil {
		return err
	}
	for _, tenant := range slices.Sorted(maps.Keys(changes)) {
		change := changes[tenant]
		if len(change.covered) == 0 {
			continue
		}
		held, err := c.heldUnder(ctx, change)
		if err != nil {
			return err
		}
		room := change.total.Bytes - held
		added, err := c.remainingBytes(ctx, change.covered, room)
		if err != nil {
			return err
		}
		if added > room {
			return fmt.Errorf("%s would delete records of the copy or of other topics: the topics that it will cover hold %s, "+
				"and the copy adds at least %s (%s --config retention.bytes=-1, which exempts the topic, or pass --allow-expired)",
				change.total, bytesize.Approx(float64(held)), bytesize.Approx(float64(added)), c.keepWith(change.covered[0]))
		}
	}
	return nil
}

// totalChanges returns the changes of the enforced totals, by tenant.
func (c *Copy) totalChanges(ctx context.Context) (map[string]totalChange, error) {
	var existing []string
	for _, t := range c.Topics {
		if t.existing > 0 {
			existing = append(existing, t.Target)
		}
	}
	totals, err := c.Target.TopicTotals(ctx, existing...)
	if err != nil {
		return nil, err
	}
	changes := map[string]totalChange{}
	for _, t := range c.Topics {
		before := totals[t.Target]
		if t.existing == 0 {
			before, err = client.ParseTopicTotal(t.values[stored.TopicTotalConfig]) // from the topic's validation
			if err != nil {
				return nil, err
			}
		}
		if before == nil || before.Observed {
			continue
		}
		after := before.WithConfigs(t.values["cleanup.policy"], t.after)
		change := changes[after.Tenant]
		change.total = after
		if after.Covers() {
			change.covered = append(change.covered, t)
		}
		switch {
		case t.existing == 0 || before.Covers() == after.Covers():
		case after.Covers():
			change.joining = append(change.joining, t.Target)
		default:
			change.leaving = append(change.leaving, t.Target)
		}
		changes[after.Tenant] = change
	}
	return changes, nil
}

// heldUnder returns the present size of the topics that a total covers after the run.
func (c *Copy) heldUnder(ctx context.Context, change totalChange) (int64, error) {
	held, unsized, err := tenantadmin.CoveredBytes(ctx, c.Target, change.total)
	if err != nil {
		return 0, err
	}
	listTopics := sync.OnceValues(func() ([]client.Topic, error) { return c.Target.TopicsWithSizes(ctx) })
	sizeOf := func(name string) (int64, error) {
		topics, err := listTopics()
		if err != nil {
			return 0, err
		}
		i := slices.IndexFunc(topics, func(t client.Topic) bool { return t.Name == name })
		if i >= 0 && topics[i].Size != nil {
			return *topics[i].Size, nil
		}
		return c.readTargetSize(ctx, name)
	}
	for _, name := range slices.Concat(unsized, change.joining) {
		size, err := sizeOf(name)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			c.Notef("warning: topic %s counts toward %s, but this login may not learn its size, so the copy can make it lose records",
				name, change.total)
		} else if err != nil {
			return 0, err
		}
		held += size
	}
	for _, name := range change.leaving {
		size, err := sizeOf(name)
		if err != nil {
			return 0, err
		}
		held -= size
	}
	return held, nil
}

// readTargetSize measures a topic for a login that may not ask for sizes.
func (c *Copy) readTargetSize(ctx context.Context, topic string) (sum int64, err error) {
	partitions, err := c.Target.SelectPartitions(ctx, topic, nil)
	for _, p := range partitions {
		size, err := readSize(ctx, Live{c.Target}, &p, unlimited)
		if err != nil {
			return 0, err
		}
		sum += size
	}
	return sum, err
}

// remainingBytes returns the size of what remains to copy, as exactly as a comparison with room needs.
// The size of a partition includes what is already copied or trimmed, so it is only an upper bound.
func (c *Copy) remainingBytes(ctx context.Context, topics []*Topic, room int64) (sum int64, err error) {
	var unread []client.Partition
	var upperBound int64
	hasSizes := true
	for _, t := range topics {
		for _, p := range t.partitions {
			rest := p.source
			rest.Start = max(rest.Start, p.next)
			switch {
			case rest.Start >= rest.Stable:
				continue
			case rest.Start == 0 && p.sourceBytes > 0:
				sum += p.sourceBytes
			default:
				unread = append(unread, rest)
			}
			upperBound += p.sourceBytes
			hasSizes = hasSizes && p.sourceBytes > 0
		}
	}
	if hasSizes && upperBound <= room {
		return upperBound, nil
	}
	for _, rest := range unread {
		size, err := readSize(ctx, c.Source, &rest, room-sum)
		sum += size
		if err != nil || sum > room {
			return sum, err
		}
	}
	return sum, nil
}
