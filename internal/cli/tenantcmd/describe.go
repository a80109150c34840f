package tenantcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
	"kaasd/internal/input/textfile"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
)

func newTenantDescribe(a *app.App) *cobra.Command {
	kafka := client.Options{ForStatus: true}
	c := &cobra.Command{
		Use:   "describe [NAME]",
		Short: "show the limits of a tenant or of this login, and what slows its clients",
		Long: `Show a tenant's keys and its status, summed over the brokers. NAME defaults to
the caller's own tenant. A login without one sees its own limits, applications,
throttles and waits, and nothing of other users. It needs no ACL for that.
If something is wrong with the brokers, the first line says what.

A note on stderr says if a tenant without total_retention is heading for its
max_storage: its current produce rate times the default retention exceeds that
limit. It names a large topic that deletes records and sets no retention of its
own. The time left assumes that nothing is deleted meanwhile.

With -o json there is no note, and rates and applications have last_throttled_at
once they have been throttled. A resource's limit is always the max_ key, and
fair_limit is its fair limit. In a cluster, fair_limit_used is what the tenant
holds on the broker where it is closest to that limit.`,
		Args: app.AtMostOne("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			cluster, err := a.Connect(c.Context(), kafka)
			if err != nil {
				return err
			}
			defer cluster.Close()
			return describe(a, c.Context(), cluster, args)
		},
	}
	app.AddKafkaFlags(c, &kafka)
	return c
}

// describe shows the named tenant, or else that of the login, or else the login itself.
func describe(a *app.App, ctx context.Context, cluster *client.Cluster, args []string) error {
	var own stored.Status
	if len(args) == 0 {
		own = tenantadmin.PeekOwnStatus(ctx, cluster)
	}
	if own.User != "" && !own.SeesTenants { // asking for the tenants would be logged as a denial
		return describeUser(a, ctx, cluster)
	}
	tenants, err := tenantadmin.Load(ctx, cluster)
	if err != nil {
		return err
	}
	warnAboutTenantFile(a, ctx, cluster, args...)
	t, err := selectTenant(ctx, cluster, tenants, args)
	switch {
	case err != nil && len(args) > 0:
		a.Note("note: for a user, kaasd quota top shows what slows it")
		return err
	case err != nil:
		return err
	case t != nil:
		return describeTenant(a, ctx, cluster, t)
	case own.User == "":
		return exit.Usagef("missing NAME: this login has no tenant of its own (see kaasd tenant list)")
	case len(tenants) > 0:
		a.Note("note: this login has no tenant of its own (name one of kaasd tenant list to see that)")
	}
	return describeUser(a, ctx, cluster)
}

// selectTenant returns the named tenant, or else that of the login, which may be nil.
func selectTenant(ctx context.Context, cluster *client.Cluster, tenants tenantadmin.Tenants, args []string) (*stored.Tenant, error) {
	if len(args) > 0 {
		return tenants.Get(args[0])
	}
	login, err := tenants.Login(ctx, cluster)
	return login.Default(), err
}

func warnAboutMissingBrokers(a *app.App, s tenantadmin.Status) {
	for _, warning := range s.Warnings {
		a.Note("warning: the sums are incomplete: %v", warning)
	}
}

func describeTenant(a *app.App, ctx context.Context, cluster *client.Cluster, t *stored.Tenant) error {
	status, err := tenantadmin.StatusOf(ctx, cluster, t)
	if err != nil {
		return err
	}
	warnAboutMissingBrokers(a, status)
	file := compareWithFile(a, ctx, cluster, t.Name)[t.Name]
	if a.WantsJSON() {
		result := map[string]any{"tenant": tenantfile.Entry(t), "status": status}
		if file != nil {
			result["file_differences"] = file.Differences
			result["not_in_file"] = append([]string{}, file.Kept...)
		}
		return a.PrintJSON(result)
	}
	printTenantStatus(a, t, status)
	printFileDifferences(a, t, file)
	if f := tenantadmin.ForecastStorage(ctx, cluster, t, status); f != nil {
		noteForecast(a, t, f)
	}
	return nil
}

