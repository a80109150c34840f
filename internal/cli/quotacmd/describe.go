package quotacmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
)

type quotaDescribe struct {
	*app.App
	target    quotaOptions
	allLevels bool
	usage     bool
	file      string

	first     *brokerQuotas // of the first selected broker
	differing []int32       // the brokers that list other quotas
}

type brokerQuotas struct {
	broker int32
	values map[string]clientquota.Values // by Entity.ID
}

func newQuotaDescribe(a *app.App) *cobra.Command {
	d := &quotaDescribe{App: a}
	c := &cobra.Command{Use: "describe", Short: "list all quotas, or those of one entity", Args: app.NoArgs, RunE: d.run}
	c.Long = "List the enforced quotas, or those of one entity. --usage also has the observed\nones.\n\n" + usageHelp
	c.Flags().BoolVar(&d.usage, "usage", false, "show each login's quotas beside its peak rates, forecasts, throttled time and excess")
	c.Flags().StringVar(&d.file, "file", "", "with --usage, evaluate the quotas of this credentials file in place of the loaded ones")
	addQuotaFlags(c, &d.target)
	addEntityFlags(c)
	c.Flags().BoolVar(&d.allLevels, "all-levels", false, "also show the base (credentials or policy file) and override (API) values; uses kaasd's HTTP endpoint")
	return c
}

func (d *quotaDescribe) run(c *cobra.Command, _ []string) error {
	entity, err := entityFromFlags(c)
	if err != nil {
		return err
	}
	if c.Flag("file").Changed && (!d.usage || d.file == "") {
		return exit.Usagef("--file needs --usage, and the name of a credentials file")
	}
	if d.usage {
		return d.describeUsage(c, entity)
	}
	err = printEachQuotaTarget(d.App, c.Context(), d.target, func(t *quotaTarget) error {
		return d.describe(c.Context(), t, entity)
	})
	if len(d.differing) > 0 {
		d.Note("warning: brokers %v have other quotas than broker %d; unless all use quota.model=kafka, a change can miss brokers "+
			"(repeat it with kaasd quota set, and compare the files with kaasd cluster status)",
			d.differing, d.first.broker)
	}
	return err
}

// compare records whether a broker's quotas differ from those of the first.
func (d *quotaDescribe) compare(broker int32, quotas []clientquota.Quota) {
	values := map[string]clientquota.Values{}
	for _, q := range quotas {
		values[q.Entity.ID()] = q.Values
	}
	if d.first == nil {
		d.first = &brokerQuotas{broker, values}
	} else if !maps.EqualFunc(d.first.values, values, maps.Equal) {
		d.differing = append(d.differing, broker)
	}
}

func (d *quotaDescribe) describe(ctx context.Context, t *quotaTarget, entity clientquota.Entity) error {
	layers, err := t.layers(ctx, entity)
	if err != nil {
		return err
	}
	quotas, described := make([]clientquota.Quota, len(layers)), make([]describedQuota, len(layers))
	for i, l := range layers {
		quotas[i] = clientquota.Quota{Entity: l.Entity, Values: l.Effective()}
		described[i] = describedQuota{Quota: quotas[i], Expiring: l.Expiring}
	}
	if t.Pinned != nil {
		d.compare(*t.Pinned, quotas)
	}
	if d.allLevels && len(quotas) > 0 {
		if err := d.addSources(ctx, t, described); err != nil {
			return err
		}
	}
	switch {
	case d.WantsJSON():
		err = printResult(d.App, t, jsonResult{"quotas": described})
	case len(quotas) == 0:
		d.Note("no quotas")
	default:
		d.printTable(described)
		printExpiring(d.App, ctx, t, layers)
	}
	d.noteOtherQuotas(ctx, t, entity, quotas)
	noteInactive(d.App, t, quotas)
	noteObserved(d.App, t)
	notePolicy(d.App, ctx, t)
	if user := t.User(); len(entity) == 0 && user != "" {
		// Otherwise a member of a tenant with limits would only read "no quotas".
		entity = clientquota.User(user)
	}
	noteTenantLimits(d.App, ctx, t.Cluster, entity)
	return err
}

// noteObserved points to the quotas that Kafka's API does not list.
func noteObserved(a *app.App, t *quotaTarget) {
	if n := t.status.Counts.ObservedQuotas; n > 0 {
		a.NoteOnce(fmt.Sprintf("note: this leaves out %s (see kaasd quota describe --usage)",
			output.Count(n, "observed quota", "observed quotas")))
	}
}

