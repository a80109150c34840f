package quotacmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/credstore"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
)

const usageHelp = `With --usage, each login has a row for each of its quotas on a byte rate, from
what the brokers have measured in up to 31 days. That uses the HTTP endpoint.
With --http it needs no Kafka login. --user selects one login.

  LIMIT      its quota; a quota for one of its client IDs has another row
  PEAK       its highest rate, as a moving average of 60 s
  FORECAST   what LIMIT would have done: it fits, throttles, or is close, so
             that only observing it can tell; with a rate that fits instead
  THROTTLED  how long any limit has throttled it, and how long ago that ended
  EXCESS     the bytes that an observed LIMIT would have delayed, and for how
             long it was tried; a change of its rate or burst starts anew
  ACTIVE     when it last produced or fetched

With --file, the quotas of that credentials file take the place of the loaded
ones, as for a pull request. The broker gets no password, and changes nothing.

The row of a client ID or a prefix has the traffic of all users under that name.
That of a default has the worst forecast among the names that it binds.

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
	if d.file == "" {
		_, err = h.Patient().GetJSON(c.Context(), "/v1/quotas/review?"+query.Encode(), &r)
	} else if draft, readErr := draftOfFile(d.file); readErr != nil {
		err = readErr
	} else {
		err = h.Patient().PostJSON(c.Context(), "/v1/quotas/review-draft?"+query.Encode(), draft, &r)
	}
	if err != nil {
		return err
	}
	if len(entity) > 0 && len(r.Entities) == 0 {
		return exit.Errorf(exit.Rejected, "%s has no login, no quota and no traffic", entity)
	}
	d.Note("%s", measuredSince(r.Since, r.MeasuredSeconds))
	noteCoverage(d.App, r.IncompleteTables, r.Brokers)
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

// draftOfFile returns the users and quotas of a credentials file.
func draftOfFile(path string) (report.Draft, error) {
	data, err := credstore.Read(path)
	if err != nil {
		return report.Draft{}, exit.Wrap(exit.Input, err)
	}
	file, _, err := credstore.Parse(data)
	if finding, isInvalid := errors.AsType[credstore.Finding](err); isInvalid {
		return report.Draft{}, exit.Errorf(exit.Input, "%s", finding.In(path))
	} else if err != nil {
		return report.Draft{}, exit.Errorf(exit.Input, "%s: %w", path, err)
	}
	d := report.Draft{Users: make(map[string]report.DraftUser, len(file.Users)), AllUsers: true}
	for name, u := range file.Users {
		d.Users[name] = app.DraftOf(u)
	}
	return d, nil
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
func noteCoverage(a *app.App, incomplete []string, brokers *admin.Coverage) {
	if brokers != nil {
		a.Note("note: measured on brokers %v", brokers.Included)
		warnAll(a, brokers.Warnings())
	}
	if len(incomplete) > 0 {
		a.Note("warning: the broker has dropped some of its %s to save memory, so they look idle (raise memory.limit)",
			strings.ReplaceAll(strings.Join(incomplete, " and "), "_", " "))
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
	add("POOL", "ENTITY", "QUOTA", "LIMIT", "MODE", "PEAK", "FORECAST", "THROTTLED", "EXCESS", "ACTIVE")
	for _, e := range r.Entities {
		name, pool, active := e.Entity.Entity().String(), cmp.Or(e.Pool, "-"), "-"
		if !e.LastActiveAt.IsZero() {
			active = ago(e.LastActiveAt)
		}
		if e.Produce == nil && e.Fetch == nil {
			add(pool, name, "-", "none", "-", "-", "-", "-", "-", active)
		}
		for i, rate := range []*report.ReviewedRate{e.Produce, e.Fetch} {
			if rate == nil {
				continue
			}
			quota := []string{clientquota.Produce.Short, clientquota.Fetch.Short}[i]
			peak, throttled := rateCell(rate.Peak), "-"
			if rate.ThrottledSeconds > 0 {
				seconds := time.Duration(max(rate.ThrottledSeconds, 1)) * time.Second
				throttled = duration.Approx(seconds) + ", " + ago(rate.LastThrottledAt)
			}
			if l := rate.Enforced; l != nil {
				add(pool, name, quota, limitCell(quota, l, r.AsOf), policy.ModeEnforce, peak, forecastCell(l.Forecast), throttled, "-", active)
				throttled = "-"
			}
			if l := rate.Observed; l != nil {
				add(pool, name, quota, limitCell(quota, l, r.AsOf), policy.ModeObserve, peak, forecastCell(l.Forecast), throttled,
					excessCell(rate, r.AsOf), active)
			}
			if rate.Enforced == nil && rate.Observed == nil {
				add(pool, name, quota, "none", "-", peak, "-", throttled, "-", active)
			}
		}
	}
	return rows
}

func limitCell(quota string, l *report.ReviewedLimit, now time.Time) string {
	text := clientquota.Format(quota, l.Limit)
	if l.Level != "" {
		text += " (" + l.Level + ")"
	}
	if l.EndsAt.IsZero() {
		return text
	}
	then := "none"
	if l.Then != nil {
		then = clientquota.Format(quota, l.Then.Limit)
	}
	return text + ", ends in " + duration.Approx(max(l.EndsAt.Sub(now), 0)) + ", then " + then
}

func forecastCell(f *peaks.Forecast) string {
	text := f.Verdict
	switch f.Verdict {
	case peaks.Fits:
		return text + " (" + duration.Approx(time.Duration(f.MeasuredSeconds)*time.Second) + " measured)"
	case peaks.Throttles:
		text += fmt.Sprintf(" %d/%d days", f.Days, f.MeasuredDays)
	}
	if f.FitsFrom > 0 {
		text += ", " + clientquota.Produce.Format(f.FitsFrom) + " fits"
	}
	return text
}

func excessCell(rate *report.ReviewedRate, now time.Time) string {
	since := func(at time.Time) string { return duration.Approx(max(now.Sub(at), 0)) }
	switch start := rate.Observed.TriedSince; {
	case start.IsZero():
		return "untried"
	case rate.ExcessBytes == 0:
		return "none in " + since(start)
	default:
		return bytesize.Approx(rate.ExcessBytes) + " in " + since(start) + ", " + since(rate.LastExcessAt) + " ago"
	}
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
