package quotaapi

import (
	"slices"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
)

// DescribeClientQuotas (key 48, KIP-546): v0-1, flexible from v1. Authorization precedes
// filter validation, and a denial has no message. Entries is null on any error.
//
// Differs from Kafka: entries and values are sorted. A tenant's member may describe its own
// quotas and the defaults, and an admin those of all members. The entity type kafka.EntitySetBy lists
// expiring values apart from those beneath.
func DescribeClientQuotas(c *request.Call, req *message.DescribeClientQuotasRequest) (*message.DescribeClientQuotasResponse, error) {
	visible, err := c.TenantClient().VisibleUsers(kafka.OpDescribeConfigs)
	if visible != nil && asksForOthers(req, visible) {
		err = c.Deny(kafka.OpDescribeConfigs, kafka.Cluster)
	}
	if err != nil {
		return &message.DescribeClientQuotasResponse{ErrorCode: c.Code(err)}, nil
	}
	filter := model.Filter{Strict: req.Strict}
	describe := c.Broker.Quotas.DescribeUsers
	for _, requested := range req.Components {
		if requested.EntityType == kafka.EntitySetBy {
			describe = c.Broker.Quotas.DescribeLayers
			continue
		}
		filter.Components = append(filter.Components, model.FilterComponent{Type: requested.EntityType, Match: requested.MatchType, Name: requested.Match})
	}
	var users []string // nil for all
	if visible != nil {
		users = append([]string{}, c.ListedUsers(true)...)
	}
	const bytesPerEntity = 512 // in the enforcer's list and in the response
	if err := c.PrepareResponse(c.Broker.Quotas.CountMatches(filter, users) * bytesPerEntity); err != nil {
		return nil, err
	}
	entries, err := describe(filter, users)
	if err != nil {
		return &message.DescribeClientQuotasResponse{ErrorCode: c.Code(err), ErrorMessage: request.ErrorMessage(err)}, nil
	}
	resp := &message.DescribeClientQuotasResponse{ErrorMessage: new(string), Entries: []message.DescribeClientQuotasResponseEntry{}}
	for _, e := range entries {
		if visible != nil && !isVisibleQuota(e.Components, visible) {
			continue
		}
		if len(e.Values) > 0 {
			resp.Entries = append(resp.Entries, describedQuota(e))
		}
		for _, x := range e.Expiring {
			resp.Entries = append(resp.Entries, describedExpiring(e.Components, x, visible))
		}
	}
	return resp, nil
}

// asksForOthers reports whether a filter can match only what a member may not see. An empty
// result would wrongly tell it that there is no such quota.
func asksForOthers(req *message.DescribeClientQuotasRequest, visible func(user string) bool) bool {
	return slices.ContainsFunc(req.Components, func(part message.DescribeClientQuotasComponent) bool {
		namesUser := part.EntityType == kafka.EntityUser && part.Match != nil
		return part.EntityType == kafka.EntityIP || namesUser && !visible(*part.Match)
	})
}

// isVisibleQuota reports whether an entity names a visible user, or is a default that names
// nothing.
func isVisibleQuota(parts []model.Component, visible func(user string) bool) bool {
	if user := model.EntityOf(parts).User; model.IsNamed(user) {
		return visible(user.Name)
	}
	return !slices.ContainsFunc(parts, func(part model.Component) bool { return part.Name != nil || part.Type == kafka.EntityIP })
}

func describedQuota(e quota.Entry) message.DescribeClientQuotasResponseEntry {
	var out message.DescribeClientQuotasResponseEntry
	for _, part := range e.Components {
		out.Entity = append(out.Entity, message.DescribeClientQuotasResponseEntity{EntityType: part.Type, EntityName: part.Name})
	}
	for _, v := range e.Values {
		out.Values = append(out.Values, message.DescribeClientQuotasResponseValue{Key: v.Key, Value: v.Value})
	}
	return out
}

// describedExpiring returns the entry of an expiring value. A tenant's member learns no name of a user
// that it may not see.
func describedExpiring(parts []model.Component, x model.Expiring, visible func(user string) bool) message.DescribeClientQuotasResponseEntry {
	author := model.Component{Type: kafka.EntitySetBy}
	if visible == nil || visible(x.By) {
		author.Name = &x.By
	}
	return describedQuota(quota.Entry{
		Components: append(slices.Clip(parts), author),
		Values:     []model.Value{{Key: x.Key, Value: x.Value}, {Key: kafka.QuotaEnd, Value: float64(x.End)}},
	})
}