// noteOtherQuotas points to the quotas that apply instead of the listed ones, or where they have no limit.
func (d *quotaDescribe) noteOtherQuotas(ctx context.Context, t *quotaTarget, e clientquota.Entity, listed []clientquota.Quota) {
	all := listed
	if len(e) > 0 {
		var err error
		if all, err = t.DescribeQuotas(ctx, nil); err != nil {
			return // the result has been printed, and the notes are optional
		}
		d.noteClientQuotas(e, all)
		noteFallbacks(d.App, e, clientquota.Keys, all)
	}
	byID := map[string]clientquota.Quota{}
	for _, q := range all {
		byID[q.Entity.ID()] = q
	}
	for _, note := range limitNotes(shadowNotes(byID, clientquota.Diff(nil, listed, false))) {
		d.NoteOnce(note)
	}
}

// noteClientQuotas points to the quotas for some of a user's clients. The user's own entity
// does not show them, so a throttled user would seem to have no quota.
func (d *quotaDescribe) noteClientQuotas(user clientquota.Entity, all []clientquota.Quota) {
	if !user.IsUser() {
		return
	}
	isUser := func(c clientquota.Component) bool { return clientquota.Entity{c}.ID() == user.ID() }
	ofClients := slices.DeleteFunc(slices.Clone(all), func(q clientquota.Quota) bool {
		return len(q.Entity) == 1 || !slices.ContainsFunc(q.Entity, isUser)
	})
	if len(ofClients) > 0 {
		d.NoteOnce(fmt.Sprintf("note: %s has %s for some of its clients (kaasd quota describe without --user lists all quotas)",
			user, output.Count(len(ofClients), "quota", "quotas")))
	}
}

// describedQuota adds the values by source, which are nil without --all-levels.
type describedQuota struct {
	clientquota.Quota
	Base     clientquota.Values `json:"base,omitzero"`
	Override clientquota.Values `json:"override,omitzero"`

	Expiring []clientquota.Expiring `json:"expiring,omitempty"` // those of Values that end by themselves
}

// addSources uses the HTTP endpoint, because the Kafka API reports only
// effective values.
func (d *quotaDescribe) addSources(ctx context.Context, t *quotaTarget, quotas []describedQuota) error {
	if t.http == nil {
		h, err := d.HTTPClient(d.target.http)
		if err != nil {
			return err
		}
		if err := t.attach(ctx, h); err != nil {
			return err
		}
	}
	for i := range quotas {
		q := &quotas[i]
		base, override, err := t.sources(ctx, q.Entity)
		if exit.Code(err) == exit.Usage { // an IP entity that is named by host
			override = q.Values
		} else if err != nil {
			return err
		}
		q.Base, q.Override = base, override
	}
	return nil
}

func (d *quotaDescribe) printTable(quotas []describedQuota) {
	rows := [][]string{{"ENTITY"}}
	for _, q := range quotas {
		rows = append(rows, []string{q.Entity.String()})
	}
	for _, k := range d.columns(quotas) {
		rows[0] = append(rows[0], strings.ToUpper(k.Short))
		if d.allLevels {
			rows[0] = append(rows[0], "BASE", "OVERRIDE")
		}
		for i, q := range quotas {
			rows[i+1] = append(rows[i+1], app.LimitCell(k, q.Values))
			if d.allLevels {
				rows[i+1] = append(rows[i+1], app.LimitCell(k, q.Base), app.LimitCell(k, q.Override))
			}
		}
	}
	output.Table(d.Out, "", rows)
}

// columns omits the less common keys if no entity uses them.
func (d *quotaDescribe) columns(quotas []describedQuota) []clientquota.Key {
	optional := []clientquota.Key{clientquota.Connection}
	if d.allLevels {
		optional = append(optional, clientquota.Request, clientquota.Mutation)
	}
	return slices.DeleteFunc(slices.Clone(clientquota.Keys), func(k clientquota.Key) bool {
		uses := func(q describedQuota) bool { return q.Values.Get(k.Name) != nil || q.Base.Get(k.Name) != nil }
		return slices.Contains(optional, k) && !slices.ContainsFunc(quotas, uses)
	})
}
