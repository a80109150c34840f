package cli

import (
	"fmt"
	"strconv"

	"kaasd/internal/bytesize"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
)

const sourcePolicy = "policy"

// sharedLimitRows returns the rows of quota resolve for the client's pool, its share of
// the broker total and the topic rules.
func sharedLimitRows(r report.SharedResolution) (rows [][]string) {
	for _, l := range r.Shared {
		limit := clientquota.Format(l.Quota, l.Limit)
		if l.Scope == report.ScopeBroker {
			limit = fmt.Sprintf("%s/s of %s", bytesize.Approx(l.Limit), clientquota.Format(l.Quota, l.Total))
		}
		if l.Mode == policy.ModeObserve {
			limit += " (observed)"
		}
		rows = append(rows, []string{l.Quota, limit, l.Scope, l.Source, l.SharedBy})
	}
	if r.MaxConnections > 0 {
		rows = append(rows, []string{"max_connections", strconv.Itoa(r.MaxConnections), report.ScopePool, sourcePolicy, "all clients in pool " + r.Pool})
	}
	return rows
}
