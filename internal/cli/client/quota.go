package client

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/clientquota"
)

// DescribeQuotas returns the quotas of exactly the entity e, or of all entities
// if e is empty. The result is in display order.
func (c *Cluster) DescribeQuotas(ctx context.Context, e clientquota.Entity) ([]clientquota.Quota, error) {
	return c.describeQuotas(ctx, len(e) > 0, e)
}

func (c *Cluster) describeQuotas(ctx context.Context, strict bool, e clientquota.Entity) ([]clientquota.Quota, error) {
	const request = "the request to describe quotas"
	req := kmsg.DescribeClientQuotasRequest{Strict: strict}
	for _, component := range e {
		f := kmsg.DescribeClientQuotasRequestComponent{EntityType: component.Type, Match: component.Name}
		if component.Name == nil {
			f.MatchType = kmsg.QuotasMatchTypeDefault
		}
		req.Components = append(req.Components, f)
	}
	resp, err := req.RequestWith(ctx, c.quotaRequestor())
	if err != nil {
		return nil, c.RequestError(request, err)
	}
	if err := c.responseError(request, resp.ErrorCode, resp.ErrorMessage); err != nil {
		return nil, err
	}
	quotas := make([]clientquota.Quota, len(resp.Entries))
	for i, d := range resp.Entries {
		for _, component := range d.Entity {
			quotas[i].Entity = append(quotas[i].Entity, clientquota.Component{Type: component.Type, Name: component.Name})
		}
		quotas[i].Values = clientquota.Values{}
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
	req := kmsg.AlterClientQuotasRequest{ValidateOnly: validateOnly}
	for _, a := range alterations {
		req.Entries = append(req.Entries, alterEntry(a))
	}
	resp, err := req.RequestWith(ctx, c.quotaRequestor())
	if err != nil {
		return nil, c.RequestError("the change", err)
	}
	rejected := map[string]error{}
	for _, r := range resp.Entries {
		var entity clientquota.Entity
		for _, component := range r.Entity {
			entity = append(entity, clientquota.Component{Type: component.Type, Name: component.Name})
		}
		if err := c.responseError("the change", r.ErrorCode, r.ErrorMessage); err != nil {
			rejected[entity.ID()] = err
		}
	}
	return rejected, nil
}

func alterEntry(a clientquota.Alteration) (entry kmsg.AlterClientQuotasRequestEntry) {
	for _, component := range a.Entity {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: component.Type, Name: component.Name})
	}
	for _, change := range a.Changes {
		op := kmsg.AlterClientQuotasRequestEntryOp{Key: change.Key, Remove: change.New == nil}
		if change.New != nil {
			op.Value = *change.New
		}
		entry.Ops = append(entry.Ops, op)
	}
	return entry
}

// AlterQuota alters a single entity.
func (c *Cluster) AlterQuota(ctx context.Context, a clientquota.Alteration, validateOnly bool) error {
	rejected, err := c.AlterQuotas(ctx, []clientquota.Alteration{a}, validateOnly)
	for _, rejection := range rejected {
		err = rejection
	}
	return err
}

// responseError converts the error fields of a response.
func (c *Cluster) responseError(request string, code int16, message *string) error {
	if code == 0 {
		return nil
	}
	return c.rejection(request, kerr.ErrorForCode(code), *cmp.Or(message, new("")))
}
