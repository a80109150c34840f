package report

import (
	"cmp"
	"slices"
	"strings"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

// TenantReports is what one broker knows about one tenant.
type TenantReports struct {
	Broker         kafka.BrokerID
	Clustered      bool
	ClusterWide    bool // quota.scope=cluster
	ClientIDQuotas bool // quota.model=kafka
	Pool           PoolStatus
	Applications   []ClientUsage // of the pool, grouped PerApplication
	Held           tenant.Status
}

// Status returns what the tenant's members may read. It copies no name but those of the
// tenant's own users and applications: a topic rule, or the owner of a topic that rejected a
// write, can be another tenant's.
func (r TenantReports) Status() stored.Status {
	s := stored.Status{
		Broker: int32(r.Broker), Mode: r.Pool.Mode, WindowSeconds: bucket.RateWindow.Seconds(), ClientIDQuotas: r.ClientIDQuotas,
		Clustered: r.Clustered,
		Rates:     []stored.RateStatus{r.byteRate(model.Produce, r.Pool.Produce), r.byteRate(model.Fetch, r.Pool.Fetch)},
		Resources: r.resources(), Users: r.users(), Applications: r.applications(), Waiting: r.Held.Waiting,
	}
	if request := r.Pool.Request; request != nil {
		s.Rates = append(s.Rates, stored.RateStatus{
			Quota: model.Request.String(), Rate: request.Percent, Limit: request.Limit, PerBroker: r.Clustered,
			ThrottledShare: request.ThrottledShare, LastThrottledAt: request.LastThrottledAt,
		})
	}
	return s
}

// Traffic returns the usage in the direction with the given name, or nil for another quota.
func (c *ClientUsage) Traffic(quota string) *ClientTraffic {
	switch quota {
	case model.Produce.String():
		return &c.Produce
	case model.Fetch.String():
		return &c.Fetch
	}
	return nil
}

func (r TenantReports) byteRate(k model.Kind, shared SharedStatus) stored.RateStatus {
	quota := k.String()
	s := stored.RateStatus{
		Quota: quota, Rate: shared.Rate, Share: shared.Share,
		ThrottledShare: shared.ThrottledShare, LastThrottledAt: shared.LastThrottledAt,
	}
	if shared.Limit != nil {
		s.Limit = *shared.Limit
		s.PerBroker = r.Clustered && !r.ClusterWide
	}
	throttledByTenant := func(c ClientUsage) bool {
		t := c.Traffic(quota)
		return t.ThrottledShare > 0 && t.Limit != nil && (t.Limit.Scope == ScopePool || t.Limit.Scope == ScopeBroker)
	}
	if slices.ContainsFunc(r.Applications, throttledByTenant) {
		heaviest := slices.MaxFunc(r.Applications, func(a, b ClientUsage) int {
			return cmp.Compare(a.Traffic(quota).Rate, b.Traffic(quota).Rate)
		})
		s.UsedMostBy = &stored.HeaviestApplication{
			User: heaviest.User, Application: heaviest.Application, Rate: heaviest.Traffic(quota).Rate,
		}
	}
	return s
}

func (r TenantReports) resources() (all []stored.ResourceStatus) {
	for resource := range tenant.NumResources {
		s := stored.ResourceStatus{
			Resource: resource.String(), Unit: resource.Unit(), Used: r.Held.Used[resource], Limit: r.Held.Limits[resource],
			Rejections: r.Held.Counters.Rejections[resource], Rejecting: r.Held.RejectedBy[resource] != "",
		}
		s.PerBroker = r.Clustered && resource == tenant.Connections && s.Limit > 0
		if fair := r.Held.NearFairLimit(resource); fair > 0 {
			s.FairLimit = resource.RoundDown(fair)
			s.FairUsed = s.Used
		}
		usesAllowance := resource == tenant.Connections && r.Held.StatusConnections > 0
		if s.Used > 0 || usesAllowance || s.Limit > 0 || s.Rejections > 0 || s.Rejecting {
			all = append(all, s)
		}
	}
	return all
}

func (r TenantReports) users() (all []stored.UserStatus) {
	connections := map[string]int{}
	for _, c := range r.Applications {
		if c.Connections > 0 {
			connections[c.User] += c.Connections
		}
	}
	for user, n := range connections {
		all = append(all, stored.UserStatus{User: user, Connections: n})
	}
	slices.SortFunc(all, func(a, b stored.UserStatus) int {
		return cmp.Or(cmp.Compare(b.Connections, a.Connections), cmp.Compare(a.User, b.User))
	})
	return all
}

func (r TenantReports) applications() []stored.ApplicationStatus {
	var rejected, throttled, others []stored.ApplicationStatus
	for _, c := range r.Applications {
		s := stored.ApplicationStatus{
			User: c.User, Application: c.Application, Clients: c.Clients, Connections: c.Connections,
			ProduceRate: c.Produce.Rate, FetchRate: c.Fetch.Rate, ThrottledShare: c.ThrottledShare, ThrottledBy: throttledBy(&c),
			LastThrottledAt: c.LastThrottledAt, Waiting: c.Waiting,
		}
		if c.Clients == 1 && strings.HasPrefix(c.Application, "*") {
			s.ClientID = c.ClientID
		}
		switch {
		case c.Rejected != nil:
			s.RejectedFor = cmp.Or(c.Rejected.Resource, c.Rejected.Error)
			rejected = append(rejected, s)
		case s.ThrottledBy != nil || s.Waiting.Share > 0:
			throttled = append(throttled, s)
		case s.Connections > 0 || s.ProduceRate+s.FetchRate > 0:
			others = append(others, s)
		}
	}
	return slices.Concat(rejected, throttled, others)
}

var memberScopes = map[string]string{
	ScopeQuota: stored.ScopeQuota, ScopePool: stored.ScopeTenant, ScopeBroker: stored.ScopeBroker, ScopeTopic: stored.ScopeTopic,
}

func throttledBy(c *ClientUsage) *stored.ThrottledBy {
	cause := c.ThrottledBy
	if cause == nil {
		return nil
	}
	by := &stored.ThrottledBy{Quota: cause.Quota, Scope: memberScopes[cause.Scope]}
	if t := c.Traffic(cause.Quota); t != nil && t.Limit != nil && t.Limit.Scope == cause.Scope {
		by.Limit = t.Limit.Limit
		by.Level = t.Limit.Level
	}
	return by
}

// TenantCommand returns Heaviest.Command for a rate that throttles a tenant, from its status on
// one or more brokers.
func TenantCommand(rate stored.RateStatus, applications []stored.ApplicationStatus, byClientID bool) string {
	limit := AppliedLimit{Quota: rate.Quota, Limit: min(cmp.Or(rate.Limit, rate.Share), cmp.Or(rate.Share, rate.Limit))}
	var users []*ClientUsage
	for _, a := range applications {
		c := &ClientUsage{}
		c.User, c.Application, c.Clients = a.User, a.Application, a.Clients
		c.ClientID = strings.TrimSuffix(a.Application, "*") // an ID that the pattern matches
		if strings.HasPrefix(a.Application, "*") {
			c.ClientID = a.ClientID
		}
		c.Produce.Rate, c.Fetch.Rate = a.ProduceRate, a.FetchRate
		by := a.ThrottledBy
		isThrottled := by != nil && by.Quota == rate.Quota
		if isThrottled && by.Scope == stored.ScopeBroker && by.Limit > 0 {
			limit.Limit = by.Limit // one broker's share, where rate has the sum
		}
		if t := c.Traffic(rate.Quota); t != nil && (t.Rate > 0 || isThrottled) {
			users = append(users, c)
		}
	}
	if len(users) == 0 {
		return ""
	}
	return bottleneckOf(&limit, users, byClientID).Heaviest.Command
}
