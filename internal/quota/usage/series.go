package usage

import (
	"cmp"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metric/series"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// clientSeries is what earlier scrapes saw of a client.
type clientSeries struct {
	counters [model.Directions + 1]series.Counter[bucket.Counts] // in the order of Client.counters

	exported, wasNearLimit  bool
	exportedAt, nearLimitAt int64 // ticks
	since                   int64 // ticks: when it was first exported, or 0
}

// To take the series of another client, a client must be this many times as busy.
const (
	newSeriesAdvantage = 16 // within series.Hold of the series' start
	oldSeriesAdvantage = 2
)

// weight measures how busy a client is, for series and for eviction.
func (r *Client[T]) weight(now int64) float64 {
	weight := 1 + r.recent
	for k, flushed := range r.flushed {
		weight += float64(r.Bytes[k].units.Load() - flushed[unitsCount])
	}
	switch {
	case !r.series.exported:
		return weight
	case bucket.Age(r.series.exportedAt, now) < series.Hold:
		return weight * newSeriesAdvantage
	}
	return weight * oldSeriesAdvantage
}

// priority ranks a client before its weight does. Higher values come first.
func (r *Client[T]) priority(nearLimit bool, now int64) float64 {
	s := &r.series
	if nearLimit {
		s.wasNearLimit = true
		s.nearLimitAt = now
	}
	switch {
	case r.Requests.ThrottledWithin(bucket.ThrottleWindow, now):
		return 3
	case r.Requests.ThrottledWithin(series.Hold, now):
		return 2
	case s.wasNearLimit && bucket.Age(s.nearLimitAt, now) < series.Hold:
		return 1
	}
	return 0
}

func (t *Table[T]) assignSeries(n int, nearLimit func(*Client[T]) bool, now int64) {
	candidates := func(yield func(Ranked[T]) bool) {
		for _, r := range t.records {
			if !yield(Ranked[T]{r, [2]float64{r.priority(nearLimit(r), now), r.weight(now)}}) {
				return
			}
		}
	}
	fold := func(c Ranked[T]) { c.Client.series.exported = false }
	for _, c := range series.Assign(n, candidates, HighestFirst, fold) {
		if s := &c.Client.series; !s.exported {
			s.exported = true
			s.exportedAt = now
			s.since = cmp.Or(s.since, now)
		}
	}
}

// report adds what r counted since the previous scrape to its current series.
func (t *Table[T]) report(r *Client[T], now int64) {
	folded := &t.folded
	if !r.series.exported {
		folded = t.foldedFor(r.User, now)
		folded.Connections += r.open
	}
	for i, counter := range r.counters() {
		r.series.counters[i].Update(counter.current(now), r.series.exported, &folded.counts[i])
	}
}

// Scrape is the metrics of a table at one time.
type Scrape struct {
	Series  map[Key]Values // by label values
	Records int
	Start   time.Time // of the ticks

	LastDenied map[DenialKey]time.Time // from Denials.Scrape
}

// Values is the values of one series.
type Values struct {
	Connections  int
	LastThrottle Throttle // only of a client that has its own series
	Since        int64    // ticks: when the series was first scraped
	counts       [model.Directions + 1]bucket.Counts
}

// Bytes returns the bytes in one direction.
func (v *Values) Bytes(k model.Kind) float64 { return float64(v.counts[k][unitsCount]) }

// MutedSeconds returns the time for which one direction has muted a connection.
func (v *Values) MutedSeconds(k model.Kind) float64 {
	return float64(v.counts[k][mutedNanosCount]) / 1e9
}

// Requests returns the number of requests.
func (v *Values) Requests() float64 { return float64(v.counts[model.Directions][unitsCount]) }

// Scrape gives n clients their own series. It prefers throttled clients, then those near a
// limit, then the busiest. The rest are summed under the client ID kafka.OtherLabel: by user
// for n users, and together for the others.
func (t *Table[T]) Scrape(n int, nearLimit func(*Client[T]) bool, now int64) Scrape {
	t.assignSeries(n, nearLimit, now)
	s := Scrape{Series: make(map[Key]Values, min(n, len(t.records))), Records: len(t.records)}
	t.folded.Connections = 0
	for _, r := range t.records {
		t.report(r, now)
		if r.series.exported {
			gauges := Values{Connections: r.open, LastThrottle: r.Causes.lastThrottle(now), Since: r.series.since}
			s.add(Key{kafka.Label(r.User), kafka.Label(r.ClientID)}, gauges, &r.series.counters)
		}
	}
	t.scrapeUsers(&s, n, now)
	if t.folded != (Values{}) {
		s.Series[Key{kafka.OtherLabel, kafka.OtherLabel}] = t.folded
	}
	return s
}

// add adds to a series, because long names can share a label.
func (s *Scrape) add(labels Key, gauges Values, counters *[model.Directions + 1]series.Counter[bucket.Counts]) {
	values, found := s.Series[labels]
	values.Connections += gauges.Connections
	if gauges.LastThrottle.At.After(values.LastThrottle.At) {
		values.LastThrottle = gauges.LastThrottle
	}
	if !found || gauges.Since < values.Since {
		values.Since = gauges.Since
	}
	for i, counter := range counters {
		values.counts[i] = values.counts[i].Plus(counter.Own)
	}
	s.Series[labels] = values
}
