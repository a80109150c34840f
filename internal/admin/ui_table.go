package admin

import (
	"strings"
	"time"

	"kaasd/internal/admin/ui"
	"kaasd/internal/quota/report"
)

// uiTable returns the busiest clients and the failed checks.
func (s *Server) uiTable() ui.Table {
	t := ui.Table{Usage: s.deps.Usage(time.Now(), report.UsageFilter{Limit: defaultUsageLimit})}
	for _, c := range s.deps.Checks() {
		if !c.OK {
			t.Problems = append(t.Problems, strings.TrimSpace("The "+c.Name+" check failed. "+c.Detail))
		}
	}
	return t
}
