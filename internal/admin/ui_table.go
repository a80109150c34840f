package admin

import (
	"strings"
	"time"

	"kaasd/internal/admin/ui"
	"kaasd/internal/quota/report"
)

// maxRejectedBanners bounds the rejected applications above the plain table.
const maxRejectedBanners = 5

// uiTable returns the busiest clients, the rejected applications and the failed checks.
func (s *Server) uiTable() ui.Table {
	s.uiMu.Lock()
	defer s.uiMu.Unlock()
	t := ui.Table{Usage: s.deps.Usage(time.Now(), report.UsageFilter{Limit: defaultUsageLimit})}
	if t.Usage.Summary.RejectedClients > 0 {
		t.Rejected = s.deps.Usage(time.Now(), report.UsageFilter{Rejected: true, Group: report.PerApplication, Limit: maxRejectedBanners}).Clients
	}
	for _, c := range s.deps.Checks() {
		if !c.OK {
			t.Problems = append(t.Problems, strings.TrimSpace("The "+c.Name+" check failed. "+c.Detail))
		}
	}
	return t
}
