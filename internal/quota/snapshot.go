package quota

import (
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

func (e *Enforcer) snapshot() *report.Snapshot {
	e.series.mu.Lock()
	defer e.series.mu.Unlock()
	e.mu.RLock()
	defer e.mu.RUnlock()
	s := &report.Snapshot{
		Model: &e.model, KafkaNames: e.options.KafkaNames,
		Base: e.base.count, Overrides: e.overridden,
		Applied: e.applied.Load(), Rejected: e.rejected.Load(),
		RejectedConnections: e.rejectedConns.Load(), ExemptTime: time.Duration(e.exemptNanos.Load()),
	}
	for entity := range e.expiring {
		if len(e.override(entity)) == 0 && len(e.activeExpiring(entity)) > 0 {
			s.Overrides++
		}
	}
	for k := range s.Kinds {
		s.Kinds[k].Levels = e.meters[k].Retired
		s.Kinds[k].Meter = e.meters[k]
	}
	now := e.ticksOf(time.Now())
	s.FoldedAtLimit = e.series.assign(e.accounts.all, now)
	for _, a := range e.accounts.all {
		e.series.addAccount(s, a, now)
	}
	for k, t := range e.series.overflow {
		if t != (bucket.Totals{}) {
			s.Kinds[k].OverflowSeries().Totals = t
		}
	}
	return s
}

func (s *accountSeries) addAccount(into *report.Snapshot, a *account, now int64) {
	var owner report.Labels
	switch {
	case a.exported:
		owner = report.LabelsOf(a.owner)
		into.Exported++
	case a.tracked:
		into.Folded++
	}
	for k, b := range a.buckets {
		if b == nil || !b.HadLimit {
			continue
		}
		kind, t := &into.Kinds[k], b.Totals()
		kind.Tracked++
		if b.Level != model.NoLevel {
			kind.Levels[b.Level] = kind.Levels[b.Level].Plus(b.UnderLevel(t))
		}
		if !a.tracked {
			continue
		}
		s.report(a, model.Kind(k), t)
		if !a.exported {
			kind.OverflowSeries().AddGauges(b, t, now)
			continue
		}
		values := kind.SeriesFor(owner)
		values.AddGauges(b, t, now)
		values.Totals = values.Plus(a.series.counters[k].Own)
	}
}
