package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/tenant/stored"
)

// totalChange is what a run does to one total retention of the target.
type totalChange struct {
	total            stored.TopicTotal
	covered          []*Topic // after the run
	joining, leaving []string // existing targets that lose their exemption, or get one
	held             int64    // before the run, by the topics that the total covers after it
}

// The exemption is for the whole command, because a later run without the flag would end it.
const totalRemedies = "pass --config retention.bytes=-1 in every run, which exempts each topic of the command, " +
	"or pass --allow-expired"

func (t totalChange) exceeded(sizes string) error {
	return fmt.Errorf("%s would delete records of the copy or of other topics: %s (raise the total, or %s)",
		t.total, sizes, totalRemedies)
}

// checkTotalRetention fails if the topics under a total would exceed it after the run. The largest of
// them would then lose records, and those need not be the copies. It needs the places from matchAll.
func (c *Copy) checkTotalRetention(ctx context.Context) error {
	if c.AllowExpired {
		return nil
	}
	changes, err := c.totalChanges(ctx, func(t *Topic) bool { return t.existing > 0 })
	if err != nil {
		return err
	}
	c.totals = map[string]totalChange{}
	for _, change := range changes {
		change.held, err = c.heldUnder(ctx, change)
		if err != nil {
			return err
		}
		c.totals[change.total.Tenant] = change
		room := change.total.Bytes - change.held
		if len(change.joining) == 0 {
			room = max(room, 0) // a run that adds nothing shortens nothing, even under a full total
		}
		added, err := c.remainingBytes(ctx, change.covered, room)
		if err != nil {
			return err
		}
		if added <= room {
			continue
		}
		sizes := "the topics that it will cover hold " + bytesize.Approx(float64(change.held))
		if added > 0 {
			sizes += ", and the copy adds at least " + bytesize.Approx(float64(added))
		}
		if len(change.joining) > 0 {
			sizes += "; this run would end the exemption of " + output.Some(change.joining)
		}
		return change.exceeded(sizes)
	}
	return nil
}

// recheckTotalRetention repeats the check with the real sizes, while the targets are still exempt.
// A copy can be larger than its source, and other topics and the total can have changed meanwhile.
func (c *Copy) recheckTotalRetention(ctx context.Context) error {
	if c.AllowExpired {
		return nil
	}
	changes, err := c.totalChanges(ctx, func(*Topic) bool { return true })
	if err != nil {
		return err
	}
	for _, change := range changes {
		planned, isPlanned := c.totals[change.total.Tenant]
		added, isComplete := addedBytes(change.covered)
		isKnown := isPlanned && isComplete
		if isKnown && added == 0 && len(planned.joining) == 0 {
			continue
		}
		others, err := c.heldUnder(ctx, totalChange{total: change.total})
		if err != nil {
			return err
		}
		// This upper bound spares a team's login from reading whole targets in the downtime of a move.
		if isKnown && others+planned.held+added <= change.total.Bytes {
			continue
		}
		copies, err := c.targetBytes(ctx, change.total, change.joining)
		if err != nil {
			return err
		}
		if others+copies > change.total.Bytes {
			return conflict{change.exceeded(fmt.Sprintf("the copy now holds %s, and the other topics %s",
				bytesize.Approx(float64(copies)), bytesize.Approx(float64(others))))}
		}
	}
	return nil
}

// addedBytes returns the size of what verify has read, and whether that is all that the topics have gained.
func addedBytes(topics []*Topic) (sum int64, isComplete bool) {
	for _, t := range topics {
		for _, p := range t.partitions {
			if p.overtaken {
				return 0, false
			}
			sum += p.verifiedBytes
		}
	}
	return sum, true
}

// totalChanges returns the changes of the enforced totals that will cover a target, in the order of their tenants.
func (c *Copy) totalChanges(ctx context.Context, exists func(*Topic) bool) ([]totalChange, error) {
	var existing []string
	for _, t := range c.Topics {
		if exists(t) {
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
		if !exists(t) {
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
		case !exists(t) || before.Covers() == after.Covers():
		case after.Covers():
			change.joining = append(change.joining, t.Target)
		default:
			change.leaving = append(change.leaving, t.Target)
		}
		changes[after.Tenant] = change
	}
	var covering []totalChange
	for _, tenant := range slices.Sorted(maps.Keys(changes)) {
		if len(changes[tenant].covered) > 0 {
			covering = append(covering, changes[tenant])
		}
	}
	return covering, nil
}

// heldUnder returns the present size of the topics that a total covers after the run.
func (c *Copy) heldUnder(ctx context.Context, change totalChange) (int64, error) {
	held, unsized, err := tenantadmin.CoveredBytes(ctx, c.Target, change.total)
	if err != nil {
		return 0, err
	}
	uncounted, err := c.targetBytes(ctx, change.total, slices.Concat(unsized, change.joining))
	if err != nil {
		return 0, err
	}
	leaving, err := c.targetBytes(ctx, change.total, change.leaving)
	return held + uncounted - leaving, err
}

// targetBytes returns the size of some topics under a total. It leaves out those that the login may
// not read, because a copy that fits must not fail.
func (c *Copy) targetBytes(ctx context.Context, total stored.TopicTotal, names []string) (sum int64, err error) {
	if len(names) == 0 {
		return 0, nil
	}
	topics, err := c.Target.TopicsWithSizes(ctx)
	if err != nil {
		return 0, err
	}
	var unreadable []string
	for _, name := range names {
		i := slices.IndexFunc(topics, func(t client.Topic) bool { return t.Name == name })
		if i >= 0 && topics[i].Size != nil {
			sum += *topics[i].Size
			continue
		}
		size, err := c.readTargetSize(ctx, name)
		if errors.Is(err, kerr.TopicAuthorizationFailed) {
			unreadable = append(unreadable, name)
			continue
		}
		if err != nil {
			return 0, err
		}
		sum += size
	}
	if len(unreadable) > 0 && !c.notedUnreadable {
		c.notedUnreadable = true
		c.Notef("warning: this login may not learn the size of %s, so the copy could make %s delete records "+
			"(use a login with Describe on the cluster, or pass --config retention.bytes=-1)", output.Some(unreadable), total)
	}
	return sum, nil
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
