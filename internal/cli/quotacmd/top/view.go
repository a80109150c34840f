package top

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// Row is the usage of one quota key by an entity, a client or a shared limit.
type Row struct {
	Quota    string   `json:"quota"`
	User     *string  `json:"user,omitempty"`
	ClientID *string  `json:"client_id,omitempty"`
	IP       *string  `json:"ip,omitempty"`
	Limit    *float64 `json:"limit"` // nil without a limit
	Unit     string   `json:"unit"`
	Rate     float64  `json:"rate"`        // averaged over the broker's quota window
	Use      float64  `json:"utilisation"` // Rate divided by Limit
	*Deltas           // only for entities
	Muted    int64    `json:"muted_connections"`

	ThrottledShare    float64    `json:"throttled_share"` // of the quota window
	ThrottledRequests int64      `json:"throttled_requests"`
	LastThrottledAt   *time.Time `json:"last_throttled_at,omitempty"`

	Waiting turns.Waiting `json:"waiting,omitzero"` // of the client, in any direction

	Pool   string  `json:"pool,omitempty"`   // of the client
	Scope  string  `json:"scope,omitempty"`  // of the limit: quota, pool, topic or broker
	Name   string  `json:"name,omitempty"`   // of the pool or topic rule with the limit
	Stored bool    `json:"stored,omitempty"` // Name is a stored tenant
	Mode   string  `json:"mode,omitempty"`
	Share  float64 `json:"share,omitempty"` // of the broker total, for a pool
	Excess float64 `json:"observed_excess_rate,omitempty"`

	Observed *report.AppliedLimit `json:"observed,omitempty"` // of a client, beside an enforced Limit

	Clients int  `json:"clients,omitempty"`    // if several share the row
	Each    bool `json:"limit_each,omitempty"` // each client or broker of the row has this limit

	clientThrottled float64 // ThrottledShare of the client, by limits of any kind
	unmeasured      bool    // the broker reports neither the rate nor the limit for a single client
}

// Deltas are the rates between two samples.
type Deltas struct {
	Throttle float64 `json:"throttle_seconds_per_second"`
	Requests float64 `json:"requests_per_second"`
}

// Counts are totals for the whole broker.
type Counts struct {
	Connections int   `json:"connections"`
	Muted       int64 `json:"muted_connections"`
	Entities    int   `json:"entities"`
	Throttled   int   `json:"throttled_entities"`
}

// view is the state of the display. It uses neither a terminal nor a clock.
type view struct {
	Options
	last    *sample // nil before the first response
	rows    []Row
	counts  Counts
	pollErr error // set while rows are stale
	filter  string
	editing bool // keys edit the filter
	paused  bool
}

// update rebuilds the rows from s and the previous sample.
func (v *view) update(s sample) {
	previous, elapsed := map[string]report.EntityStatus{}, 0.0
	if v.last != nil {
		elapsed = s.quotas.AsOf.Sub(v.last.quotas.AsOf).Seconds()
		for _, e := range v.last.quotas.Entities {
			previous[entityID(e.Entity)] = e
		}
	}
	v.last, v.rows, v.counts = &s, []Row{}, Counts{Connections: s.status.Counts.Connections}
	if s.usage.Brokers != nil {
		v.counts.Connections = s.usage.Summary.Connections
	}
	for _, e := range s.quotas.Entities {
		rows := entityRows(e, previous[entityID(e.Entity)], elapsed)
		v.rows = append(v.rows, rows...)
		v.counts.Muted += e.MutedConnections
		if len(rows) > 0 {
			v.counts.Entities++
		}
		if e.MutedConnections > 0 || slices.ContainsFunc(rows, func(r Row) bool { return r.Throttle > 0 }) {
			v.counts.Throttled++
		}
	}
	// A broker that truncates the list also reports the totals.
	if total := s.quotas.Summary; total != nil {
		v.counts.Muted, v.counts.Entities, v.counts.Throttled = total.MutedConnections, total.Entities, total.ThrottledEntities
	}
}

