package report

import (
	"cmp"
	"iter"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metric/series"
	"kaasd/internal/quota/model"
)

// Excess is the bytes by which the clients of one token bucket have exceeded an observed quota.
type Excess struct {
	Name    string // of the bucket's owner, such as "user alice"
	Kind    model.Kind
	Bytes   int64
	History *ExcessHistory
	Since   time.Time // in the result of Scrape: when the series began
}

// ExcessHistory is what earlier scrapes saw of an Excess.
type ExcessHistory struct {
	counter   series.Counter[count]
	since     time.Time // when it first had a series
	grewAt    time.Time
	hasSeries bool
}

// ExcessSeries decides which observed quotas have their own series; see package series. It is not
// safe for concurrent use.
type ExcessSeries struct{ other [model.Directions]count }

// Scrape returns the values of at most n series for each direction, and the sum of the rest. Those whose
// excess has grown lately come first.
func (s *ExcessSeries) Scrape(n int, now time.Time, all iter.Seq[Excess]) (values []Excess) {
	rank := func(x Excess) (r int) {
		if count(x.Bytes) > x.History.counter.Reported || now.Sub(x.History.grewAt) < series.Hold {
			r += 2
		}
		if x.History.hasSeries {
			r++
		}
		return r
	}
	byRank := func(a, b Excess) int {
		return cmp.Or(cmp.Compare(rank(b), rank(a)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	}
	byLabels := map[Excess]int64{} // long names can share a label
	since := map[Excess]time.Time{}
	for _, x := range series.Assign(n*model.Directions, all, byRank, s.Drop) {
		h := x.History
		if count(x.Bytes) > h.counter.Reported {
			h.grewAt = now
		}
		h.hasSeries = true
		h.counter.Update(count(x.Bytes), true, nil)
		if h.since.IsZero() {
			h.since = now
		}
		labels := Excess{Name: kafka.Label(x.Name), Kind: x.Kind}
		byLabels[labels] += int64(h.counter.Own)
		if first, found := since[labels]; !found || h.since.Before(first) {
			since[labels] = h.since
		}
	}
	for k, bytes := range s.other {
		if bytes > 0 {
			byLabels[Excess{Name: kafka.OtherLabel, Kind: model.Kind(k)}] += int64(bytes)
		}
	}
	for x, bytes := range byLabels {
		x.Since = since[x]
		x.Bytes = bytes
		values = append(values, x)
	}
	return values
}

// Drop ends the series of x. What no scrape has seen of it goes to the sum of the rest.
func (s *ExcessSeries) Drop(x Excess) {
	x.History.hasSeries = false
	x.History.counter.Update(count(x.Bytes), false, &s.other[x.Kind])
}
