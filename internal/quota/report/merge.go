package report

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"

	"kaasd/internal/quota/model"
)

// The functions in this file combine the views of a cluster's brokers. Rates and counters
// are summed. Throttled times overlap, so the longest stands for all. clusterWide means that
// the brokers share the byte rates of quotas, pools and topic rules (quota.scope=cluster).
// Every other limit applies to each broker, and its utilization is that of the busiest.

// MergeUsage combines results of the filter f.ForBrokers().
func MergeUsage(parts []Usage, f UsageFilter, clusterWide bool) Usage {
	rows := NewUsageRows(f, ClientUsage{})
	rows.areOfBrokers = true
	s := &rows.usage.Summary
	copies := map[rowKey][]ClientUsage{}
	for _, part := range parts {
		rows.usage.Other.Add(part.Other)
		s.Connections += part.Summary.Connections
		s.ProduceRate += part.Summary.ProduceRate
		s.FetchRate += part.Summary.FetchRate
		s.Hashes = append(s.Hashes, part.Summary.Hashes...)
		s.ThrottledHashes = append(s.ThrottledHashes, part.Summary.ThrottledHashes...)
		s.RejectedHashes = append(s.RejectedHashes, part.Summary.RejectedHashes...)
		for _, c := range part.Clients {
			key := f.Group.key(&c)
			copies[key] = append(copies[key], c)
			rows.addRow(c, func(row *ClientUsage) {
				for i, l := range row.limits() {
					*l = mergeLimit(*l, copies[key], i, clusterWide)
				}
			})
		}
	}
	s.Clients, s.ThrottledClients = distinct(s.Hashes), distinct(s.ThrottledHashes)
	s.RejectedClients = distinct(s.RejectedHashes)
	s.Hashes, s.ThrottledHashes, s.RejectedHashes = nil, nil, nil
	for _, row := range rows.rows {
		row.Clients = distinct(row.Hashes)
		row.Hashes = nil
	}
	u := rows.Usage()
	for _, part := range parts {
		if !f.Throttled { // a broker may have truncated its rows
			u.Summary.Matched = max(u.Summary.Matched, part.Summary.Matched)
		}
	}
	return u
}

func distinct(hashes []uint64) int {
	slices.Sort(hashes)
	return len(slices.Compact(hashes))
}

// mergeLimit combines the copies of one element of ClientUsage.limits.
func mergeLimit(lead *AppliedLimit, copies []ClientUsage, i int, clusterWide bool) *AppliedLimit {
	if lead == nil {
		return nil
	}
	merged := *lead
	merged.PerBroker = !clusterWide || lead.Scope == ScopeBroker
	merged.Utilisation = 0
	for _, c := range copies {
		if l := *c.limits()[i]; l != nil && l.Scope == lead.Scope && l.Name == lead.Name {
			merged.Utilisation = combine(merged.Utilisation, l.Utilisation, merged.PerBroker)
		}
	}
	return &merged
}

// combine returns what two brokers' values amount to against one limit.
func combine(a, b float64, perBroker bool) float64 {
	if perBroker {
		return max(a, b)
	}
	return min(a+b, math.MaxFloat64) // there is no infinity in JSON
}

// MergeBy combines the items of several lists that have the same key, in the order of their
// first appearance. merge gets them in the order of the lists.
func MergeBy[T any, K comparable](lists [][]T, key func(T) K, merge func([]T) T) []T {
	var order []K
	copies := map[K][]T{}
	for _, item := range slices.Concat(lists...) {
		k := key(item)
		if copies[k] == nil {
			order = append(order, k)
		}
		copies[k] = append(copies[k], item)
	}
	merged := make([]T, len(order))
	for i, k := range order {
		merged[i] = merge(copies[k])
	}
	return merged
}

// Each returns one field of every item.
func Each[T, F any](items []T, field func(T) F) []F {
	fields := make([]F, len(items))
	for i, item := range items {
		fields[i] = field(item)
	}
	return fields
}

// MergePolicy combines the shared limits. If the policies differ, the first broker's settings are shown.
func MergePolicy(parts []PolicyStatus, clusterWide bool) PolicyStatus {
	var merged PolicyStatus
	var totals []BudgetStatus
	for _, part := range parts {
		if part.Broker != nil {
			totals = append(totals, *part.Broker)
		}
	}
	if len(totals) > 0 {
		merged.Broker = new(mergeBudget(totals, true))
	}
	merged.Pools = MergeBy(Each(parts, func(p PolicyStatus) []PoolStatus { return p.Pools }),
		func(p PoolStatus) string { return p.Name },
		func(copies []PoolStatus) PoolStatus { return mergePool(copies, !clusterWide) })
	merged.Topics = MergeBy(Each(parts, func(p PolicyStatus) []BudgetStatus { return p.Topics }),
		func(b BudgetStatus) string { return b.Name },
		func(copies []BudgetStatus) BudgetStatus { return mergeBudget(copies, !clusterWide) })
	merged.Tenants = MergeBy(Each(parts, func(p PolicyStatus) []TenantStatus { return p.Tenants }),
		func(t TenantStatus) [2]string { return [2]string{t.Pool, t.User} }, mergeShares)
	return merged
}

