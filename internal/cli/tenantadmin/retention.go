package tenantadmin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// describeSizes returns notes on what the topics hold, for each tenant whose total retention is an effect,
// and warnings of a max_storage that old segments can reach.
func describeSizes(ctx context.Context, c *client.Cluster, changes []Change, effects []tenantplan.Effect) (notes []string) {
	listTopics := sync.OnceValues(func() ([]client.Topic, error) { return c.TopicsWithSizes(ctx) })
	for _, change := range changes {
		notes = append(notes, earlyLimitWarning(ctx, c, change)...)
		isCut := func(e tenantplan.Effect) bool { return e.Kind == tenantplan.Retention && e.Tenant == change.name() }
		if !slices.ContainsFunc(effects, isCut) {
			continue
		}
		hidesTopics := slices.ContainsFunc(effects, func(e tenantplan.Effect) bool {
			isExemption := e.Kind == tenantplan.Exemption && e.Tenant == change.name()
			return e.Names.Hidden && (isCut(e) || isExemption)
		})
		topics, err := listTopics()
		notes = append(notes, sizeNotes(change, topics, err == nil && !hidesTopics)...)
	}
	return notes
}

func sizeNotes(change Change, all []client.Topic, isComplete bool) []string {
	t := change.New
	topics := slices.DeleteFunc(slices.Clone(all), func(topic client.Topic) bool { return !t.Owns(topic.Name) })
	if !isComplete || slices.ContainsFunc(topics, func(topic client.Topic) bool { return topic.Size == nil }) {
		return []string{fmt.Sprintf("warning: cannot tell what the topics of tenant %s hold "+
			"(that needs their leaders, and Describe on them and on the cluster)", t.Name)}
	}
	slices.SortStableFunc(topics, func(a, b client.Topic) int { return cmp.Compare(*b.Size, *a.Size) })
	var sum int64
	var sizes []string
	for _, topic := range topics {
		sum += *topic.Size
		sizes = append(sizes, topic.Name+" "+tenant.Storage.Format(*topic.Size))
	}
	format := tenant.Storage.Format
	notes := []string{fmt.Sprintf("note: the topics of tenant %s hold %s: %s", t.Name, format(sum), output.Some(sizes))}

	if change.setsFirstTotal() {
		notes = append(notes, oldSegmentsWarning(t, sum)...)
	}
	return notes
}

func (c Change) setsFirstTotal() bool {
	return c.Old.EnforcedRetention() == 0 || c.Old.Prefix != c.New.Prefix
}

// earlyLimitWarning checks a new or lower max_storage of a tenant that has not yet shrunk to its total.
func earlyLimitWarning(ctx context.Context, c *client.Cluster, change Change) []string {
	if change.New.EnforcedRetention() == 0 || change.setsFirstTotal() {
		return nil
	}
	limit := func(t *stored.Tenant) int64 { return cmp.Or(t.Max[tenant.Storage], math.MaxInt64) }
	if limit(change.New) >= limit(change.Old) {
		return nil
	}
	// A segment from after the total is up to an eighth of its partition, so that excess is normal.
	status := retentionStatus(ctx, c, change.name())
	if status == nil || status.Used <= status.Limit+status.Limit/8 {
		return nil
	}
	return oldSegmentsWarning(change.New, status.Used+status.Exempt)
}

// oldSegmentsWarning warns unless max_storage has room for the total beside the held bytes.
// A segment from before the total stays until newer ones hold its partition's share.
func oldSegmentsWarning(t *stored.Tenant, held int64) []string {
	needed := held + t.TotalRetention
	limit := t.Max[tenant.Storage]
	if limit == 0 || needed <= limit {
		return nil
	}
	format := tenant.Storage.Format
	return []string{fmt.Sprintf("warning: writes of tenant %s can be rejected: until its old segments have gone, it can need %s "+
		"(what it holds plus the total), but its max_storage is %s (raise or unset that for now)", t.Name, format(needed), format(limit))}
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
