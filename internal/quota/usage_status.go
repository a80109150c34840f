package quota

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"kaasd/internal/kafka"
)

// UsageFilter selects and orders clients for Usage.
type UsageFilter struct {
	User, ClientID, Pool *string
	Throttled            bool   // only clients that are muted or were throttled within RateWindow
	Search               string // each word must occur in the user, client ID or pool
	Sort                 Order  // default ByRate
	Limit                int    // maximum number of clients; 0: all
}

// Usage is the traffic of clients, whether or not they have a quota.
type Usage struct {
	Summary UsageSummary  `json:"summary"`
	Clients []ClientUsage `json:"clients"`
	Other   ClientUsage   `json:"other"` // evicted clients, and matches beyond the limit
}

// UsageSummary covers all clients. Only Matched depends on the filter.
type UsageSummary struct {
	Clients          int     `json:"clients"`
	Matched          int     `json:"matched"`
	ThrottledClients int     `json:"throttled_clients"`
	Connections      int     `json:"connections"`
	ProduceRate      float64 `json:"produce_rate"`
	FetchRate        float64 `json:"fetch_rate"`
}

// ClientUsage is the usage of one user and client ID. Its Throttling covers quotas
// of every kind.
type ClientUsage struct {
	User        string  `json:"user"`
	ClientID    string  `json:"client_id"`
	Pool        string  `json:"pool,omitempty"`
	Exempt      bool    `json:"exempt,omitempty"`
	Connections int     `json:"connections"`
	Requests    int64   `json:"requests"`
	RequestRate float64 `json:"requests_per_second"`
	Throttling
	LastThrottledBy string        `json:"last_throttled_by,omitempty"` // a Kind
	Produce         ClientTraffic `json:"produce"`
	Fetch           ClientTraffic `json:"fetch"`
}

// ClientTraffic is a client's usage in one direction.
type ClientTraffic struct {
	Traffic
	// Limit is the limit that throttled the client within RateWindow, or else the most
	// utilized one. It is nil if none applies.
	Limit *AppliedLimit `json:"limit"`
}

// Usage returns the clients that match f.
func (e *Enforcer) Usage(now time.Time, f UsageFilter) Usage {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	at, words := e.ticksOf(now), strings.Fields(f.Search)
	u := Usage{Clients: []ClientUsage{}, Other: ClientUsage{User: kafka.OtherLabel, ClientID: kafka.OtherLabel}}
	u.Other.add(clientUsage(e.shared.clients.evicted(), e.clock, at))
	u.Summary = UsageSummary{ProduceRate: u.Other.Produce.Rate, FetchRate: u.Other.Fetch.Rate}
	var matches []rankedClient[clientLimits]
	for r := range e.shared.clients.all {
		c, throttled := clientUsage(r, e.clock, at), r.requests.throttledWithin(RateWindow, at)
		u.Summary.add(&c, throttled)
		if f.matches(&c, words) && (throttled || !f.Throttled) {
			matches = append(matches, rankedClient[clientLimits]{record: r, rank: e.rankClient(f.Sort, r, &c, at)})
		}
	}
	u.Summary.Matched = len(matches)
	slices.SortFunc(matches, highestFirst)
	for i, m := range matches {
		c := clientUsage(m.record, e.clock, at)
		if i >= cmp.Or(f.Limit, len(matches)) {
			u.Other.add(c)
			continue
		}
		c.Produce.Limit, c.Fetch.Limit = e.bindingLimit(m.record, Produce, at), e.bindingLimit(m.record, Fetch, at)
		u.Clients = append(u.Clients, c)
	}
	return u
}

// clientUsage returns everything but the limits.
func clientUsage(r *clientRecord, c clock, now int64) ClientUsage {
	requests := r.requests.status(c, now)
	u := ClientUsage{
		User: r.user, ClientID: r.clientID, Connections: r.connections(), Exempt: r.limits.exempt,
		Requests: requests.Bytes, RequestRate: requests.Rate, Throttling: requests.Throttling,
		Produce: ClientTraffic{Traffic: r.bytes[Produce].status(c, now)},
		Fetch:   ClientTraffic{Traffic: r.bytes[Fetch].status(c, now)},
	}
	if r.limits.pool != nil {
		u.Pool = r.limits.pool.Name
	}
	if u.ThrottledRequests > 0 {
		u.LastThrottledBy = Kind(r.limits.throttledKind.Load()).String()
	}
	return u
}

func (e *Enforcer) rankClient(o Order, r *clientRecord, c *ClientUsage, now int64) [2]float64 {
	rate := c.Produce.Rate + c.Fetch.Rate
	switch o {
	case ByUser:
		return [2]float64{}
	case ByUse:
		return [2]float64{e.utilization(r, now), rate}
	case ByThrottle:
		return [2]float64{c.ThrottledShare, rate}
	default:
		return [2]float64{rate, float64(c.Produce.Bytes + c.Fetch.Bytes)}
	}
}

func (f *UsageFilter) matches(c *ClientUsage, words []string) bool {
	for _, word := range words {
		if !strings.Contains(c.User, word) && !strings.Contains(c.ClientID, word) && !strings.Contains(c.Pool, word) {
			return false
		}
	}
	return (f.User == nil || *f.User == c.User) &&
		(f.ClientID == nil || TruncateClientID(*f.ClientID) == c.ClientID) &&
		(f.Pool == nil || *f.Pool == c.Pool)
}

func (s *UsageSummary) add(c *ClientUsage, throttled bool) {
	s.Clients++
	s.Connections += c.Connections
	s.ProduceRate += c.Produce.Rate
	s.FetchRate += c.Fetch.Rate
	if throttled {
		s.ThrottledClients++
	}
}

func (c *ClientUsage) add(o ClientUsage) {
	c.Connections += o.Connections
	c.Requests += o.Requests
	c.RequestRate += o.RequestRate
	c.ThrottledRequests += o.ThrottledRequests
	c.MutedConnections += o.MutedConnections
	c.Produce.add(o.Produce.Traffic)
	c.Fetch.add(o.Fetch.Traffic)
}

func (e *Enforcer) scrapeUsage() usageScrape {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	now := e.ticksOf(time.Now())
	return e.shared.clients.scrape(e.options.MaxEntities, func(r *clientRecord) bool { return e.utilization(r, now) >= nearLimit }, now)
}
