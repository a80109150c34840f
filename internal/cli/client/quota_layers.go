package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/kafka"
)

// DescribeLayers is DescribeQuotas, with expiring values apart from those beneath them.
func (c *Cluster) DescribeLayers(ctx context.Context, e clientquota.Entity) ([]clientquota.Layers, error) {
	entries, err := c.describeQuotas(ctx, len(e) > 0, append(slices.Clip(e), clientquota.Component{Type: kafka.EntitySetBy}))
	if errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.InvalidRequest) { // the broker has no expiring values
		entries, err = c.DescribeQuotas(ctx, e)
	}
	return Layered(entries), err
}

// Layered groups the entries of a response by entity, in display order.
func Layered(entries []clientquota.Quota) (all []clientquota.Layers) {
	index := map[string]int{}
	for _, entry := range entries {
		at := slices.IndexFunc(entry.Entity, func(c clientquota.Component) bool { return c.Type == kafka.EntitySetBy })
		entity := entry.Entity
		if at >= 0 {
			entity = slices.Delete(slices.Clone(entity), at, at+1)
		}
		id := entity.ID()
		if _, listed := index[id]; !listed {
			index[id] = len(all)
			all = append(all, clientquota.Layers{Entity: entity})
		}
		l := &all[index[id]]
		if at < 0 {
			l.Lasting = entry.Values
			continue
		}
		x := clientquota.Expiring{End: time.UnixMilli(int64(entry.Values[kafka.QuotaEnd])).UTC()}
		if name := entry.Entity[at].Name; name != nil {
			x.SetBy = *name
		}
		for x.Key, x.Value = range entry.Values {
			if x.Key != kafka.QuotaEnd {
				l.Expiring = append(l.Expiring, x)
			}
		}
		slices.SortFunc(l.Expiring, func(a, b clientquota.Expiring) int { return clientquota.CompareKeys(a.Key, b.Key) })
	}
	slices.SortStableFunc(all, func(x, y clientquota.Layers) int { return x.Entity.Compare(y.Entity) })
	return all
}