func noteForecast(a *app.App, t *stored.Tenant, f *tenantadmin.Forecast) {
	a.Note("note: at %s, tenant %s reaches its max_storage in %s, before the default retention of topic %s frees enough",
		app.FormatRate("produce", f.Rate), t.Name, duration.Approx(f.Left), f.Topic)
	a.Note("to delete its old records sooner: kaasd topic alter %s --config retention.ms=%s",
		textfile.ShellQuote(f.Topic), duration.Approx(f.Retention))
	a.Note("or the operator sets the tenant's total_retention, to at most %s", bytesize.Approx(float64(f.Limit/2)))
}

func printTenantStatus(a *app.App, t *stored.Tenant, s tenantadmin.Status) {
	printFaults(a, s)
	a.PrintLine("tenant %s, on %s", t.Name, output.Count(len(s.Brokers), "broker", "brokers"))
	printTenantKeys(a, t)
	printTables(a, tenantLimitRows(t, s), tenantUserRows(t, s), tenantApplicationRows(s))
	if s.OmittedUsers > 0 || s.OmittedApplications > 0 {
		a.PrintLine("not shown: at least %d users and %d applications", s.OmittedUsers, s.OmittedApplications)
	}
	for _, r := range s.Rates {
		if h := r.UsedMostBy; h != nil {
			a.PrintLine("")
			a.PrintLine("%s of user %s uses most of the %s rate: %s", applicationName(h.Application), h.User, r.Quota, app.FormatRate(r.Quota, h.Rate))
			if command := report.TenantCommand(r, s.Applications, s.ClientIDQuotas); command != "" {
				a.PrintLine("to limit it: %s", command)
			}
		}
	}
	printWaitRemedy(a, s)
}

func printFaults(a *app.App, s tenantadmin.Status) {
	if s.Health.IsBad() {
		for _, line := range s.Health.Lines() {
			a.PrintLine("%s", line)
		}
		a.PrintLine("")
	}
}

// printTables prints the tables that have more than a header.
func printTables(a *app.App, tables ...[][]string) {
	for _, rows := range tables {
		if len(rows) > 1 {
			a.PrintLine("")
			output.Table(a.Out, "", rows)
		}
	}
}

func printWaitRemedy(a *app.App, s tenantadmin.Status) {
	if s.Health.IsBad() { // the application is not to blame
		return
	}
	waitsForSync := func(app stored.ApplicationStatus) bool { return app.Waiting.NeedsSyncRemedy(app.ThrottledShare) }
	isThrottled := func(app stored.ApplicationStatus) bool { return app.ThrottledBy != nil }
	tenantWaits := s.Waiting.IsForSync() && !slices.ContainsFunc(s.Applications, isThrottled)
	if tenantWaits || slices.ContainsFunc(s.Applications, waitsForSync) {
		a.PrintLine("")
		a.PrintLine("sync: %s", turns.SyncRemedy(s.Clustered))
	}
}

func lastThrottled(at time.Time) string {
	return "last throttled " + duration.Approx(max(time.Since(at), 0)) + " ago" // the broker's clock can be ahead
}

func applicationName(name string) string { return cmp.Or(name, `""`) }

