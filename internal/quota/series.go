package quota

import (
	"cmp"
	"time"
)

// Only Options.MaxEntities accounts have their own metric series; the rest are
// summed under kafka.OtherLabel. Each scrape first assigns the slots and then
// adds what an account counted since the previous scrape to the series it now
// belongs to. So a new series includes the throttle that earned it, no counter
// decreases, and nothing is counted twice.

// seriesPriority ranks the accounts that compete for a slot.
type seriesPriority uint8

const (
	priorityIdle seriesPriority = iota
	priorityConfigured
	priorityActive
	priorityNearLimit
	priorityWasThrottled // within seriesHold, or since the previous scrape
	priorityThrottled    // within throttleWindow, or still muted
)

const (
	// seriesHold is how long a series keeps its priority after the reason has
	// passed. It covers the alerts in deploy/prometheus: a 5m rate for 15m.
	seriesHold = int64(20*time.Minute) << tickShift
	// nearLimit is the utilization from which an account has priorityNearLimit.
	nearLimit = 0.8
)

// seriesHistory is what earlier scrapes saw of an account. Times are in ticks.
type seriesHistory struct {
	reported [Connection]totals // by kind: bucket totals at the previous scrape
	own      [Connection]totals // by kind: the part of reported in the account's own series

	exportedAt int64          // when it got its slot
	held       seriesPriority // the highest recent priority from traffic
	heldAt     int64
}

// candidate is an account's claim to a slot.
type candidate struct {
	account  *account
	priority seriesPriority
	pinned   bool    // loses its slot only to a higher priority
	weight   float64 // orders accounts of one priority
}

func compareCandidates(a, b candidate) int {
	if c := cmp.Or(cmp.Compare(b.priority, a.priority), trueFirst(a.pinned, b.pinned), cmp.Compare(b.weight, a.weight)); c != 0 {
		return c
	}
	return compareEntities(a.account.owner, b.account.owner)
}

// assignSeries decides which accounts have their own series in this scrape. It
// returns how many have none although they are throttled or near their limit.
func (e *Enforcer) assignSeries(now int64) (missing int) {
	urgent := 0
	best := topN[candidate]{n: e.options.MaxEntities, compare: compareCandidates}
	for _, a := range e.accounts.all {
		if !a.hasLabels() {
			continue
		}
		c := a.candidate(now)
		if c.priority >= priorityNearLimit {
			a.tracked = true
			urgent++
		}
		if a.tracked {
			best.add(c)
		}
	}
	winners := best.sorted()
	for _, c := range winners {
		if a := c.account; !a.exported {
			h := a.ensureSeries()
			h.exportedAt = now
			h.hold(c.priority, now)
		}
	}
	for _, a := range e.accounts.all {
		a.exported = false
	}
	for _, c := range winners {
		c.account.exported = true
	}
	return max(urgent-len(winners), 0)
}

// hasLabels reports whether the user and client_id labels can identify the
// account. They cannot for addresses and default entities.
func (a *account) hasLabels() bool {
	typ := ownerTypeOf(a.owner)
	return typ != ownerNone && typ != ownerAddress
}

// candidate ranks an account by its most urgent bucket.
func (a *account) candidate(now int64) candidate {
	c := candidate{account: a, pinned: a.exported}
	if a.configured {
		c.priority = priorityConfigured
	}
	for k, b := range a.buckets[:Connection] {
		if b == nil {
			continue
		}
		priority, weight := b.seriesPriority(a.reported(Kind(k)), now)
		if priority > c.priority || priority == c.priority && weight > c.weight {
			c.priority, c.weight = priority, weight
		}
	}
	if h := a.series; h != nil {
		if c.priority >= h.held || now-h.heldAt >= seriesHold {
			h.hold(c.priority, now)
		} else if a.exported && h.held >= priorityActive {
			c.priority, c.weight = h.held, 0
		}
		if a.exported && c.priority == priorityActive && now-h.exportedAt >= seriesHold {
			c.pinned, c.weight = false, 2*c.weight // yields to an account twice as busy
		}
	}
	return c
}

// seriesPriority ranks a bucket, given its totals at the previous scrape.
func (b *bucket) seriesPriority(reported totals, now int64) (priority seriesPriority, weight float64) {
	t := b.totals()
	if t.throttled > 0 {
		switch age := now - b.throttledAt.Load(); {
		case b.mutedCount() > 0 || age < int64(throttleWindow)<<tickShift:
			return priorityThrottled, float64(t.nanos - reported.nanos)
		case age < seriesHold || t.throttled > reported.throttled:
			return priorityWasThrottled, -float64(age)
		}
	}
	rate := b.rates(t, now).units
	switch utilization := rate / b.limit.Load().rate; {
	case utilization >= nearLimit:
		return priorityNearLimit, utilization
	case rate == 0 && t.units == reported.units:
		return priorityIdle, 0
	case b.meter.kind == Produce || b.meter.kind == Fetch:
		return priorityActive, rate
	default:
		return priorityActive, utilization // below any byte rate
	}
}

// hold records a priority that lasts for seriesHold. Throttles need no record,
// because the bucket has the time of the last one.
func (h *seriesHistory) hold(p seriesPriority, now int64) {
	if p > priorityNearLimit {
		p = priorityActive
	}
	h.held, h.heldAt = p, now
}

func (a *account) ensureSeries() *seriesHistory {
	if a.series == nil {
		a.series = &seriesHistory{}
	}
	return a.series
}

func (a *account) reported(k Kind) totals {
	if a.series == nil {
		return totals{}
	}
	return a.series.reported[k]
}

// report adds what a bucket counted since the previous scrape to the account's
// own series or to the overflow series. t is the bucket's current totals.
func (e *Enforcer) report(a *account, k Kind, t totals) {
	delta := t.minus(a.reported(k))
	if delta == (totals{}) {
		return
	}
	h := a.ensureSeries()
	h.reported[k] = t
	if a.exported {
		h.own[k] = h.own[k].plus(delta)
	} else {
		e.overflow[k] = e.overflow[k].plus(delta)
	}
}

// dropSeries ends the series of an account that is about to lose its buckets.
// Counts that no scrape has seen go to the overflow series.
func (e *Enforcer) dropSeries(a *account) {
	a.exported = false
	for k, b := range a.buckets[:Connection] {
		if b != nil && (a.tracked || b.throttled.Load() > 0) {
			e.report(a, Kind(k), b.totals())
		}
	}
	a.tracked, a.series = false, nil
}
