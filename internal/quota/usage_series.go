package quota

import (
	"kaasd/internal/kafka"
	"kaasd/internal/limit/series"
)

// clientSeries is what earlier scrapes saw of a client.
type clientSeries struct {
	counters [directions + 1]series.Counter[windowCounts] // in the order of clientRecord.counters

	exported, wasNearLimit  bool
	exportedAt, nearLimitAt int64 // ticks
}

// To take the series of another client, a client must be this many times as busy.
const (
	newSeriesAdvantage = 16 // within series.Hold of the series' start
	oldSeriesAdvantage = 2
)

// weight measures how busy a client is, for series and for eviction.
func (r *usageRecord[T]) weight(now int64) float64 {
	weight := 1 + r.recent
	for k, flushed := range r.flushed {
		weight += float64(r.bytes[k].units.Load() - flushed)
	}
	switch {
	case !r.series.exported:
		return weight
	case now-r.series.exportedAt < toTicks(series.Hold):
		return weight * newSeriesAdvantage
	}
	return weight * oldSeriesAdvantage
}

// priority ranks a client before its weight does. Higher values come first.
func (r *usageRecord[T]) priority(nearLimit bool, now int64) float64 {
	s := &r.series
	if nearLimit {
		s.wasNearLimit = true
		s.nearLimitAt = now
	}
	switch {
	case r.requests.throttledWithin(throttleWindow, now):
		return 3
	case r.requests.throttledWithin(series.Hold, now):
		return 2
	case s.wasNearLimit && now-s.nearLimitAt < toTicks(series.Hold):
		return 1
	}
	return 0
}

func (t *usageTable[T]) assignSeries(n int, nearLimit func(*usageRecord[T]) bool, now int64) {
	candidates := func(yield func(rankedClient[T]) bool) {
		for _, r := range t.records {
			if !yield(rankedClient[T]{r, [2]float64{r.priority(nearLimit(r), now), r.weight(now)}}) {
				return
			}
		}
	}
	fold := func(c rankedClient[T]) { c.record.series.exported = false }
	for _, c := range series.Assign(n, candidates, highestFirst, fold) {
		if s := &c.record.series; !s.exported {
			s.exported = true
			s.exportedAt = now
		}
	}
}

// report adds what r counted since the previous scrape to its current series.
func (t *usageTable[T]) report(r *usageRecord[T], now int64) {
	for i, counter := range r.counters() {
		r.series.counters[i].Update(counter.current(now), r.series.exported, &t.folded[i])
	}
}

// usageScrape is the metrics of a table at one time.
type usageScrape struct {
	series  map[clientKey]clientValues // by label values
	records int
}

// clientValues is the values of one series.
type clientValues struct {
	connections int
	counts      [directions + 1]windowCounts
}

// bytes returns the bytes in one direction.
func (v *clientValues) bytes(k Kind) float64 { return float64(v.counts[k][unitsCount]) }

// mutedSeconds returns the time for which one direction has muted a connection.
func (v *clientValues) mutedSeconds(k Kind) float64 {
	return float64(v.counts[k][mutedNanosCount]) / 1e9
}

// requests returns the number of requests.
func (v *clientValues) requests() float64 { return float64(v.counts[directions][unitsCount]) }

// scrape gives n clients their own series, and sums the rest under kafka.OtherLabel. It
// prefers throttled clients, then those near a limit, then the busiest.
func (t *usageTable[T]) scrape(n int, nearLimit func(*usageRecord[T]) bool, now int64) usageScrape {
	t.assignSeries(n, nearLimit, now)
	s := usageScrape{series: map[clientKey]clientValues{}, records: len(t.records)}
	var other clientValues
	for _, r := range t.records {
		t.report(r, now)
		if !r.series.exported {
			other.connections += r.open
			continue
		}
		labels := clientKey{kafka.Label(r.user), kafka.Label(r.clientID)}
		values := s.series[labels] // long names can share a label
		values.connections += r.open
		for i, counter := range r.series.counters {
			values.counts[i] = values.counts[i].Plus(counter.Own)
		}
		s.series[labels] = values
	}
	other.counts = t.folded
	if other != (clientValues{}) {
		s.series[clientKey{kafka.OtherLabel, kafka.OtherLabel}] = other
	}
	return s
}
