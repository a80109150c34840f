package quotacmd

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/quotacmd/top"
)

type quotaTop struct {
	*app.App
	top.Options
	http client.HTTPOptions
	once bool
}

func newQuotaTop(a *app.App) *cobra.Command {
	t := &quotaTop{App: a}
	c := &cobra.Command{
		Use:   "top",
		Short: "show live quota usage and throttling",
		Long: `Show live usage and throttling in up to four tables:

  USAGE      each user and application, with or without a limit
  SHARED     the broker total, stored tenants, pools and topic rules
  QUOTA      each entity that has a quota, unless one row of USAGE shows it
  HOLDS      what each tenant holds, against its max_ limit and its fair
             limit, which is 90% of what the other tenants leave

Columns:

  LIMIT      for a client, the limit that throttles it, or else the most used of
             its enforced limits, or else of its observed ones
  OBSERVED   a limit in observe mode, beside an enforced LIMIT
  IDS        number of client IDs in the row
  POOL       the client's stored tenant or pool
  SHARE      a tenant's current share of the broker total
  RATE       average over the last 11 seconds
  USE        RATE as a percentage of LIMIT
  WAITING    part of the time in which the client waited for the cpu, disk,
             uploads, downloads or request memory, from 5%; "cpu limit" is the
             container's; "sync", from 10%, is the wait until its own writes
             are durable, if it sends its next request only after that
  EXCESS     rate above a limit in observe mode, which does not throttle
  THROTTLED  part of the last 11 seconds with a muted connection
  BY         what throttles the client: its quota, or a row of SHARED
  TOTAL      number of throttled requests
  LAST       time since the last throttled request
  REQ/S      requests per second, since the last refresh
  MUTED      connections that are currently muted by a throttle

Sorted by use, throttled rows come first. Sorted by use or rate, a table that is
cut short keeps a quarter of its rows for the highest byte rates, so that a busy
client without a limit is always shown.

A default has its own row in QUOTA only when too many clients force it to use a
shared token bucket. A client that is throttled mainly for request or mutation
also has such a row in USAGE, without a rate or limit. HOLDS lists resources
that have a limit or a rejection, or fill 1% of a fair limit.

In a cluster, the tables sum all brokers and name any that are missing. A
request row of SHARED is that of the busiest broker. "each" marks a limit that
every broker or client ID of a row has for itself.

With -o json, the defaults are --group client-id and --all-brokers=false. The
four tables have the keys rows, shared, clients and tenants, and the lines above
them rejected and bottlenecks. BY is in scope and name. rows has every quota.

A narrow terminal shortens names and omits minor columns.`,
		Example: "  kaasd quota top --once --sort throttle",
		Args:    app.NoArgs,
		RunE:    t.run,
	}
	app.AddHTTPFlags(c, &t.http)
	app.AddDurationFlag(c, &t.Interval, "interval", time.Second, "refresh interval")
	c.Flags().StringVar(&t.Sort, "sort", top.SortOrders[0], "sort order: use, rate, throttle or user")
	c.Flags().IntVar(&t.Limit, "limit", 20, "maximum number of rows per table")
	c.Flags().BoolVar(&t.once, "once", false, "print one table and exit (implied by -o json, or without a terminal)")
	c.Flags().StringVar(&t.Group, "group", "application", "one USAGE row per application, user or client-id")
	c.Flags().BoolVar(&t.AllBrokers, "all-brokers", true, "in a cluster, sum all brokers")
	return c
}

func (t *quotaTop) run(c *cobra.Command, _ []string) error {
	switch {
	case t.Interval < app.MinInterval:
		return exit.Usagef("--interval: %v is below the minimum of %v", t.Interval, app.MinInterval)
	case !slices.Contains(top.SortOrders, t.Sort):
		return exit.Usagef("--sort: %q is not one of use, rate, throttle, user", t.Sort)
	case t.Limit < 1:
		return exit.Usagef("--limit: %d is below the minimum of 1", t.Limit)
	case !slices.Contains([]string{"application", "user", "client-id"}, t.Group):
		return exit.Usagef("--group: %q is not one of application, user, client-id", t.Group)
	}
	if t.Group == "client-id" || (t.WantsJSON() && !c.Flag("group").Changed) {
		t.Group = ""
	}
	if t.WantsJSON() && !c.Flag("all-brokers").Changed {
		t.AllBrokers = false
	}
	h, err := t.HTTPClient(t.http)
	if err != nil {
		return err
	}
	if !t.once && !t.WantsJSON() && app.IsTerminal(t.In) && app.IsTerminal(t.Out.W) {
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return top.Run(ctx, h, t.Options, t.In.(*os.File), t.Out)
	}
	report, err := top.Once(c.Context(), h, t.Options)
	if err != nil {
		return err
	}
	t.NoteEndpoint(t.http, h)
	warnAll(t.App, report.Warnings())
	if report.Brokers != nil {
		t.Note("note: usage is the sum of brokers %v", report.Brokers.Included)
	} else {
		noteQuotaScope(t.App, &report.Status)
	}
	if max(len(report.Rows), len(report.Shared), len(report.Clients), len(report.Tenants)) >= t.Limit {
		t.Note("note: each table ends after %s, and there may be more (raise --limit)", output.Count(t.Limit, "row", "rows"))
	}
	if t.WantsJSON() {
		return t.PrintJSON(report)
	}
	lines := report.Lines(app.TerminalWidth(t.Out.W))
	if len(lines) == 0 {
		t.Note("no active quotas and no traffic")
	}
	for _, line := range lines {
		t.PrintLine("%s", line)
	}
	return nil
}