// entityRows computes rates over the elapsed seconds. A quota that was not in
// the previous sample gets the broker's own averages.
func entityRows(current, previous report.EntityStatus, elapsed float64) []Row {
	e := current.Entity
	isDefault := e.UserDefault || e.ClientDefault || e.IPDefault
	var rows []Row
	for name, q := range current.Quotas {
		if !q.Enforced || q.Requests == 0 && (q.Limit == nil || isDefault) {
			continue
		}
		row := Row{
			Quota: name, User: rowName(e.User, e.UserDefault), ClientID: clientName(e), IP: rowName(e.IP, e.IPDefault),
			Limit: q.Limit, Unit: q.Unit, Rate: q.Rate, Use: q.Utilisation, Each: q.PerBroker,
			Deltas: &Deltas{q.ThrottleRate, q.RequestRate}, Muted: q.MutedConnections,
			ThrottledShare: q.ThrottledShare, ThrottledRequests: q.ThrottledRequests, LastThrottledAt: q.LastThrottledAt,
		}
		if old, ok := previous.Quotas[name]; ok && elapsed > 0 {
			row.Throttle = increase(old.ThrottleSeconds, q.ThrottleSeconds) / elapsed
			row.Requests = increase(float64(old.Requests), float64(q.Requests)) / elapsed
		}
		rows = append(rows, row)
	}
	return rows
}

// rowName labels a default entity "(others)". It has traffic only when there are
// too many clients for each to get its own token bucket.
func rowName(name *string, isDefault bool) *string {
	if isDefault {
		return new("(others)")
	}
	return name
}

// clientName writes a prefix as the usage table writes an application.
func clientName(e report.EntityName) *string {
	if e.ClientIDPrefix != nil {
		return new(*e.ClientIDPrefix + "*")
	}
	return rowName(e.ClientID, e.ClientDefault)
}

// increase returns the growth of a counter, which may have been reset.
func increase(before, after float64) float64 {
	if after < before {
		return after
	}
	return after - before
}

func entityID(e report.EntityName) string {
	part := func(name *string, isDefault bool) string {
		if name == nil {
			return strconv.FormatBool(isDefault)
		}
		return strconv.Quote(*name)
	}
	return part(e.User, e.UserDefault) + part(e.ClientID, e.ClientDefault) + part(e.ClientIDPrefix, false) + part(e.IP, e.IPDefault)
}

// visible filters, sorts and truncates the rows. A row must contain every
// word of the filter.
func (v *view) visible(all []Row) []Row {
	words := strings.Fields(v.filter)
	rows := slices.DeleteFunc(append([]Row{}, all...), func(r Row) bool {
		text := strings.Join(append(r.names(), r.Quota, r.Pool, r.Name), " ")
		if r.Clients > 1 { // the broker has matched the client IDs behind the name
			return false
		}
		return slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(text, word) })
	})
	slices.SortStableFunc(rows, v.compare)
	return v.shorten(rows, v.Limit)
}

// shorten returns at most limit of the sorted rows. The orders that rank traffic keep the highest byte rates.
func (o Options) shorten(rows []Row, limit int) []Row {
	if o.Sort != "use" && o.Sort != "rate" {
		return rows[:min(len(rows), limit)]
	}
	return report.KeepBusiest(rows, limit, func(r Row) float64 {
		if !isByteRate(r.Quota) {
			return 0
		}
		return r.Rate
	})
}

// activeUse ranks an idle client last, although others may use up the limit that it shares.
func (r Row) activeUse() float64 {
	if r.Rate == 0 && r.ThrottledShare == 0 {
		return 0
	}
	return r.Use
}

func (v *view) compare(x, y Row) int {
	order, byQuota := 0, clientquota.CompareKeys(x.Quota, y.Quota)
	switch v.Sort {
	case "use":
		order = cmp.Or(model.TrueFirst(x.ThrottledShare > 0, y.ThrottledShare > 0), cmp.Compare(y.activeUse(), x.activeUse()), cmp.Compare(y.Rate, x.Rate))
	case "rate": // rates of different quotas have different units
		order = cmp.Or(byQuota, cmp.Compare(y.Rate, x.Rate))
	case "throttle":
		order = cmp.Or(cmp.Compare(y.ThrottledShare, x.ThrottledShare), cmp.Compare(y.ThrottledRequests, x.ThrottledRequests))
	}
	return cmp.Or(order, slices.Compare(x.names(), y.names()), cmp.Compare(x.Scope, y.Scope), cmp.Compare(x.Name, y.Name), byQuota)
}

// names returns the USER, CLIENT-ID and IP cells.
func (r Row) names() []string {
	cell := func(name *string) string {
		if name == nil {
			return "-"
		}
		return cmp.Or(*name, `""`)
	}
	return []string{cell(r.User), cell(r.ClientID), cell(r.IP)}
}
