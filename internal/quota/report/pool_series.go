package report

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
	"kaasd/internal/metric/series"
)

// poolSeries decides which pools have their own series; see package series. Those that were
// recently held to a limit come first, and then the busiest.
type poolSeries struct {
	max int

	mu    sync.Mutex
	pools map[string]*poolHistory
	other counters // of the series labeled kafka.OtherLabel; only Own is used
}

// poolHistory is what earlier scrapes saw of a pool.
type poolHistory struct {
	status    *PoolStatus // of the current scrape
	counters  counters
	other     *counters
	hasSeries bool
	limited   float64 // the last result of PoolStatus.limited
	limitedAt time.Time
	rank      float64
}

// count is the value of one counter.
type count float64

func (c count) Plus(other count) count  { return c + other }
func (c count) Minus(other count) count { return c - other }

type keyedCounter struct {
	seriesKey
	series.Counter[count]
}

// counters are the counters of one row, of which there are at most 16.
type counters []keyedCounter

func (list *counters) find(k seriesKey) *series.Counter[count] {
	i := slices.IndexFunc(*list, func(c keyedCounter) bool { return c.seriesKey == k })
	if i < 0 {
		i = len(*list)
		*list = append(*list, keyedCounter{seriesKey: k})
	}
	return &(*list)[i].Counter
}

// update records the total of a counter, and returns the part that belongs to the pool's own series.
func (h *poolHistory) update(k seriesKey, total float64) float64 {
	c := h.counters.find(k)
	if count(total) < c.Reported { // the pool was removed and defined again
		c.Reported = 0
	}
	var other *count
	if !h.hasSeries {
		other = &h.other.find(k).Own
	}
	c.Update(count(total), h.hasSeries, other)
	return float64(c.Own)
}

// limited returns a number that changes whenever the pool reaches a limit, even an observed one.
func (p *PoolStatus) limited() float64 {
	sum := float64(p.RejectedConnections)
	for _, s := range []*SharedStatus{&p.Produce, &p.Fetch} {
		sum += float64(s.ThrottledRequests) + s.ThrottledSeconds + s.ShareThrottledSeconds + float64(s.ExcessBytes)
	}
	if r := p.Request; r != nil {
		sum += float64(r.ThrottledRequests) + r.ExcessSeconds
	}
	return sum
}

// observe ranks a pool. One that has series counts double, so that similar pools do not take turns.
func (h *poolHistory) observe(p *PoolStatus, now time.Time) {
	if limited := p.limited(); limited != h.limited {
		h.limited = limited
		h.limitedAt = now
	}
	h.status = p
	h.rank = 1 + p.Produce.Rate + p.Fetch.Rate
	if h.hasSeries {
		h.rank *= 2
	}
}

func (s *poolSeries) gather(out *metric.Table, pools []PoolStatus, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	all, byName := make([]*poolHistory, len(pools)), make(map[string]*poolHistory, len(pools))
	for i := range pools {
		h := s.pools[pools[i].Name]
		if h == nil {
			h = &poolHistory{other: &s.other}
		}
		h.observe(&pools[i], now)
		all[i], byName[pools[i].Name] = h, h
	}
	s.pools = byName

	wasLimited := func(h *poolHistory) float64 { return metric.Bool(now.Sub(h.limitedAt) < series.Hold) }
	byRank := func(a, b *poolHistory) int {
		return cmp.Or(cmp.Compare(wasLimited(b), wasLimited(a)), cmp.Compare(b.rank, a.rank), cmp.Compare(a.status.Name, b.status.Name))
	}
	otherConnections := 0
	fold := func(h *poolHistory) {
		h.hasSeries = false
		otherConnections += h.status.Connections
	}
	for _, h := range series.Assign(s.max, slices.Values(all), byRank, fold) {
		h.hasSeries = true
	}
	for _, h := range all {
		h.status.collect(&row{out: out, scope: ScopePool, name: kafka.Label(h.status.Name), history: h})
		h.status = nil
	}
	if len(s.other) == 0 {
		return
	}
	other := &row{out: out, scope: ScopePool, name: kafka.OtherLabel}
	other.gauge(poolConnectionsDesc, "", float64(otherConnections))
	for _, c := range s.other {
		other.counter(c.desc, c.direction, float64(c.Own))
	}
}
