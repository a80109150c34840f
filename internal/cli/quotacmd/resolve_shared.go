package quotacmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

const sourcePolicy = "policy"

// sharedLimitRows returns the rows of quota resolve for the client's observed quotas, its pool or stored
// tenant, its share of the broker total and the topic rules.
func sharedLimitRows(r report.SharedResolution) (rows [][]string) {
	level, source, sharedBy := report.ScopePool, sourcePolicy, "all clients in pool "+r.Pool
	if r.Stored {
		level, source, sharedBy = "tenant", report.SourceOverride, "all clients of tenant "+r.Pool
	}
	sourceOf := func(key string) string {
		if slices.Contains(r.FromFile, key) {
			return "tenant file"
		}
		return source
	}
	for _, l := range r.Shared {
		limit := clientquota.Format(l.Quota, l.Limit)
		if l.Scope == report.ScopeBroker {
			limit = fmt.Sprintf("%s/s of %s", bytesize.Approx(l.Limit), clientquota.Format(l.Quota, l.Total))
		}
		if l.BurstSeconds > 0 {
			limit += fmt.Sprintf(", burst %gs", l.BurstSeconds)
		}
		if l.Mode == policy.ModeObserve {
			limit += " (observed)"
		}
		scope := cmp.Or(l.Level, l.Scope)
		if scope == report.ScopePool {
			scope = level
			l.Source = sourceOf(l.Quota)
		}
		rows = append(rows, []string{l.Quota, limit, scope, l.Source, l.SharedBy})
	}
	if r.MaxConnections > 0 {
		rows = append(rows, []string{"max_connections", strconv.Itoa(r.MaxConnections), level, sourceOf("max_connections"), sharedBy})
	}
	add := func(key, limit string) {
		if r.PoolMode == policy.ModeObserve {
			limit += " (observed)"
		}
		rows = append(rows, []string{key, limit, level, sourceOf(key), sharedBy})
	}
	limits := r.Amounts()
	for resource := range tenant.NumResources {
		if limits[resource] > 0 {
			add(resource.Key(), resource.Format(limits[resource]))
		}
	}
	for _, topics := range r.OwnedTopics {
		rows = append(rows, []string{"topics", string(topics), level, sourceOf(stored.KeyPrefix), "owned by " + level + " " + r.Pool})
	}
	if r.UnfairBudgets {
		rows = append(rows, []string{"fair_budgets", "false", report.ScopeBroker, sourcePolicy, "all tenants"})
	}
	return rows
}
