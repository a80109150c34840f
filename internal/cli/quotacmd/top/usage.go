package top

import (
	"cmp"
	"slices"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

const scopeBroker = "broker"

// throttlingRow returns a row without a rate and a limit.
func throttlingRow(quota string, t usage.Throttling) Row {
	return Row{
		Quota: quota, Muted: t.MutedConnections,
		ThrottledShare: t.ThrottledShare, ThrottledRequests: t.ThrottledRequests, LastThrottledAt: t.LastThrottledAt,
	}
}

func trafficRow(key clientquota.Key, t usage.Traffic) Row {
	row := throttlingRow(key.Short, t.Throttling)
	row.Unit, row.Rate, row.Excess = "bytes/s", t.Rate, t.ExcessRate
	return row
}

func clientRows(clients []report.ClientUsage, group report.Grouping) (rows []Row) {
	for _, c := range clients {
		if c.Clients > 1 && group == report.PerUser {
			c.Application = "*"
		}
		for _, row := range rowsOfClient(c) {
			row.User, row.ClientID, row.Pool = &c.User, &c.ClientID, c.Pool
			if c.Clients > 1 {
				row.ClientID, row.Clients = &c.Application, c.Clients
			}
			row.Waiting, row.clientThrottled = c.Waiting, c.ThrottledShare
			row.Stored = c.Stored && row.Scope == report.ScopePool
			rows = append(rows, row)
		}
	}
	return rows
}

// rowsOfClient returns a row for each direction in which a client has had traffic, and one
// if it is throttled mainly for its request time or its mutations. A client that waits has at least one.
func rowsOfClient(c report.ClientUsage) (rows []Row) {
	for key, t := range map[clientquota.Key]report.ClientTraffic{clientquota.Produce: c.Produce, clientquota.Fetch: c.Fetch} {
		row := trafficRow(key, t.Traffic)
		if l := t.Limit; l != nil && l.Limit > 0 {
			row.Each = l.PerClient || l.PerBroker
			row.Limit, row.Use, row.Scope, row.Name, row.Mode = &l.Limit, t.Rate/l.Limit, l.Scope, l.Name, l.Mode
			if row.Each { // the rate is a sum, so the busiest client or broker stands for all
				row.Use = l.Utilisation
			}
			if l.Mode == policy.ModeEnforce {
				row.Observed = t.Observed
			}
		}
		if t.Bytes > 0 {
			rows = append(rows, row)
		}
	}
	if by := c.ThrottledBy; by != nil && c.Traffic(by.Quota) == nil {
		row := throttlingRow(by.Quota, c.Throttling)
		row.Scope, row.Name, row.unmeasured = by.Scope, by.Name, true
		rows = append(rows, row)
	}
	if len(rows) == 0 && c.Waiting.Share > 0 {
		rows = append(rows, Row{Quota: clientquota.Request.Short, unmeasured: true})
	}
	return rows
}

// sharedRows returns the rows of the broker total, the pools and the topic rules.
func sharedRows(p report.PolicyStatus) (rows []Row) {
	if p.Broker != nil {
		rows = budgetRows(scopeBroker, *p.Broker)
	}
	for _, pool := range p.Pools {
		if i := slices.IndexFunc(p.Tenants, func(t report.TenantStatus) bool { return t.Pool == pool.Name }); i >= 0 {
			addThrottling(&pool.Produce.Throttling, p.Tenants[i].Produce.Throttling)
			addThrottling(&pool.Fetch.Throttling, p.Tenants[i].Fetch.Throttling)
		}
		for _, row := range budgetRows("pool", pool.BudgetStatus) {
			row.Stored = pool.Stored
			rows = append(rows, row)
		}
		if pool.Request != nil {
			rows = append(rows, requestRow(pool))
		}
	}
	for _, topic := range p.Topics {
		rows = append(rows, budgetRows("topic", topic)...)
	}
	return rows
}

// requestRow returns the row of a pool's limit on request time.
func requestRow(pool report.PoolStatus) Row {
	s := pool.Request
	row := throttlingRow(clientquota.Request.Short, s.Throttling)
	row.Scope, row.Name, row.Stored, row.Mode = report.ScopePool, pool.Name, pool.Stored, pool.Mode
	row.Unit, row.Limit, row.Rate, row.Use = "percent", &s.Limit, s.Percent, s.Percent/s.Limit
	return row
}

// addThrottling adds the throttling by a pool's share of the broker total to that by its
// own limit. The periods can overlap, so the longer one stands for both.
func addThrottling(pool *usage.Throttling, share usage.Throttling) {
	pool.Overlap(share)
	pool.ThrottledRequests += share.ThrottledRequests
	pool.MutedConnections += share.MutedConnections
}

func budgetRows(scope string, b report.BudgetStatus) (rows []Row) {
	for key, s := range map[clientquota.Key]report.SharedStatus{clientquota.Produce: b.Produce, clientquota.Fetch: b.Fetch} {
		row := trafficRow(key, s.Traffic)
		row.Scope, row.Name, row.Mode, row.Limit, row.Share = scope, b.Name, b.Mode, s.Limit, s.Share
		if s.Limit != nil {
			row.Use, row.Each = cmp.Or(s.BusiestRate, s.Rate) / *s.Limit, s.PerBroker
		}
		if s.Limit != nil || s.Bytes > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}
