package quota

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// Usage returns the clients that match f.
func (e *Enforcer) Usage(now time.Time, f report.UsageFilter) report.Usage {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	at := e.ticksOf(now)
	rows := report.NewUsageRows(f, clientUsage(e.shared.clients.Evicted(), e.clock, at))
	return e.usageOf(e.shared.clients.All, e.denials.FailedLogins(now), rows, at)
}

// PoolUsage returns a pool and all its applications, or zero values for an unknown pool. It
// visits no client of another pool. It omits failed logins, because anyone can claim a member's name.
func (e *Enforcer) PoolUsage(now time.Time, name string) (report.PoolStatus, []report.ClientUsage) {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	i := slices.IndexFunc(e.shared.pools, func(p *pool) bool { return p.Name == name })
	if i < 0 {
		return report.PoolStatus{}, nil
	}
	p := e.shared.pools[i]
	at := e.ticksOf(now)
	rows := report.NewUsageRows(report.UsageFilter{Group: report.PerApplication}, report.ClientUsage{})
	return e.shared.poolStatus(p, at), e.usageOf(maps.Keys(p.clients), nil, rows, at).Clients
}

// usageOf adds clients and failed logins to rows. The caller holds sharedState.mu.
func (e *Enforcer) usageOf(
	clients iter.Seq[*clientRecord], logins map[usage.Key]*usage.Rejection, rows *report.UsageRows, at int64,
) report.Usage {
	for r := range clients {
		u := clientUsage(r, e.clock, at)
		u.Rejected = cmp.Or(u.Rejected, logins[r.Key])
		delete(logins, r.Key)
		rows.Add(u, func(row *report.ClientUsage) {
			row.Produce.Limit, row.Produce.Observed = e.bindingLimits(r, model.Produce, at)
			row.Fetch.Limit, row.Fetch.Observed = e.bindingLimits(r, model.Fetch, at)
		})
	}
	for key, rejection := range logins {
		u := report.ClientUsage{
			User: key.User, ClientID: key.ClientID, Application: usage.Application(key.ClientID), Clients: 1, Rejected: rejection,
		}
		if p := e.shared.match(key).pool; p != nil && key.User != usage.UnknownUser {
			u.Pool = p.Name
			u.Stored = p.Stored != nil
		}
		rows.Add(u, func(*report.ClientUsage) {})
	}
	return rows.Usage()
}

// clientUsage returns everything but the limits.
func clientUsage(r *clientRecord, c bucket.Clock, now int64) report.ClientUsage {
	requests := r.Requests.Status(c, now)
	u := report.ClientUsage{
		User: r.User, ClientID: r.ClientID, Application: r.Application, Clients: 1,
		Throttled: r.Requests.ThrottledWithin(bucket.RateWindow, now), Connections: r.Connections(), Exempt: r.State.exempt,
		Requests: requests.Bytes, RequestRate: requests.Rate, Throttling: requests.Throttling,
		Produce: report.ClientTraffic{Traffic: r.Bytes[model.Produce].Status(c, now)},
		Fetch:   report.ClientTraffic{Traffic: r.Bytes[model.Fetch].Status(c, now)},
	}
	if r.State.pool != nil {
		u.Pool = r.State.pool.Name
		u.Stored = r.State.pool.Stored != nil
	}
	u.Waiting = r.Waits.Longest()
	u.Rejected = r.Rejection.Recent(c.Time(now))
	if u.ThrottledRequests > 0 {
		u.LastThrottledBy = model.Kind(r.State.throttledKind.Load()).String()
	}
	if cause, found := r.Causes.Longest(now); found {
		scope, name := cause.Limit.Scope()
		u.ThrottledBy = &report.Cause{Quota: cause.Kind.String(), Scope: scope, Name: name}
	}
	return u
}

func (e *Enforcer) scrapeUsage() usage.Scrape {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	now := e.ticksOf(time.Now())
	isNearLimit := func(r *clientRecord) bool { return e.utilization(r, now) >= nearLimit }
	s := e.shared.clients.Scrape(e.options.MaxEntities, isNearLimit, now)
	s.Start = e.clock.Start
	s.LastDenied = e.denials.Scrape(e.options.MaxEntities, time.Now())
	return s
}
