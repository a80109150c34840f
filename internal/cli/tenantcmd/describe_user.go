package tenantcmd

import (
	"cmp"
	"context"
	"slices"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/tenant/stored"
)

// describeUser shows a login that has no tenant its own status.
func describeUser(a *app.App, ctx context.Context, cluster *client.Cluster) error {
	s, err := tenantadmin.OwnStatus(ctx, cluster)
	if err != nil {
		return err
	}
	warnAboutMissingBrokers(a, s)
	if a.WantsJSON() {
		return a.PrintJSON(map[string]any{"user": s.User, "status": s})
	}
	printFaults(a, s)
	a.PrintLine("user %s, on %s", s.User, output.Count(len(s.Brokers), "broker", "brokers"))
	if len(s.Limits) == 0 {
		a.PrintLine("nothing limits its byte rates")
	}
	printTables(a, userLimitRows(s.Limits), tenantLimitRows(&stored.Tenant{}, s), tenantApplicationRows(s))
	if s.OmittedApplications > 0 {
		a.PrintLine("not shown: at least %d applications", s.OmittedApplications)
	}
	printWaitRemedy(a, s)
	return nil
}

func userLimitRows(limits []stored.LimitStatus) [][]string {
	rows := [][]string{{"LIMIT", "MODE", "CLIENT-ID"}}
	for _, l := range limits {
		text, mode, clientID := app.DescribeThrottle(l.ThrottledBy), "enforce", "-"
		if l.PerBroker {
			text += " per broker"
		}
		if !l.EndsAt.IsZero() {
			text += ", until " + output.LocalTime(l.EndsAt) + ", then " + cmp.Or(formatLimit(l.Quota, l.Then), "none")
		}
		if l.Observed {
			mode = "observe"
		}
		if l.ClientID != "" {
			clientID = l.ClientID
		}
		rows = append(rows, []string{text, mode, clientID})
	}
	if !slices.ContainsFunc(limits, func(l stored.LimitStatus) bool { return l.ClientID != "" }) {
		for i := range rows {
			rows[i] = rows[i][:2]
		}
	}
	return rows
}

// formatLimit returns "" for no limit.
func formatLimit(quota string, limit float64) string {
	if limit == 0 {
		return ""
	}
	return clientquota.Format(quota, limit)
}
