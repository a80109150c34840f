package quotacmd

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
)

const usageHelp = `With --usage, each login has a row for each of its quotas on a byte rate, from
what the brokers have measured in up to 31 days. That uses the HTTP endpoint,
and needs no Kafka login. --user selects one login.

  LIMIT      its quota; a quota for one of its client IDs has another row
  PEAK       its highest one-minute rate
  THROTTLED  how long any limit has throttled it, and how long ago that ended
  EXCESS     the bytes that any limit in observe mode would have delayed
  ACTIVE     when it last produced or fetched

The row of a client ID or a prefix has the traffic of all users under that name.

The last table sums the enforced limits, and those that would apply if you
enforced the observed ones. Compare them with the peak of all clients together,
and with BROKER TOTAL, which is the policy file's limit for the whole broker.
In a cluster, a peak is that of the busiest broker, or with quota.scope=cluster
the sum of the brokers.`

// describeUsage implements quota describe --usage.
func (d *quotaDescribe) describeUsage(c *cobra.Command, entity clientquota.Entity) error {
	query := url.Values{"brokers": {"all"}}
	switch {
	case d.allLevels || d.target.broker != (brokerFlag{}):
		return exit.Usagef("--usage cannot be combined with --all-levels or --broker")
	case len(entity) > 0 && (!entity.IsUser() || entity[0].Name == nil):
		return exit.Usagef("--usage selects only by --user, not by %s", entity)
	case len(entity) > 0:
		query.Set("user", *entity[0].Name)
	}
	h, err := d.usageEndpoint(c.Context())
	if err != nil {
		return err
	}
	var r admin.Review
	if _, err := h.GetJSON(c.Context(), "/v1/quotas/review?"+query.Encode(), &r); err != nil {
		return err
	}
	if len(entity) > 0 && len(r.Entities) == 0 {
		return exit.Errorf(exit.Rejected, "%s has no login, no quota and no traffic", entity)
	}
	d.Note("%s", measuredSince(r.Since, r.MeasuredSeconds))
	noteCoverage(d.App, r.Incomplete, r.Brokers)
	var status admin.Status
	if _, err := h.GetJSON(c.Context(), "/v1/status", &status); err == nil {
		warnAll(d.App, status.StaleQuotaFiles())
	}
	if d.WantsJSON() {
		return d.PrintJSON(r)
	}
	out := bufio.NewWriter(d.Out)
	output.Table(out, "", usageRows(r))
	if len(entity) == 0 {
		fmt.Fprintln(out)
		output.Table(out, "", totalRows(r.Review))
	}
	return out.Flush()
}

// usageEndpoint asks a broker for its endpoint only if that broker is all that was named.
func (d *quotaDescribe) usageEndpoint(ctx context.Context) (*client.HTTP, error) {
	o := d.KafkaOptions(d.target.kafka)
	if d.target.http.URL != "" || o.Bootstrap.Value == "" && o.CommandConfig.Value == "" {
		return d.HTTPClient(d.target.http)
	}
	o.ForStatus = true
	cluster, err := d.Connect(ctx, o)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	t := &quotaTarget{Cluster: cluster, Kaasd: cluster.Identify(ctx)}
	h, err := endpointOf(d.App, t, d.target.http)
	if err != nil {
		return nil, err
	}
	return h, t.attach(ctx, h)
}

func measuredSince(since time.Time, seconds float64) string {
	return fmt.Sprintf("measured for %s, since %s", duration.Approx(time.Duration(seconds)*time.Second), since.Format("2006-01-02 15:04 MST"))
}

// noteCoverage says what the peaks lack.
func noteCoverage(a *app.App, incomplete bool, brokers *admin.Coverage) {
	if brokers != nil {
		a.Note("note: measured on brokers %v", brokers.Included)
		warnAll(a, brokers.Warnings())
	}
	if incomplete {
		a.Note("warning: the broker has dropped the lowest peaks to save memory, so some active users look idle")
	}
}

func usageRows(r admin.Review) [][]string {
	ago := func(at time.Time) string { return duration.Approx(max(r.AsOf.Sub(at), 0)) + " ago" }
	hasPools := slices.ContainsFunc(r.Entities, func(e report.Reviewed) bool { return e.Pool != "" })
	var rows [][]string
	add := func(pool string, cells ...string) {
		if hasPools {
			cells = append(cells, pool)
		}
		rows = append(rows, cells)
	}
	add("POOL", "ENTITY", "QUOTA", "LIMIT", "MODE", "PEAK", "THROTTLED", "EXCESS", "ACTIVE")
	for _, e := range r.Entities {
		name, pool, active := e.Entity.Entity().String(), cmp.Or(e.Pool, "-"), "-"
		if !e.LastActiveAt.IsZero() {
			active = ago(e.LastActiveAt)
		}
		if e.Produce == nil && e.Fetch == nil {
			add(pool, name, "-", "none", "-", "-", "-", "-", active)
		}
		for i, rate := range []*report.ReviewedRate{e.Produce, e.Fetch} {
			if rate == nil {
				continue
			}
			quota := []string{clientquota.Produce.Short, clientquota.Fetch.Short}[i]
			peak, throttled, excess := rateCell(rate.Peak), "-", "-"
			if rate.ThrottledSeconds > 0 {
				seconds := time.Duration(max(rate.ThrottledSeconds, 1)) * time.Second
				throttled = duration.Approx(seconds) + ", " + ago(rate.LastThrottledAt)
			}
			if rate.ExcessBytes > 0 {
				excess = bytesize.Approx(rate.ExcessBytes) + ", " + ago(rate.LastExcessAt)
			}
			enforced, observed := limitCell(quota, rate.Enforced), limitCell(quota, rate.Observed)
			if end := rate.Enforced.EndsAt; !end.IsZero() {
				enforced += ", ends in " + duration.Approx(max(end.Sub(r.AsOf), 0))
			}
			switch {
			case rate.Enforced.Limit > 0 && rate.Observed.Limit > 0:
				add(pool, name, quota, enforced, policy.ModeEnforce, peak, throttled, "-", active)
				add(pool, name, quota, observed, policy.ModeObserve, peak, "-", excess, active)
			case rate.Observed.Limit > 0:
				add(pool, name, quota, observed, policy.ModeObserve, peak, throttled, excess, active)
			case rate.Enforced.Limit > 0:
				add(pool, name, quota, enforced, policy.ModeEnforce, peak, throttled, excess, active)
			default:
				add(pool, name, quota, "none", "-", peak, throttled, excess, active)
			}
		}
	}
	return rows
}

func limitCell(quota string, l report.ReviewedLimit) string {
	switch {
	case l.Limit == 0:
		return ""
	case l.Level == "":
		return clientquota.Format(quota, l.Limit)
	}
	return clientquota.Format(quota, l.Limit) + " (" + l.Level + ")"
}

func rateCell(rate float64) string {
	if rate == 0 {
		return "-"
	}
	return bytesize.Approx(rate) + "/s"
}

func totalRows(r report.Review) [][]string {
	rows := [][]string{{"SUM", "ENFORCED", "WITH OBSERVED", "ACTIVE WITHOUT LIMIT", "BROKER'S PEAK", "BROKER TOTAL"}}
	for i, t := range []report.ReviewedTotal{r.Produce, r.Fetch} {
		rows = append(rows, []string{
			[]string{clientquota.Produce.Short, clientquota.Fetch.Short}[i], rateCell(t.Enforced), rateCell(t.WithObserved),
			output.Count(t.Unlimited, "user", "users"), rateCell(t.Peak), rateCell(t.BrokerTotal),
		})
	}
	return rows
}
