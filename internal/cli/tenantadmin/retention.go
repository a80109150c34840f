package tenantadmin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// describeSizes returns a note on what the topics hold, for each tenant whose total retention is an effect.
func describeSizes(ctx context.Context, c *client.Cluster, changes []Change, effects []tenantplan.Effect) (notes []string) {
	listTopics := sync.OnceValues(func() ([]client.Topic, error) { return c.TopicsWithSizes(ctx) })
	for _, change := range changes {
		isCut := func(e tenantplan.Effect) bool { return e.Kind == tenantplan.Retention && e.Tenant == change.name() }
		i := slices.IndexFunc(effects, isCut)
		if i < 0 {
			continue
		}
		topics, err := listTopics()
		notes = append(notes, sizeNote(change.New, topics, err == nil && !effects[i].Names.Hidden))
	}
	return notes
}

func sizeNote(t *stored.Tenant, all []client.Topic, isComplete bool) string {
	topics := slices.DeleteFunc(slices.Clone(all), func(topic client.Topic) bool { return !t.Owns(topic.Name) })
	if !isComplete || slices.ContainsFunc(topics, func(topic client.Topic) bool { return topic.Size == nil }) {
		return fmt.Sprintf("warning: cannot tell what the topics of tenant %s hold "+
			"(that needs their leaders, and Describe on them and on the cluster)", t.Name)
	}
	slices.SortStableFunc(topics, func(a, b client.Topic) int { return cmp.Compare(*b.Size, *a.Size) })
	var sum int64
	var sizes []string
	for _, topic := range topics {
		sum += *topic.Size
		sizes = append(sizes, topic.Name+" "+tenant.Storage.Format(*topic.Size))
	}
	return fmt.Sprintf("note: the topics of tenant %s hold %s: %s", t.Name, tenant.Storage.Format(sum), output.Some(sizes))
}

// CoveredBytes returns what the topics under a total hold. A tenant's status counts all of them. Without
// it, the sum has only the topics whose configs the login may describe, and lacks those in unsized.
func CoveredBytes(ctx context.Context, c *client.Cluster, total stored.TopicTotal) (sum int64, unsized []string, err error) {
	if status := retentionStatus(ctx, c, total.Tenant); status != nil {
		return status.Used, nil, nil
	}
	topics, err := c.TopicsWithSizes(ctx)
	if err != nil {
		return 0, nil, err
	}
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
	}
	totals, err := c.TopicTotals(ctx, names...)
	for _, t := range topics {
		switch other := totals[t.Name]; {
		case other == nil || other.Tenant != total.Tenant || !other.Covers():
		case t.Size == nil:
			unsized = append(unsized, t.Name)
		default:
			sum += *t.Size
		}
	}
	return sum, unsized, err
}

// retentionStatus returns nil unless every broker reports its part of a tenant's total.
func retentionStatus(ctx context.Context, c *client.Cluster, tenant string) (sum *stored.RetentionStatus) {
	if tenant == "" {
		return nil
	}
	parts, _ := BrokerStatuses(ctx, c, tenant)
	for _, part := range parts {
		if part.Err != nil || part.TotalRetention == nil {
			return nil
		}
		sum = sum.Plus(part.TotalRetention)
	}
	return sum
}
