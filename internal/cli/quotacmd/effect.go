package quotacmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

// effects asks the broker what the alterations would do, in their order. It returns the results by Entity.ID, or
// nil without the HTTP endpoint, or if they are too many.
func (t *quotaTarget) effects(ctx context.Context, alterations ...clientquota.Alteration) map[string]*report.Effect {
	if len(alterations) == 0 || len(alterations) > admin.MaxDraftChanges {
		return nil
	}
	var d report.Draft
	for _, alt := range alterations {
		o := report.DraftOverride{Entity: report.NameOf(alt.Entity.Kafka()), Set: map[string]float64{}}
		for _, c := range alt.Changes {
			if c.New != nil {
				o.Set[c.Key] = *c.New
			} else {
				o.Remove = append(o.Remove, c.Key)
			}
		}
		d.Overrides = append(d.Overrides, o)
	}
	all := app.AskForEffects(ctx, t.http, d)
	if all == nil {
		return nil
	}
	byID := make(map[string]*report.Effect, len(all))
	for i := range all {
		byID[clientquota.EntityOf(all[i].Entity.Entity()).ID()] = &all[i]
	}
	return byID
}

// printAlteration prints the entity and one "old -> new" line per key, with its remark. With an effect, those are
// the limits of the entity's clients. Otherwise they are the entity's own values, which is all that the Kafka API tells.
func printAlteration(w io.Writer, alt clientquota.Alteration, effect *report.Effect, dryRun bool, remarks map[string]string) {
	var lines []app.ChangeLine
	for _, c := range alt.Changes {
		line := app.ChangeLine{Key: c.Key, Old: c.Old, New: c.New}
		line.Remark(remarks[c.Key])
		lines = append(lines, line)
	}
	if effect != nil {
		lines = app.EffectLines(*effect, alt.Keys(), app.SourceOverride, remarks)
	}
	fmt.Fprintln(w, output.Printable(alt.Entity.String()))
	app.PrintChanges(w, lines, dryRun)
}

// changeResult is the JSON form of a change to one entity.
func changeResult(outcome clientquota.Alteration, effect *report.Effect, dryRun bool) jsonResult {
	result := jsonResult{"entity": outcome.Entity, "changes": outcome.Changes, "applied": !dryRun}
	if effect != nil {
		result["effect"] = effect.Quotas
	}
	return result
}

// ownValues returns what DescribeClientQuotas lists for an entity after a change.
func ownValues(e report.Effect) clientquota.Values {
	values := clientquota.Values{}
	for _, q := range e.Quotas {
		key, _ := clientquota.Lookup(q.After.Quota)
		for _, v := range q.After.Values() {
			isListed := e.IsOwn(v) && v.Mode == "" && v.HiddenBy != report.ByOverride
			if isListed && values.Get(key.Name) == nil {
				values[key.Name] = v.Limit
			}
		}
	}
	return values
}

// printImported is printAlteration for one of many changes. It leaves out the forecasts, and the keys that
// only another change affects. If the limit is not the entity's own, a remark names the value that goes.
func (t *quotaTarget) printImported(w io.Writer, alt clientquota.Alteration, e *report.Effect, dryRun bool) {
	if e == nil {
		printAlteration(w, alt, nil, dryRun, nil)
		return
	}
	own, remarks := *e, map[string]string{}
	own.Quotas = nil
	for _, q := range e.Quotas {
		key, _ := clientquota.Lookup(q.After.Quota)
		i := slices.IndexFunc(alt.Changes, func(c clientquota.Change) bool { return c.Key == key.Name })
		if i >= 0 || t.userModel() {
			own.Quotas = append(own.Quotas, report.QuotaEffect{Before: q.Before, After: q.After})
		}
		if v := q.Before.Value(); i >= 0 && alt.Changes[i].Old != nil && v != nil && !e.IsOwn(*v) {
			remarks[key.Name] = "drops its own " + key.Format(*alt.Changes[i].Old)
		}
	}
	printAlteration(w, alt, &own, dryRun, remarks)
}

// summarizeForecasts counts the verdicts of the byte rates that the alterations set, and names some that throttle.
// It returns "" if there are none.
func summarizeForecasts(alterations []clientquota.Alteration, effects map[string]*report.Effect) string {
	byVerdict := map[string][]string{}
	for _, alt := range alterations {
		for _, q := range cmp.Or(effects[alt.Entity.ID()], &report.Effect{}).Quotas {
			if key, _ := clientquota.Lookup(q.After.Quota); q.Forecast != nil && slices.Contains(alt.SetKeys(), key.Name) {
				byVerdict[q.Forecast.Verdict] = append(byVerdict[q.Forecast.Verdict], key.Short+" of "+alt.Entity.String())
			}
		}
	}
	if len(byVerdict) == 0 {
		return ""
	}
	text := fmt.Sprintf("%d would have throttled", len(byVerdict[peaks.Throttles]))
	if names := byVerdict[peaks.Throttles]; len(names) > 0 {
		text += " (" + output.Some(names) + ")"
	}
	return text + fmt.Sprintf(", %d close, %d would have fitted, %d unknown",
		len(byVerdict[peaks.Close]), len(byVerdict[peaks.Fits]), len(byVerdict[peaks.Unknown]))
}
