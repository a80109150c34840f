package topiccopy

import (
	"context"
	"fmt"
	"math"
	"slices"

	"kaasd/internal/cli/client"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/quota/fairshare"
	"kaasd/internal/tenant/stored"
)

// findTotal sets t.total. configs are the values that the target has in the end.
func (c *Copy) findTotal(ctx context.Context, t *Topic, configs map[string]string) error {
	own := map[string]string{}
	for key, value := range t.after {
		if value != nil {
			own[key] = *value
		}
	}
	if c.AllowExpired || stored.ExemptingConfig(configs["cleanup.policy"], own) != "" {
		return nil
	}
	total, err := client.ParseTopicTotal(configs[stored.TopicTotalConfig]) // from the validation of a new topic
	if t.existing > 0 {
		var totals map[string]*stored.TopicTotal
		totals, err = c.Target.TopicTotals(ctx, t.Target)
		total = totals[t.Target]
	}
	if total != nil && !total.Observed {
		t.total = total
	}
	return err
}

// checkTotalRetention is checkRetention for a total, from which a target is exempt only during the
// run. It takes all topics together, because they divide the total.
func (c *Copy) checkTotalRetention(ctx context.Context) error {
	covered := slices.DeleteFunc(slices.Clone(c.Topics), func(t *Topic) bool { return t.total == nil })
	if len(covered) == 0 {
		return nil
	}
	claims, err := c.claimsOfOtherTopics(ctx)
	if err != nil {
		return err
	}
	positions := map[*Topic]int{}
	for _, t := range covered {
		size, err := c.sourceSize(ctx, t)
		if err != nil {
			return err
		}
		tenant := t.total.Tenant
		positions[t] = len(claims[tenant])
		claims[tenant] = append(claims[tenant], fairshare.Claim{Weight: 1, Demand: float64(size)})
	}
	shares := map[string][]fairshare.Share{}
	for _, t := range covered {
		tenant := t.total.Tenant
		if shares[tenant] == nil {
			shares[tenant] = fairshare.Allocate(float64(t.total.Bytes), claims[tenant])
		}
		size := claims[tenant][positions[t]].Demand
		if share := shares[tenant][positions[t]].Ceiling; size > share {
			return fmt.Errorf("%s would delete records of the copy: topic %s has %s to copy, and its share would be %s "+
				"(%s --config retention.bytes=-1, which exempts the topic, or pass --allow-expired)",
				t.total, t.Source, bytesize.Approx(size), bytesize.Approx(share), c.keepWith(t))
		}
	}
	return nil
}

// claimsOfOtherTopics returns what else counts toward each total of the target, by tenant. A topic
// of unknown size claims all that it can get.
func (c *Copy) claimsOfOtherTopics(ctx context.Context) (map[string][]fairshare.Claim, error) {
	topics, err := c.Target.TopicsWithSizes(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	totals, err := c.Target.TopicTotals(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, t := range c.Topics {
		delete(totals, t.Target)
	}
	claims := map[string][]fairshare.Claim{}
	for _, t := range topics {
		total := totals[t.Name]
		if total == nil || !total.Covers() {
			continue
		}
		claim := fairshare.Claim{Weight: 1, Demand: math.Inf(1)}
		if t.Size != nil {
			claim.Demand = float64(*t.Size)
		}
		claims[total.Tenant] = append(claims[total.Tenant], claim)
	}
	return claims, nil
}

func (c *Copy) sourceSize(ctx context.Context, t *Topic) (sum int64, err error) {
	for _, p := range t.partitions {
		size := p.sourceBytes
		if size == 0 {
			size, err = c.readSize(ctx, new(p.source))
		}
		if err != nil {
			return 0, err
		}
		sum += size
	}
	return sum, nil
}
