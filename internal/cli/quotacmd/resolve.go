package quotacmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/quota/report"
)

func newQuotaResolve(a *app.App) *cobra.Command {
	var endpoint client.HTTPOptions
	c := &cobra.Command{
		Use:   "resolve",
		Short: "show which limits apply to a client, and why",
		Long: `Show which limits apply to a client, and why.

  LEVEL      the most specific entity that has a limit
  SOURCE     ` + app.SourceLegend + `
  SHARED BY  the connections that count against the same limit

Lines that start with "hidden" list matching limits of lower precedence.
The source "policy" is the quota policy file. The levels tenant, pool, broker
and topic apply in addition to the client's own quota; broker shows the current
share.`,
		Example: "  kaasd quota resolve --user alice --client-id billing",
		Args:    app.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return resolve(a, c, endpoint) },
	}
	app.AddHTTPFlags(c, &endpoint)
	c.Flags().String("user", "", "user name (ANONYMOUS for unauthenticated clients)")
	c.Flags().String("client-id", "", "client ID")
	c.Flags().String("ip", "", "client IP address")
	return c
}

func resolve(a *app.App, c *cobra.Command, endpoint client.HTTPOptions) error {
	query := url.Values{}
	for flag, parameter := range map[string]string{"user": "user", "client-id": "client_id", "ip": "ip"} {
		if f := c.Flag(flag); f.Changed {
			query.Set(parameter, f.Value.String())
		}
	}
	if len(query) == 0 {
		return exit.Usagef("at least one of --user, --client-id and --ip is required")
	}
	h, err := a.HTTPClient(endpoint)
	if err != nil {
		return err
	}
	var r admin.Resolution
	body, err := h.GetJSON(c.Context(), app.ResolvePath+"?"+query.Encode(), &r)
	if err != nil {
		return err
	}
	a.NoteEndpoint(endpoint, h)
	var status admin.Status
	if _, err := h.GetJSON(c.Context(), "/v1/status", &status); err == nil {
		warnAll(a, status.StaleQuotaFiles())
		noteQuotaScope(a, &status)
	}
	if a.WantsJSON() {
		return a.PrintJSON(json.RawMessage(body))
	}
	if !query.Has("user") && r.User != nil {
		a.Note("assuming user %s; use --user to change", *r.User)
	}
	printResolution(a, r)
	return nil
}

func printResolution(a *app.App, r admin.Resolution) {
	if len(r.Quotas) == 0 {
		a.Note("IP quotas require starting the broker with --quota-model kafka")
		return
	}
	rows := [][]string{{"QUOTA", "LIMIT", "LEVEL", "SOURCE", "SHARED BY"}}
	for _, q := range r.Quotas {
		limit := app.FormatLimit(q.Quota, q.Limit, "none")
		if q.BurstSeconds > 0 {
			limit += fmt.Sprintf(", burst %gs", q.BurstSeconds)
		}
		if q.Expiry != nil {
			then := "none"
			if q.Expiry.Then != nil {
				then = clientquota.Format(q.Quota, q.Expiry.Then.Limit)
			}
			limit += " until " + output.LocalTime(q.Expiry.At) + ", then " + then
		}
		if q.Limit != nil && !q.Enforced {
			limit += " (stored, not enforced)"
		}
		rows = append(rows, []string{q.Quota, limit, cmp.Or(q.Level, "-"), cmp.Or(q.Source, "-"), cmp.Or(q.SharedBy, "-")})
	}
	output.Table(a.Out, "", append(rows, sharedLimitRows(r.SharedResolution)...))
	if r.Exempt {
		a.PrintLine("exempt from pools, topic rules and the broker total")
	}
	for _, q := range r.Quotas {
		for _, h := range q.Hidden {
			level := levelWithPrefix(h.Level, h.ClientIDPrefix)
			limit := clientquota.Format(q.Quota, h.Limit)
			if h.Mode != "" {
				limit += " (observed)"
			}
			a.PrintLine("hidden: %s %s  %s  %s  (%s wins)", q.Quota, limit, level, h.Source, h.HiddenBy)
		}
	}
	if slices.ContainsFunc(r.Quotas, func(q report.Resolution) bool { return q.Source != "" }) {
		a.Note("SOURCE: %s", app.SourceLegend)
	}
}

// levelWithPrefix tells apart the prefixes of one level.
func levelWithPrefix(level, prefix string) string {
	if prefix == "" {
		return level
	}
	return level + " " + prefix
}
