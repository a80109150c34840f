package top

import (
	"fmt"
	"strconv"

	"kaasd/internal/admin"
	"kaasd/internal/cli/output"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/quota/report"
)

// TenantRow is what one tenant holds of one resource.
type TenantRow struct {
	Pool   string `json:"pool,omitempty"`
	Stored bool   `json:"stored,omitempty"` // Pool is a stored tenant
	User   string `json:"user,omitempty"`
	admin.Holding
}

// tenantRows returns up to limit resources that have a limit or a rejection, or that fill a
// hundredth of a fair limit.
func tenantRows(tenants []admin.Tenant, pools []report.PoolStatus, limit int) []TenantRow {
	stored := map[string]bool{}
	for _, p := range pools {
		stored[p.Name] = p.Stored
	}
	rows := []TenantRow{}
	for _, t := range tenants {
		for _, h := range t.Resources {
			if h.Limit > 0 || h.Rejections > 0 || h.Utilisation >= 0.01 {
				rows = append(rows, TenantRow{t.Pool, stored[t.Pool], t.User, h})
			}
		}
	}
	return rows[:min(len(rows), limit)]
}

func tenantLines(rows []TenantRow, width int) []string {
	g := grid{{"HOLDS"}, {"NAME"}, {"USED"}, {"LIMIT"}, {"FAIR"}, {"USE"}, {"REJECTED"}}
	for _, r := range rows {
		amount := func(n int64) string {
			switch {
			case n == 0:
				return "-"
			case r.Unit == "bytes":
				return bytesize.Approx(float64(n))
			}
			return strconv.FormatInt(n, 10)
		}
		name, use := "user "+r.User, formatPercent(r.Utilisation)
		switch {
		case r.Stored:
			name = "tenant " + r.Pool
		case r.Pool != "":
			name = "pool " + r.Pool
		}
		if r.FullestBroker != nil {
			use += fmt.Sprintf(" on %d", *r.FullestBroker)
		}
		for i, cell := range []string{r.Resource, name, amount(r.Used), amount(r.Limit), amount(r.FairLimit), use, fmt.Sprint(r.Rejections)} {
			g[i] = append(g[i], output.Printable(cell))
		}
	}
	return g.fit(width).lines()
}
