package report

import (
	"cmp"
	"hash/fnv"
	"math"
	"slices"

	"kaasd/internal/kafka"
)

// Grouping selects which clients share a row of Usage. The zero value gives each its own.
type Grouping string

// The groupings.
const (
	PerClient      Grouping = "client_id"
	PerApplication Grouping = "application" // of one user
	PerUser        Grouping = "user"
	PerTenant      Grouping = "tenant" // a pool, or a user in no pool
)

// Groupings lists the valid values of a Grouping.
var Groupings = []Grouping{PerClient, PerApplication, PerUser, PerTenant}

type rowKey struct{ pool, user, client string }

func (g Grouping) key(c *ClientUsage) rowKey {
	switch {
	case g == PerApplication:
		return rowKey{user: c.User, client: c.Application}
	case g == PerTenant && c.Pool != "":
		return rowKey{pool: c.Pool}
	case g == PerTenant, g == PerUser:
		return rowKey{user: c.User}
	}
	return rowKey{user: c.User, client: c.ClientID}
}

// UsageRows groups, sorts and truncates clients.
type UsageRows struct {
	filter UsageFilter
	usage  Usage
	rows   map[rowKey]*usageRow

	areOfBrokers bool // the clients of a row are its parts on several brokers
}

// usageRow is the sum of its clients. The rest of it describes its lead: the client that is
// throttled most, or else the busiest.
type usageRow struct {
	ClientUsage
	lead    [2]float64 // the rank of the lead
	resolve LimitResolver
	mixed   bool // the clients are in different pools
}

// LimitResolver sets the limits of a row. It is called only if they are needed.
type LimitResolver func(*ClientUsage)

// NewUsageRows returns empty rows. evicted is the usage of the clients without a record.
func NewUsageRows(f UsageFilter, evicted ClientUsage) *UsageRows {
	r := &UsageRows{filter: f, rows: map[rowKey]*usageRow{}}
	r.usage.Other = ClientUsage{User: kafka.OtherLabel, ClientID: kafka.OtherLabel}
	r.usage.Other.Add(evicted)
	r.usage.Summary = UsageSummary{ProduceRate: evicted.Produce.Rate, FetchRate: evicted.Fetch.Rate}
	return r
}

// Add counts a client, and lists it if it matches the filter.
func (r *UsageRows) Add(c ClientUsage, resolve LimitResolver) {
	s := &r.usage.Summary
	s.add(&c)
	if r.filter.ForMerge {
		c.Hashes = []uint64{hashClient(&c)}
		s.Hashes = append(s.Hashes, c.Hashes...)
		if c.Throttled {
			s.ThrottledHashes = append(s.ThrottledHashes, c.Hashes...)
		}
		if c.Rejected != nil {
			s.RejectedHashes = append(s.RejectedHashes, c.Hashes...)
		}
	}
	if r.filter.matches(&c) {
		r.addRow(c, resolve)
	}
}

func hashClient(c *ClientUsage) uint64 {
	h := fnv.New64a()
	h.Write([]byte(c.User + "\x00" + c.ClientID))
	return h.Sum64()
}

func (r *UsageRows) addRow(c ClientUsage, resolve LimitResolver) {
	key := r.filter.Group.key(&c)
	next := usageRow{ClientUsage: c, lead: [2]float64{c.ThrottledShare, c.Produce.Rate + c.Fetch.Rate}, resolve: resolve}
	row := r.rows[key]
	if row == nil {
		r.rows[key] = &next
		return
	}
	mixed := row.mixed || row.Pool != c.Pool
	if cmp.Or(slices.Compare(next.lead[:], row.lead[:]), cmp.Compare(row.ClientID, c.ClientID), cmp.Compare(row.User, c.User)) > 0 {
		*row, next = next, *row
	}
	row.mixed = mixed
	row.join(&next.ClientUsage)
	if r.areOfBrokers {
		row.Waiting = row.Waiting.Plus(next.Waiting)
	} else {
		row.Waiting = row.Waiting.Overlap(next.Waiting)
	}
}