func tenantLimitRows(t *stored.Tenant, s tenantadmin.Status) [][]string {
	limit := func(isSet bool, text string, perBroker bool) string {
		switch {
		case !isSet:
			return "-"
		case perBroker:
			text += " per broker"
		}
		if t.Observe {
			text += ", observed"
		}
		return text
	}
	rows := [][]string{{"RESOURCE", "USED", "LIMIT", "STATE"}}
	for _, r := range s.Rates {
		var state []string
		if r.ThrottledShare > 0 {
			state = append(state, "throttled "+app.FormatShare(r.ThrottledShare)+" of the time")
		} else if r.LastThrottledAt != nil {
			state = append(state, lastThrottled(*r.LastThrottledAt))
		}
		if r.Share > 0 {
			state = append(state, "share of the broker total: "+app.FormatRate(r.Quota, r.Share))
		}
		allowed := limit(r.Limit > 0, formatLimit(r.Quota, r.Limit), r.PerBroker)
		rows = append(rows, []string{r.Quota, app.FormatRate(r.Quota, r.Rate), allowed, cmp.Or(strings.Join(state, "; "), "-")})
	}
	if w := s.Waiting; w.Share > 0 {
		rows = append(rows, []string{w.What(), "-", "-", "waiting " + app.FormatShare(w.Share) + " of the time"})
	}
	for _, r := range s.Resources {
		format := func(n int64) string {
			if r.Unit == "bytes" {
				return bytesize.Approx(float64(n))
			}
			return strconv.FormatInt(n, 10)
		}
		state := "-"
		switch {
		case r.Rejecting:
			state = fmt.Sprintf("REJECTING, %d so far", r.Rejections)
		case r.Rejections > 0 && t.Observe:
			state = fmt.Sprintf("%d over the limit", r.Rejections)
		case r.Rejections > 0:
			state = fmt.Sprintf("%d rejected earlier", r.Rejections)
		}
		used, allowed := format(r.Used), limit(r.Limit > 0, format(r.Limit), r.PerBroker)
		if r.FairLimit > 0 {
			allowed = format(r.FairLimit) + " (fair limit)"
		}
		if r.FairLimit > 0 && r.FairUsed != r.Used {
			used += ", " + format(r.FairUsed) + " on the fullest broker"
			allowed = format(r.FairLimit) + " per broker (fair limit)"
		}
		rows = append(rows, []string{r.Resource, used, allowed, state})
	}
	if r := s.TotalRetention; r != nil {
		size := func(n int64) string { return bytesize.Approx(float64(n)) }
		state := "-"
		if r.Exempt > 0 {
			state = "not counted: " + size(r.Exempt) + " in exempt topics"
		}
		rows = append(rows, []string{stored.KeyTotalRetention, size(r.Used), limit(true, size(r.Limit), false), state})
	}
	return rows
}

func tenantUserRows(t *stored.Tenant, s tenantadmin.Status) [][]string {
	connected := map[string][]string{}
	for _, a := range s.Applications {
		if a.Connections > 0 {
			connected[a.User] = append(connected[a.User], applicationName(a.Application))
		}
	}
	rows := [][]string{{"USER", "ROLE", "CONNECTIONS", "USED BY"}}
	for _, u := range s.Users {
		role := "member"
		if t.IsAdmin(u.User) {
			role = "admin"
		} else if t.Restricts(u.User) {
			role = "restricted"
		}
		rows = append(rows, []string{u.User, role, strconv.Itoa(u.Connections), cmp.Or(strings.Join(connected[u.User], ", "), "-")})
	}
	return rows
}

func tenantApplicationRows(s tenantadmin.Status) [][]string {
	rows := [][]string{{"APPLICATION", "USER", "CLIENTS", "PRODUCE", "FETCH", "STATE"}}
	for _, a := range s.Applications {
		var state []string
		if a.RejectedFor != "" {
			state = append(state, "REJECTED for "+a.RejectedFor)
		}
		if a.ThrottledBy != nil {
			state = append(state, "throttled "+app.FormatShare(a.ThrottledShare)+" by "+app.DescribeThrottle(*a.ThrottledBy))
		} else if a.LastThrottledAt != nil {
			state = append(state, lastThrottled(*a.LastThrottledAt))
		}
		if w := a.Waiting; w.Share > 0 {
			state = append(state, app.DescribeWait(w))
		}
		rows = append(rows, []string{
			applicationName(a.Application), a.User, strconv.Itoa(a.Clients),
			app.FormatRate("produce", a.ProduceRate), app.FormatRate("fetch", a.FetchRate), cmp.Or(strings.Join(state, "; "), "-"),
		})
	}
	return rows
}
