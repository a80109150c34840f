package quota

import (
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// UserUsage returns the applications of one user, and the limits on their byte rates. It visits no client of
// another user, and omits failed logins, because anyone can claim a name.
func (e *Enforcer) UserUsage(now time.Time, user string) ([]report.ClientUsage, []report.AppliedLimit) {
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	at := e.ticksOf(now)
	clients := e.shared.clients.OfUser(user)
	rows := report.NewUsageRows(report.UsageFilter{Group: report.PerApplication}, report.ClientUsage{})
	applications := e.usageOf(clients, nil, rows, at).Clients

	var limits []report.AppliedLimit
	for _, c := range applications[:min(len(applications), maxLimitedApplications)] {
		key := usage.Key{User: user, ClientID: c.ClientID}
		for k := range model.Kind(model.Directions) {
			limits = append(limits, e.appliedLimits(key, e.shared.match(key), nil, k, at)...)
		}
	}
	return applications, limits
}

// maxLimitedApplications bounds the work of UserUsage, which lists the limits of the busiest applications.
const maxLimitedApplications = 32
