package app

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"kaasd/internal/admin"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/credstore"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

// EffectsPath is the HTTP endpoint that says what a change of quotas does.
const EffectsPath = "/v1/quotas/effects"

// AskForEffects returns the effects of a draft, or nil if the broker at h, which may be nil, does not tell.
func AskForEffects(ctx context.Context, h *client.HTTP, d report.Draft) []report.Effect {
	var response admin.Effects
	if h == nil || h.PostJSON(ctx, EffectsPath, d, &response) != nil {
		return nil
	}
	return response.Effects
}

// EffectLines formats what a change does to the clients of an entity. It has the keys that the command has named, and all
// others whose limit changes. source is what the command writes to. remarks are by key, and may be nil.
func EffectLines(e report.Effect, named []string, source string, remarks map[string]string) (lines []ChangeLine) {
	for _, key := range clientquota.Keys {
		q := quotaEffectOf(e, key)
		before, after := q.Before.Value(), q.After.Value()
		isNamed := slices.Contains(named, key.Name)
		isObserved := q.After.Observed != nil && source == SourceBase && e.IsOwn(*q.After.Observed) && q.After.Observed.Source == source
		if isNamed && !isObserved || !sameLimit(before, after) {
			line := ChangeLine{Key: key.Name, Old: q.Before.Limit, New: q.After.Limit}
			if before != nil && after != nil && !e.IsOwn(*before) && e.IsOwn(*after) {
				line.Remark("in place of " + origin(e, *before))
			}
			if after != nil && (!e.IsOwn(*after) || after.Source != source || !isNamed) {
				line.Remark("from " + origin(e, *after))
			}
			line.Remark(describeBurst(after), remarks[key.Name], describeEnd(e, key, q.After.Expiry))
			line.Forecast = q.Forecast
			lines = append(lines, line)
		}
		if is, was := q.After.Observed, q.Before.Observed; is != nil && (isNamed && isObserved || !sameLimit(was, is)) {
			line := ChangeLine{Key: key.Name, New: &is.Limit, Forecast: q.ObservedForecast}
			if was != nil {
				line.Old = &was.Limit
			}
			line.Remark("only observed", describeBurst(is))
			lines = append(lines, line)
		}
	}
	return lines
}

func quotaEffectOf(e report.Effect, key clientquota.Key) (q report.QuotaEffect) {
	if i := slices.IndexFunc(e.Quotas, func(q report.QuotaEffect) bool { return q.After.Quota == key.Short }); i >= 0 {
		return e.Quotas[i]
	}
	return q
}

func sameLimit(a, b *report.Value) bool {
	return a == b || a != nil && b != nil && a.Limit == b.Limit && a.BurstSeconds == b.BurstSeconds
}

func describeBurst(v *report.Value) string {
	if v == nil || v.BurstSeconds == 0 {
		return ""
	}
	return fmt.Sprintf("burst %gs", v.BurstSeconds)
}

func describeEnd(e report.Effect, key clientquota.Key, x *report.Expiry) string {
	if x == nil {
		return ""
	}
	return "until " + output.LocalTime(x.At) + "; then " + DescribeThen(&e, key)
}

// DescribeThen names the limit that follows an expiring value. It returns "" if e is nil, or no such value applies.
func DescribeThen(e *report.Effect, key clientquota.Key) string {
	if e == nil {
		return ""
	}
	switch x := quotaEffectOf(*e, key).After.Expiry; {
	case x == nil:
		return ""
	case x.Then == nil:
		return "none"
	default:
		return key.Format(x.Then.Limit) + ", from " + origin(*e, *x.Then)
	}
}

// origin says where a value is set, as seen from the entity of an effect.
func origin(e report.Effect, v report.Value) string {
	if !e.IsOwn(v) {
		return DescribeLevel(v.Level)
	}
	return map[string]string{SourceBase: "the credentials file", report.SourcePolicy: "the policy file", SourceOverride: "the override"}[v.Source]
}