// join adds another client, or the same client on another broker.
func (c *ClientUsage) join(o *ClientUsage) {
	c.Add(*o)
	c.Clients += o.Clients
	c.Throttled = c.Throttled || o.Throttled
	if c.Rejected == nil || o.Rejected != nil && o.Rejected.At.After(c.Rejected.At) {
		c.Rejected = o.Rejected
	}
	if len(c.Hashes) < len(o.Hashes) {
		c.Hashes, o.Hashes = o.Hashes, c.Hashes
	}
	c.Hashes = append(c.Hashes, o.Hashes...)
	c.Throttling.Overlap(o.Throttling)
	c.Produce.Overlap(o.Produce.Throttling)
	c.Fetch.Overlap(o.Fetch.Throttling)
}

// resolveLimits sets the limits of the row, once.
func (row *usageRow) resolveLimits() {
	if row.resolve == nil {
		return
	}
	row.resolve(&row.ClientUsage)
	row.resolve = nil
	for _, field := range row.limits() {
		if l := *field; l != nil && row.Clients > 1 {
			l.PerClient = l.PerClient || row.mixed || l.isForClientID()
		}
	}
}

// limits returns the fields that hold a limit.
func (c *ClientUsage) limits() [4]**AppliedLimit {
	return [...]**AppliedLimit{&c.Produce.Limit, &c.Fetch.Limit, &c.Produce.Observed, &c.Fetch.Observed}
}

func (l *AppliedLimit) isForClientID() bool {
	return l.Entity != nil && (l.Entity.ClientID != nil || l.Entity.ClientDefault)
}

// rank returns the sort key of the row. Higher values come first.
func (row *usageRow) rank(o Order) [2]float64 {
	rate := row.Produce.Rate + row.Fetch.Rate
	switch o {
	case ByUser:
		return [2]float64{}
	case ByUse:
		row.resolveLimits()
		if row.Throttled {
			return [2]float64{math.Inf(1), row.ThrottledShare}
		}
		return [2]float64{max(row.Produce.utilization(), row.Fetch.utilization()), rate}
	case ByThrottle:
		return [2]float64{row.ThrottledShare, rate}
	}
	return [2]float64{rate, float64(row.Produce.Bytes + row.Fetch.Bytes)}
}

func (t *ClientTraffic) utilization() float64 {
	if t.Rate == 0 || t.Limit == nil {
		return 0
	}
	return max(t.Limit.Utilisation, cmp.Or(t.Observed, t.Limit).Utilisation)
}

// Usage returns the result.
func (r *UsageRows) Usage() Usage {
	type ranked struct {
		*usageRow
		rank [2]float64
	}
	var rows []ranked
	for _, row := range r.rows {
		if row.Throttled || !r.filter.Throttled {
			rows = append(rows, ranked{row, row.rank(r.filter.Sort)})
		}
	}
	slices.SortFunc(rows, func(a, b ranked) int {
		if c := slices.Compare(b.rank[:], a.rank[:]); c != 0 {
			return c
		}
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.ClientID, b.ClientID))
	})
	u := r.usage
	u.Summary.Matched = len(rows)
	u.Clients = []ClientUsage{}
	limit := cmp.Or(r.filter.Limit, len(rows))
	if r.filter.Sort == ByUse {
		KeepBusiest(rows, limit, func(row ranked) float64 { return max(row.Produce.Rate, row.Fetch.Rate) })
	}
	for i, row := range rows {
		if i >= limit {
			u.Other.Add(row.ClientUsage)
			continue
		}
		row.resolveLimits()
		if row.mixed {
			row.Pool = ""
			row.Stored = false
		}
		u.Clients = append(u.Clients, row.ClientUsage)
	}
	return u
}
