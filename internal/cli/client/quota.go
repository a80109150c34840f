package client

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/clientquota"
)

// DescribeQuotas returns the quotas of exactly the entity e, or of all entities
// if e is empty. The result is in display order.
func (c *Cluster) DescribeQuotas(ctx context.Context, e clientquota.Entity) ([]clientquota.Quota, error) {
	var filter []kadm.DescribeClientQuotaComponent
	for _, component := range e {
		f := kadm.DescribeClientQuotaComponent{Type: component.Type, MatchName: component.Name}
		if component.Name == nil {
			f.MatchType = kmsg.QuotasMatchTypeDefault
		}
		filter = append(filter, f)
	}
	described, err := c.admin().DescribeClientQuotas(ctx, len(e) > 0, filter)
	if err != nil {
		return nil, c.RequestError("the request to describe quotas", err)
	}
	quotas := make([]clientquota.Quota, len(described))
	for i, d := range described {
		quotas[i] = clientquota.Quota{Entity: fromKadm(d.Entity), Values: clientquota.Values{}}
		for _, v := range d.Values {
			quotas[i].Values[v.Key] = v.Value
		}
	}
	slices.SortStableFunc(quotas, func(x, y clientquota.Quota) int { return x.Entity.Compare(y.Entity) })
	return quotas, nil
}

// QuotaValues returns the limits of one entity.
func (c *Cluster) QuotaValues(ctx context.Context, e clientquota.Entity) (clientquota.Values, error) {
	quotas, err := c.DescribeQuotas(ctx, e)
	if len(quotas) == 0 {
		return nil, err
	}
	return quotas[0].Values, nil
}

// AlterQuotas sends all alterations in one request. It returns the errors of
// the rejected ones by Entity.ID.
func (c *Cluster) AlterQuotas(ctx context.Context, alterations []clientquota.Alteration, validateOnly bool) (map[string]error, error) {
	entries := make([]kadm.AlterClientQuotaEntry, len(alterations))
	for i, a := range alterations {
		for _, component := range a.Entity {
			entries[i].Entity = append(entries[i].Entity, kadm.ClientQuotaEntityComponent(component))
		}
		for _, change := range a.Changes {
			op := kadm.AlterClientQuotaOp{Key: change.Key, Remove: change.New == nil}
			if change.New != nil {
				op.Value = *change.New
			}
			entries[i].Ops = append(entries[i].Ops, op)
		}
	}
	send := c.admin().AlterClientQuotas
	if validateOnly {
		send = c.admin().ValidateAlterClientQuotas
	}
	results, err := send(ctx, entries)
	if err != nil {
		return nil, c.RequestError("the change", err)
	}
	rejected := map[string]error{}
	for _, r := range results {
		if r.Err != nil {
			rejected[fromKadm(r.Entity).ID()] = c.rejection("the change", r.Err, r.ErrMessage)
		}
	}
	return rejected, nil
}

// AlterQuota alters a single entity.
func (c *Cluster) AlterQuota(ctx context.Context, a clientquota.Alteration, validateOnly bool) error {
	rejected, err := c.AlterQuotas(ctx, []clientquota.Alteration{a}, validateOnly)
	for _, rejection := range rejected {
		err = rejection
	}
	return err
}

func fromKadm(e kadm.ClientQuotaEntity) clientquota.Entity {
	var entity clientquota.Entity
	for _, component := range e {
		entity = append(entity, clientquota.Component(component))
	}
	return entity
}
