package quota

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// Usage returns the clients that match f.
func (e *Enforcer) Usage(now time.Time, f report.UsageFilter) report.Usage {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	at, words := e.ticksOf(now), strings.Fields(f.Search)
	u := report.Usage{Clients: []report.ClientUsage{}, Other: report.ClientUsage{User: kafka.OtherLabel, ClientID: kafka.OtherLabel}}
	u.Other.Add(clientUsage(e.shared.clients.Evicted(), e.clock, at))
	u.Summary = report.UsageSummary{ProduceRate: u.Other.Produce.Rate, FetchRate: u.Other.Fetch.Rate}
	var matches []usage.Ranked[clientLimits]
	for r := range e.shared.clients.All {
		c, throttled := clientUsage(r, e.clock, at), r.Requests.ThrottledWithin(bucket.RateWindow, at)
		u.Summary.Add(&c, throttled)
		if f.Matches(&c, words) && (throttled || !f.Throttled) {
			matches = append(matches, usage.Ranked[clientLimits]{Client: r, Rank: e.rankClient(f.Sort, r, &c, at)})
		}
	}
	u.Summary.Matched = len(matches)
	slices.SortFunc(matches, usage.HighestFirst)
	for i, m := range matches {
		c := clientUsage(m.Client, e.clock, at)
		if i >= cmp.Or(f.Limit, len(matches)) {
			u.Other.Add(c)
			continue
		}
		c.Produce.Limit, c.Fetch.Limit = e.bindingLimit(m.Client, model.Produce, at), e.bindingLimit(m.Client, model.Fetch, at)
		u.Clients = append(u.Clients, c)
	}
	return u
}

// clientUsage returns everything but the limits.
func clientUsage(r *clientRecord, c bucket.Clock, now int64) report.ClientUsage {
	requests := r.Requests.Status(c, now)
	u := report.ClientUsage{
		User: r.User, ClientID: r.ClientID, Connections: r.Connections(), Exempt: r.State.exempt,
		Requests: requests.Bytes, RequestRate: requests.Rate, Throttling: requests.Throttling,
		Produce: report.ClientTraffic{Traffic: r.Bytes[model.Produce].Status(c, now)},
		Fetch:   report.ClientTraffic{Traffic: r.Bytes[model.Fetch].Status(c, now)},
	}
	if r.State.pool != nil {
		u.Pool = r.State.pool.Name
	}
	if u.ThrottledRequests > 0 {
		u.LastThrottledBy = model.Kind(r.State.throttledKind.Load()).String()
	}
	return u
}

func (e *Enforcer) rankClient(o report.Order, r *clientRecord, c *report.ClientUsage, now int64) [2]float64 {
	rate := c.Produce.Rate + c.Fetch.Rate
	switch o {
	case report.ByUser:
		return [2]float64{}
	case report.ByUse:
		return [2]float64{e.utilization(r, now), rate}
	case report.ByThrottle:
		return [2]float64{c.ThrottledShare, rate}
	default:
		return [2]float64{rate, float64(c.Produce.Bytes + c.Fetch.Bytes)}
	}
}

func (e *Enforcer) scrapeUsage() usage.Scrape {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	now := e.ticksOf(time.Now())
	return e.shared.clients.Scrape(e.options.MaxEntities, func(r *clientRecord) bool { return e.utilization(r, now) >= nearLimit }, now)
}

// Peaks returns the peak rates of the users and client IDs that had traffic.
func (e *Enforcer) Peaks(now time.Time) usage.Peaks {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	return e.shared.clients.Peaks(now.Sub(e.clock.Start), e.ticksOf(now))
}