func mergePool(copies []PoolStatus, perBroker bool) PoolStatus {
	pool := copies[0]
	pool.BudgetStatus = mergeBudget(Each(copies, func(p PoolStatus) BudgetStatus { return p.BudgetStatus }), perBroker)
	for _, p := range copies[1:] {
		pool.Connections += p.Connections
		pool.RejectedConnections += p.RejectedConnections
		if p.Request != nil && pool.Request != nil && p.Request.Percent > pool.Request.Percent {
			pool.Request = p.Request // of the busiest broker
		}
	}
	return pool
}

func mergeBudget(copies []BudgetStatus, perBroker bool) BudgetStatus {
	b := copies[0]
	b.Produce = mergeShared(Each(copies, func(b BudgetStatus) SharedStatus { return b.Produce }), perBroker)
	b.Fetch = mergeShared(Each(copies, func(b BudgetStatus) SharedStatus { return b.Fetch }), perBroker)
	return b
}

func mergeShares(copies []TenantStatus) TenantStatus {
	t := copies[0]
	t.Produce = mergeShared(Each(copies, func(t TenantStatus) SharedStatus { return t.Produce }), true)
	t.Fetch = mergeShared(Each(copies, func(t TenantStatus) SharedStatus { return t.Fetch }), true)
	return t
}

func mergeShared(copies []SharedStatus, perBroker bool) SharedStatus {
	busiest := slices.MaxFunc(copies, func(a, b SharedStatus) int { return cmp.Compare(a.Rate, b.Rate) })
	merged := SharedStatus{Limit: busiest.Limit, Share: busiest.Share, PerBroker: perBroker}
	for _, s := range copies {
		merged.Add(s.Traffic)
		merged.Overlap(s.Throttling)
		merged.ShareThrottledSeconds = max(merged.ShareThrottledSeconds, s.ShareThrottledSeconds)
	}
	if perBroker {
		merged.BusiestRate = busiest.Rate
	}
	return merged
}

// MergeEntities combines the entities of Top or ByName, and orders them by f.Sort.
func MergeEntities(parts [][]EntityStatus, f StatusFilter, clusterWide bool) []EntityStatus {
	name := func(e EntityStatus) string {
		text, _ := json.Marshal(e.Entity) // it has only strings and booleans
		return string(text)
	}
	merged := MergeBy(parts, name, func(copies []EntityStatus) EntityStatus { return mergeEntity(copies, clusterWide) })
	slices.SortFunc(merged, func(a, b EntityStatus) int {
		return cmp.Or(cmp.Compare(b.rank(f.Sort), a.rank(f.Sort)), cmp.Compare(name(a), name(b)))
	})
	return merged[:min(len(merged), cmp.Or(f.Limit, len(merged)))]
}

func mergeEntity(copies []EntityStatus, clusterWide bool) EntityStatus {
	merged := copies[0]
	merged.Quotas = map[string]QuotaStatus{}
	merged.MutedConnections = 0
	for _, e := range copies {
		merged.MutedConnections += e.MutedConnections
		for kind, q := range e.Quotas {
			isBytes := kind == model.Produce.String() || kind == model.Fetch.String()
			q.PerBroker = !clusterWide || !isBytes
			merged.Quotas[kind] = q.plus(merged.Quotas[kind])
		}
	}
	return merged
}

func (q QuotaStatus) plus(o QuotaStatus) QuotaStatus {
	if o.Limit != nil {
		q.Limit, q.Level, q.Source = o.Limit, o.Level, o.Source
	}
	q.Rate += o.Rate
	q.Utilisation = combine(q.Utilisation, o.Utilisation, q.PerBroker)
	q.Debt += o.Debt
	q.MutedConnections += o.MutedConnections
	q.Requests += o.Requests
	q.RequestRate += o.RequestRate
	q.ThrottledRequests += o.ThrottledRequests
	q.ThrottleSeconds += o.ThrottleSeconds
	q.ThrottleRate += o.ThrottleRate
	q.ThrottledShare = max(q.ThrottledShare, o.ThrottledShare)
	if at := o.LastThrottledAt; at != nil && (q.LastThrottledAt == nil || at.After(*q.LastThrottledAt)) {
		q.LastThrottledAt, q.LastThrottleMs = at, o.LastThrottleMs
	}
	return q
}

// rank returns the highest value that any quota of e has in the order o.
func (e EntityStatus) rank(o Order) (highest float64) {
	for _, q := range e.Quotas {
		highest = max(highest, map[Order]float64{ByUse: q.Utilisation, ByRate: q.Rate, ByThrottle: q.ThrottleRate}[o])
	}
	return highest
}
