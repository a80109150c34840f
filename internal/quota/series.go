package quota

import (
	"cmp"
	"sync"

	"kaasd/internal/metric/series"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// accountSeries decides which accounts have their own metric series; see package series.
// Its state, and that in the accounts, requires Enforcer.mu, or a read lock on it and mu.
type accountSeries struct {
	max int // Options.MaxEntities

	mu       sync.Mutex                 // serializes scrapes
	overflow [model.Kinds]bucket.Totals // counters of the series labeled kafka.OtherLabel
}

// seriesPriority ranks the accounts that compete for a slot.
type seriesPriority uint8

const (
	priorityIdle seriesPriority = iota
	priorityConfigured
	priorityActive
	priorityNearLimit
	priorityWasThrottled // within seriesHold, or since the previous scrape
	priorityThrottled    // within ThrottleWindow, or still muted
)

const (
	// nearLimit is the utilization from which an account has priorityNearLimit.
	nearLimit = 0.8
)

var seriesHold = bucket.ToTicks(series.Hold)

// seriesHistory is what earlier scrapes saw of an account. Times are in ticks.
type seriesHistory struct {
	counters [model.Connection]series.Counter[bucket.Totals] // by kind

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
	if c := cmp.Or(cmp.Compare(b.priority, a.priority), model.TrueFirst(a.pinned, b.pinned), cmp.Compare(b.weight, a.weight)); c != 0 {
		return c
	}
	return model.CompareEntities(a.account.owner, b.account.owner)
}

// assign decides which accounts have their own series in this scrape. It
// returns how many have none although they are throttled or near their limit.
func (s *accountSeries) assign(all []*account, now int64) (missing int) {
	urgent := 0
	candidates := func(yield func(candidate) bool) {
		for _, a := range all {
			if !a.hasLabels() {
				continue
			}
			c := a.candidate(now)
			if c.priority >= priorityNearLimit {
				a.tracked = true
				urgent++
			}
			if a.tracked && !yield(c) {
				return
			}
		}
	}
	winners := series.Assign(s.max, candidates, compareCandidates, func(c candidate) { c.account.exported = false })
	for _, c := range winners {
		if a := c.account; !a.exported {
			a.exported = true
			h := a.ensureSeries()
			h.exportedAt = now
			h.hold(c.priority, now)
		}
	}
	return max(urgent-len(winners), 0)
}

// hasLabels reports whether the user and client_id labels can identify the
// account. They cannot for addresses and default entities.
func (a *account) hasLabels() bool {
	typ := model.OwnerTypeOf(a.owner)
	return typ != model.OwnerNone && typ != model.OwnerAddress
}

// candidate ranks an account by its most urgent bucket.
func (a *account) candidate(now int64) candidate {
	c := candidate{account: a, pinned: a.exported}
	if a.configured {
		c.priority = priorityConfigured
	}
	for k, b := range a.buckets[:model.Connection] {
		if b == nil {
			continue
		}
		priority, weight := bucketPriority(b, a.reported(model.Kind(k)), now)
		if priority > c.priority || priority == c.priority && weight > c.weight {
			c.priority, c.weight = priority, weight
		}
	}
	if h := a.series; h != nil {
		if c.priority >= h.held || bucket.Age(h.heldAt, now) >= series.Hold {
			h.hold(c.priority, now)
		} else if a.exported && h.held >= priorityActive {
			c.priority, c.weight = h.held, 0
		}
		if a.exported && c.priority == priorityActive && bucket.Age(h.exportedAt, now) >= series.Hold {
			c.pinned, c.weight = false, 2*c.weight // yields to an account twice as busy
		}
	}
	return c
}

// bucketPriority ranks a bucket, given its totals at the previous scrape.
func bucketPriority(b *bucket.Bucket, reported bucket.Totals, now int64) (priority seriesPriority, weight float64) {
	t := b.Totals()
	if at, _, ok := b.LastThrottle(); ok {
		switch age := now - at; {
		case b.MutedCount() > 0 || age < bucket.ToTicks(bucket.ThrottleWindow):
			return priorityThrottled, float64(t.Nanos - reported.Nanos)
		case age < seriesHold || t.Throttled > reported.Throttled:
			return priorityWasThrottled, -float64(age)
		}
	}
	rate := b.Rates(t, now).Units
	switch utilization := rate / b.Rate(); {
	case utilization >= nearLimit:
		return priorityNearLimit, utilization
	case rate == 0 && t.Units == reported.Units:
		return priorityIdle, 0
	case b.Kind() == model.Produce || b.Kind() == model.Fetch:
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

func (a *account) reported(k model.Kind) bucket.Totals {
	if a.series == nil {
		return bucket.Totals{}
	}
	return a.series.counters[k].Reported
}

// report adds what a bucket counted since the previous scrape to the account's
// own series or to the overflow series. t is the bucket's current totals.
func (s *accountSeries) report(a *account, k model.Kind, t bucket.Totals) {
	if t != a.reported(k) {
		a.ensureSeries().counters[k].Update(t, a.exported, &s.overflow[k])
	}
}

// drop ends the series of an account that is about to lose its buckets.
// Counts that no scrape has seen go to the overflow series.
func (s *accountSeries) drop(a *account) {
	a.exported = false
	for k, b := range a.buckets[:model.Connection] {
		if b != nil && (a.tracked || b.Totals().Throttled > 0) {
			s.report(a, model.Kind(k), b.Totals())
		}
	}
	a.tracked, a.series = false, nil
}