// DescribeLevel names the quota of a precedence level.
func DescribeLevel(level string) string {
	defaults := map[string]string{"user-default": "users", "client-default": "client IDs", "ip-default": "IP addresses"}
	if of, isDefault := defaults[level]; isDefault {
		return "the default for " + of
	}
	return "the " + level + " quota"
}

// EffectNotes says which of an entity's values in the files do not apply after a change, and how to uncover them. It leaves
// out those that an override replaces on purpose.
func EffectNotes(e report.Effect, named []string, source string) (notes []string) {
	entity := clientquota.EntityOf(e.Entity.Entity())
	for _, key := range clientquota.Keys {
		q := quotaEffectOf(e, key)
		isNamed := slices.Contains(named, key.Name)
		unset := "kaasd quota unset " + entity.Flags() + " " + key.Short
		i := slices.IndexFunc(q.After.Hidden, func(v report.Value) bool { return e.IsOwn(v) && v.Source != SourceOverride })
		if i < 0 {
			continue
		}
		hidden := q.After.Hidden[i]
		what := key.Format(hidden.Limit) + " from " + origin(e, hidden)
		isWritten := isNamed && hidden.Source == source
		switch {
		case q.After.Limit == nil && hidden.HiddenBy == report.ByOverride:
			notes = append(notes, fmt.Sprintf("warning: %s has no %s limit, because the override hides %s; to restore it, run: %s",
				entity, key.Short, what, unset))
		case isWritten && hidden.HiddenBy == report.ByExpiringValue: // the line of the change says what follows it
		case isWritten && sameLimit(&hidden, q.After.Value()):
		case isWritten && hidden.HiddenBy == report.ByOverride:
			notes = append(notes, fmt.Sprintf("warning: %s hides %s %s; to remove it, run: %s", hidden.HiddenBy, key.Short, what, unset))
		case isWritten:
			notes = append(notes, fmt.Sprintf("warning: %s hides %s %s", DescribeLevel(hidden.HiddenBy), key.Short, what))
		case !isNamed && q.Before.Source == hidden.Source && q.After.Source == SourceOverride:
			notes = append(notes, fmt.Sprintf("note: %s %s is copied into the override; changes in the file have no effect until you run: "+
				"kaasd quota unset %s --all", key.Short, what, entity.Flags()))
		}
	}
	return notes
}

// ChangeLine is the change of one limit, as a command prints it. A nil value is no limit.
type ChangeLine struct {
	Key      string
	Old, New *float64
	Forecast *peaks.Forecast // of New; may be nil
	remarks  []string
}

// Remark adds the texts that are not empty.
func (l *ChangeLine) Remark(texts ...string) {
	l.remarks = append(l.remarks, slices.DeleteFunc(texts, func(text string) bool { return text == "" })...)
}

// PrintChanges prints one line "old -> new" for each change, and its forecast.
func PrintChanges(w io.Writer, lines []ChangeLine, dryRun bool) {
	width := 0
	for _, l := range lines {
		width = max(width, len(FormatLimit(l.Key, l.Old, "none")))
	}
	var rows [][]string
	for _, l := range lines {
		text := fmt.Sprintf(" %-*s -> %s", width, FormatLimit(l.Key, l.Old, "none"), FormatLimit(l.Key, l.New, "none"))
		if len(l.remarks) > 0 {
			text += "   (" + strings.Join(l.remarks, ", ") + ")"
		}
		if dryRun {
			text += "   (not applied: --dry-run)"
		}
		rows = append(rows, []string{l.Key, text})
	}
	var table strings.Builder
	output.Table(&table, "  ", rows)
	i := 0
	for row := range strings.Lines(table.String()) {
		io.WriteString(w, row)
		if f := lines[i].Forecast; f != nil {
			fmt.Fprintf(w, "  forecast: %s\n", output.Printable(f.String()))
		}
		i++
	}
}

// DraftOf returns the quotas of an entry of the credentials file, which may be nil.
func DraftOf(u *credstore.User) (d report.DraftUser) {
	if u == nil {
		return d
	}
	d.Quotas = u.AllQuotas()
	if u.Rates != nil {
		d.Observe, d.BurstSeconds = u.Rates.Observe, u.Rates.Burst.Seconds()
	}
	return d
}
