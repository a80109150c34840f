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
	request := alt.With(clientquota.Change{Key: kafka.QuotaLifetime, New: new(q.lifetime.Seconds())})
	effect := t.effects(ctx, request)[alt.Entity.ID()]
	if err := q.sendExpiring(ctx, t, request); err != nil {
		return err
	}

	before := clientquota.LayersOf(related, alt.Entity)
	after := alt.Apply(before.Effective())
	end := time.Now().Add(q.lifetime).UTC().Truncate(time.Second)
	remarks := map[string]string{}
	for _, key := range alt.Keys() {
		remarks[key] = "for " + duration.Format(q.lifetime)
		if effect == nil {
			remarks[key] += ", until " + output.LocalTime(end)
		}
		if then := t.beneath(before, key); effect == nil && then != "" {
			remarks[key] += "; then " + then
		}
	}
	outcome := alt.Outcome(before.Effective(), after)
	if !q.dryRun {
		q.Out.Applied = fmt.Sprintf("the quotas of %s were changed", alt.Entity)
	}
	if q.WantsJSON() {
		result := changeResult(outcome, effect, q.dryRun)
		result["end"] = end
		err = printResult(q.App, t, result)
	} else {
		printAlteration(q.Out, outcome, effect, q.dryRun, remarks)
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

// beneath describes the value of a key once its expiring value has ended, as far as the Kafka API tells. It returns
// "" if the quota of another entity may follow.
func (t *quotaTarget) beneath(l clientquota.Layers, key string) string {
	if t.userModel() {
		return app.FormatLimit(key, l.Lasting.Get(key), "none")
	}
	return app.FormatLimit(key, l.Lasting.Get(key), "")
}

// printExpiring lists the expiring values below the table of quota describe.
func printExpiring(a *app.App, ctx context.Context, t *quotaTarget, all []clientquota.Layers) {
	var unchanged []clientquota.Alteration
	for _, l := range all {
		if len(l.Expiring) > 0 {
			unchanged = append(unchanged, clientquota.Alteration{Entity: l.Entity})
		}
	}
	effects := t.effects(ctx, unchanged...)
	rows := [][]string{{"EXPIRING", "QUOTA", "LIMIT", "ENDS", "THEN", "SET BY"}}
	for _, l := range all {
		for _, x := range l.Expiring {
			key, _ := clientquota.Lookup(x.Key)
			ends := fmt.Sprintf("%s (in %s)", output.LocalTime(x.End), duration.Approx(max(time.Until(x.End), 0)))
			setBy := cmp.Or(x.SetBy, "the operator")
			then := cmp.Or(app.DescribeThen(effects[l.Entity.ID()], key), t.beneath(l, x.Key), "-")
			rows = append(rows, []string{l.Entity.String(), key.Short, key.Format(x.Value), ends, then, setBy})
		}
	}
	if len(rows) > 1 {
		a.PrintLine("")
		output.Table(a.Out, "", rows)
	}
}
