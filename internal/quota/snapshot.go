package quota

import (
	"time"

	"kaasd/internal/kafka"
)

// snapshot holds the values of one scrape.
type snapshot struct {
	base, overrides, exported, folded float64
	foldedAtLimit                     int
	kinds                             [kinds]kindSnapshot
}

type kindSnapshot struct {
	levels   [maxLevels]totals
	tracked  int
	series   map[ownerLabels]*seriesValues
	overflow *seriesValues // caches series[overflowLabels], which most accounts share
}

type ownerLabels struct{ user, clientID string }

type seriesValues struct {
	totals
	limit     float64 // units per second; 0: none
	rate      float64 // units per second
	throttles throttleSample
}

// overflowLabels label the sum of the owners without their own series.
var overflowLabels = ownerLabels{user: kafka.OtherLabel, clientID: kafka.OtherLabel}

func (e *Enforcer) snapshot() *snapshot {
	e.scrapeMu.Lock()
	defer e.scrapeMu.Unlock()
	e.mu.RLock()
	defer e.mu.RUnlock()
	s := &snapshot{
		base: float64(e.base.count), overrides: float64(e.overridden),
	}
	for k := range s.kinds {
		s.kinds[k].levels = e.meters[k].retired
		s.kinds[k].series = map[ownerLabels]*seriesValues{}
	}
	now := e.ticksOf(time.Now())
	s.foldedAtLimit = e.assignSeries(now)
	for _, a := range e.accounts.all {
		e.addAccount(s, a, now)
	}
	for k, t := range e.overflow {
		if t != (totals{}) {
			s.kinds[k].overflowSeries().totals = t
		}
	}
	return s
}

// seriesFor returns the series with the given labels. Owners whose names are equal after
// truncation share one.
func (s *kindSnapshot) seriesFor(owner ownerLabels) *seriesValues {
	if s.series[owner] == nil {
		s.series[owner] = &seriesValues{}
	}
	return s.series[owner]
}

func (s *kindSnapshot) overflowSeries() *seriesValues {
	if s.overflow == nil {
		s.overflow = s.seriesFor(overflowLabels)
	}
	return s.overflow
}

func (e *Enforcer) addAccount(s *snapshot, a *account, now int64) {
	var owner ownerLabels
	switch {
	case a.exported:
		owner = labelsOf(a.owner)
		s.exported++
	case a.tracked:
		s.folded++
	}
	for k, b := range a.buckets {
		if b == nil || !b.hadLimit {
			continue
		}
		kind, t := &s.kinds[k], b.totals()
		kind.tracked++
		if b.level != noLevel {
			kind.levels[b.level] = kind.levels[b.level].plus(b.underLevel(t))
		}
		if !a.tracked {
			continue
		}
		e.report(a, Kind(k), t)
		if !a.exported {
			kind.overflowSeries().addGauges(b, t, now)
			continue
		}
		values := kind.seriesFor(owner)
		values.addGauges(b, t, now)
		values.totals = values.plus(a.series.own[k])
	}
}

func (l *seriesValues) addGauges(b *bucket, t totals, now int64) {
	if lim := b.limit.Load(); !lim.isUnlimited() {
		l.limit += lim.configured
	}
	l.rate += b.rates(t, now).units
	p := b.recentThrottles(t)
	l.throttles.count += p.count
	l.throttles.nanos += p.nanos
}
