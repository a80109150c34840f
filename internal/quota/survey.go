package quota

import (
	"time"

	"kaasd/internal/kafka"
)

// survey is the counts of a moment.
type survey struct {
	base, overrides, exported, folded float64
	kinds                             [kinds]kindSurvey
}

type kindSurvey struct {
	levels  [maxLevels]totals
	tracked int
	lines   map[ownerLabels]*seriesLine
}

type ownerLabels struct{ user, clientID string }

type seriesLine struct {
	totals
	limit     float64 // units per second; 0: none
	rate      float64 // units per second
	throttles throttleSample
}

// otherOwners is what the owners without series of their own share.
var otherOwners = ownerLabels{user: kafka.OtherLabel, clientID: kafka.OtherLabel}

func (e *Enforcer) survey() *survey {
	e.scrapeMu.Lock()
	defer e.scrapeMu.Unlock()
	e.mu.RLock()
	defer e.mu.RUnlock()
	s := &survey{
		base: float64(len(e.base)), overrides: float64(e.overridden),
	}
	for k := range s.kinds {
		s.kinds[k].levels = e.meters[k].moved
		s.kinds[k].lines = map[ownerLabels]*seriesLine{}
	}
	now := e.ticksOf(time.Now())
	e.assignSeries(now)
	for _, a := range e.accounts.all {
		e.addAccount(s, a, now)
	}
	for k, t := range e.overflow {
		if t != (totals{}) {
			s.kinds[k].line(otherOwners).totals = t
		}
	}
	return s
}

// line is that of an owner. Owners whose names became equal share one.
func (s *kindSurvey) line(owner ownerLabels) *seriesLine {
	if s.lines[owner] == nil {
		s.lines[owner] = &seriesLine{}
	}
	return s.lines[owner]
}

func (e *Enforcer) addAccount(s *survey, a *account, now int64) {
	owner := otherOwners
	switch {
	case a.exported:
		owner = labelsOf(a.owner)
		s.exported++
	case a.tracked:
		s.folded++
	}
	for k, b := range a.buckets {
		if b == nil || !b.named {
			continue
		}
		of, t := &s.kinds[k], b.totals()
		of.tracked++
		if b.level != noLevel {
			of.levels[b.level] = of.levels[b.level].plus(b.underLevel(t))
		}
		if !a.tracked {
			continue
		}
		e.report(a, Kind(k), t)
		line := of.line(owner)
		line.addGauges(b, t, now)
		if a.exported {
			line.totals = line.plus(a.series.own[k])
		}
	}
}

func (l *seriesLine) addGauges(b *bucket, t totals, now int64) {
	if lim := b.limit.Load(); !lim.isUnlimited() {
		l.limit += lim.rate
	}
	l.rate += b.rates(t, now).units
	p := b.recentThrottles(t)
	l.throttles.count += p.count
	l.throttles.nanos += p.nanos
}
