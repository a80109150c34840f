package quota

import (
	"time"

	"kaasd/internal/kafka"
)

// snapshot holds the values of one scrape.
type snapshot struct {
	model      *Model
	kafkaNames bool // also export rates under Kafka's names
	kinds      [kinds]kindSnapshot

	base, overrides     int // entities with a quota, by source
	exported, folded    int // entities with and without their own series
	foldedAtLimit       int
	applied, rejected   int64 // AlterClientQuotas entries
	rejectedConnections int64
	exemptTime          time.Duration
}

// kindSnapshot holds the values of one kind of quota.
type kindSnapshot struct {
	meter    *meter // for its lock-free counters
	levels   [maxLevels]totals
	tracked  int
	series   map[ownerLabels]*seriesValues
	overflow *seriesValues // caches series[overflowLabels], which most accounts share
}

// ownerLabels identifies a series.
type ownerLabels struct{ user, clientID string }

// seriesValues is the sum of the buckets in one series.
type seriesValues struct {
	totals
	limit     float64 // units per second; 0: none
	rate      float64 // units per second
	throttles throttleSample
}

// overflowLabels label the sum of the owners without their own series.
var overflowLabels = ownerLabels{user: kafka.OtherLabel, clientID: kafka.OtherLabel}

func (e *Enforcer) snapshot() *snapshot {
	e.series.mu.Lock()
	defer e.series.mu.Unlock()
	e.mu.RLock()
	defer e.mu.RUnlock()
	s := &snapshot{
		model: &e.model, kafkaNames: e.options.KafkaNames,
		base: e.base.count, overrides: e.overridden,
		applied: e.applied.Load(), rejected: e.rejected.Load(),
		rejectedConnections: e.rejectedConns.Load(), exemptTime: time.Duration(e.exemptNanos.Load()),
	}
	for k := range s.kinds {
		s.kinds[k].levels = e.meters[k].retired
		s.kinds[k].meter = e.meters[k]
	}
	now := e.ticksOf(time.Now())
	s.foldedAtLimit = e.series.assign(e.accounts.all, now)
	for _, a := range e.accounts.all {
		e.series.addAccount(s, a, now)
	}
	for k, t := range e.series.overflow {
		if t != (totals{}) {
			s.kinds[k].overflowSeries().totals = t
		}
	}
	return s
}

// seriesFor returns the series with the given labels. Owners whose names are equal after
// truncation share one.
func (s *kindSnapshot) seriesFor(owner ownerLabels) *seriesValues {
	if s.series == nil {
		s.series = map[ownerLabels]*seriesValues{}
	}
	if s.series[owner] == nil {
		s.series[owner] = &seriesValues{}
	}
	return s.series[owner]
}

// overflowSeries returns the series of the owners without their own.
func (s *kindSnapshot) overflowSeries() *seriesValues {
	if s.overflow == nil {
		s.overflow = s.seriesFor(overflowLabels)
	}
	return s.overflow
}

func (s *accountSeries) addAccount(into *snapshot, a *account, now int64) {
	var owner ownerLabels
	switch {
	case a.exported:
		owner = labelsOf(a.owner)
		into.exported++
	case a.tracked:
		into.folded++
	}
	for k, b := range a.buckets {
		if b == nil || !b.hadLimit {
			continue
		}
		kind, t := &into.kinds[k], b.totals()
		kind.tracked++
		if b.level != noLevel {
			kind.levels[b.level] = kind.levels[b.level].Plus(b.underLevel(t))
		}
		if !a.tracked {
			continue
		}
		s.report(a, Kind(k), t)
		if !a.exported {
			kind.overflowSeries().addGauges(b, t, now)
			continue
		}
		values := kind.seriesFor(owner)
		values.addGauges(b, t, now)
		values.totals = values.Plus(a.series.counters[k].Own)
	}
}

// addGauges adds the limit and the rates of a bucket whose current totals are t.
func (l *seriesValues) addGauges(b *bucket, t totals, now int64) {
	if b.isLimited() {
		l.limit += b.configuredRate()
	}
	l.rate += b.rates(t, now).units
	p := b.recentThrottles(t)
	l.throttles.count += p.count
	l.throttles.nanos += p.nanos
}
