package quotacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/input/duration"
	"kaasd/internal/kafka"
)

const forHelp = `

With --for, the values end by themselves. Afterwards the client has the quotas
that it would have had without them, including later edits of the files. They
are stored in both quota models, so they survive a restart and reach all brokers.
Setting one of their keys later replaces its expiring value. Removing the key
ends that value early, and leaves the one beneath. Only kaasd supports --for.`

// lifetimeFromFlag returns the value of --for, or 0 without that flag.
func lifetimeFromFlag(c *cobra.Command) (time.Duration, error) {
	flag := c.Flag("for")
	if flag == nil || !flag.Changed {
		return 0, nil
	}
	d, err := duration.Parse(flag.Value.String())
	if err != nil || d < kafka.MinQuotaLifetime || d > kafka.MaxQuotaLifetime {
		return 0, exit.Usagef("--for %q: expected a duration with a unit, from %s to %s, such as 10m or 1h",
			flag.Value, duration.Format(kafka.MinQuotaLifetime), duration.Format(kafka.MaxQuotaLifetime))
	}
	return d, nil
}

// layers is DescribeLayers. It spares other brokers a request that they would log as an error.
func (t *quotaTarget) layers(ctx context.Context, e clientquota.Entity) ([]clientquota.Layers, error) {
	if !t.IsOther {
		return t.DescribeLayers(ctx, e)
	}
	quotas, err := t.DescribeQuotas(ctx, e)
	return client.Layered(quotas), err
}

// setExpiring implements quota set --for.
func (q *quotaAlter) setExpiring(ctx context.Context, t *quotaTarget, alt clientquota.Alteration) error {
	related, err := relatedQuotas(ctx, t, alt.Entity)
	if err != nil {
		return err
	}
	if err := q.sendExpiring(ctx, t, alt); err != nil {
		return err
	}
	before := clientquota.LayersOf(related, alt.Entity)
	after := before.Effective()
	end := time.Now().Add(q.lifetime).UTC().Truncate(time.Second)
	remarks := map[string]string{}
	for _, c := range alt.Changes {
		after[c.Key] = *c.New
		remarks[c.Key] = fmt.Sprintf("for %s, until %s; then %s", duration.Format(q.lifetime), output.LocalTime(end), beneath(before, c.Key))
	}
	outcome := alt.Outcome(before.Effective(), after)
	if !q.dryRun {
		q.Out.Applied = fmt.Sprintf("the quotas of %s were changed", alt.Entity)
	}
	if q.WantsJSON() {
		err = printResult(q.App, t, jsonResult{"entity": outcome.Entity, "changes": outcome.Changes, "end": end, "applied": !q.dryRun})
	} else {
		printAlteration(q.Out, outcome, q.dryRun, remarks)
	}
	quotas := map[string]clientquota.Quota{alt.Entity.ID(): {Entity: alt.Entity, Values: after}}
	for _, l := range related {
		if id := l.Entity.ID(); id != alt.Entity.ID() {
			quotas[id] = clientquota.Quota{Entity: l.Entity, Values: l.Effective()}
		}
	}
	notes := slices.Concat(shadowNotes(quotas, []clientquota.Alteration{alt}), t.nameNotes(ctx, alt), t.bindingNotes(ctx, alt))
	if t.userModel() && slices.Contains(alt.SetKeys(), kafka.RequestPercentage) {
		notes = append(notes, notEnforcedNote)
	}
	for _, note := range limitNotes(notes) {
		q.NoteOnce(note)
	}
	return err
}

func (q *quotaAlter) sendExpiring(ctx context.Context, t *quotaTarget, alt clientquota.Alteration) error {
	alt.Changes = append(slices.Clip(alt.Changes), clientquota.Change{Key: kafka.QuotaLifetime, New: new(q.lifetime.Seconds())})
	unsupported := exit.Errorf(exit.Rejected,
		"%s does not support --for, so nothing was changed (it needs kaasd; upgrade any older broker first)", t.Address)
	if t.IsOther {
		return unsupported
	}
	var err error
	if !t.isKaasd() || q.dryRun { // an unknown broker might apply the keys that it knows, and they would last
		err = t.AlterQuota(ctx, alt, true)
	}
	if err == nil && !q.dryRun {
		err = t.AlterQuota(ctx, alt, false)
	}
	isRejected := errors.Is(err, kerr.InvalidRequest) || errors.Is(err, kerr.InvalidConfig)
	if isRejected && strings.Contains(err.Error(), kafka.QuotaLifetime) {
		return unsupported
	}
	return err
}

// beneath describes the value of a key once its expiring value has ended.
func beneath(l clientquota.Layers, key string) string {
	return app.FormatLimit(key, l.Lasting.Get(key), "none")
}

// printExpiring lists the expiring values below the table of quota describe.
func printExpiring(a *app.App, all []clientquota.Layers) {
	rows := [][]string{{"EXPIRING", "QUOTA", "LIMIT", "ENDS", "THEN", "SET BY"}}
	for _, l := range all {
		for _, x := range l.Expiring {
			key, _ := clientquota.Lookup(x.Key)
			ends := fmt.Sprintf("%s (in %s)", output.LocalTime(x.End), duration.Approx(max(time.Until(x.End), 0)))
			setBy := cmp.Or(x.SetBy, "the operator")
			rows = append(rows, []string{l.Entity.String(), key.Short, key.Format(x.Value), ends, beneath(l, x.Key), setBy})
		}
	}
	if len(rows) > 1 {
		a.PrintLine("")
		output.Table(a.Out, "", rows)
	}
}
