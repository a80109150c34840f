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
