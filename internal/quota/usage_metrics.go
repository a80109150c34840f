package quota

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
)

var (
	clientLabels = []string{"direction", "user", "client_id"}

	clientBytesDesc = prometheus.NewDesc("kaasd_client_bytes_total",
		"Bytes of the client's Produce requests and Fetch responses.", clientLabels, nil)
	clientThrottledDesc = prometheus.NewDesc("kaasd_client_throttled_seconds_total",
		"Time during which at least one of the client's connections was muted.", clientLabels, nil)
	clientRequestsDesc    = entityDesc("kaasd_client_requests_total", "Requests of the client.")
	clientConnectionsDesc = entityDesc("kaasd_client_connections", "Open connections of the client.")
	clientsDesc           = prometheus.NewDesc("kaasd_client_tracked", "Pairs of user and client ID whose usage is kept.", nil, nil)
)

// clientSeries is what earlier scrapes saw of a client. Counts move between its own
// series and the overflow series as described in series.go.
type clientSeries struct {
	reported, own [directions + 1]trafficSample // in the order of clientRecord.counters

	exported, wasNearLimit  bool
	exportedAt, nearLimitAt int64 // ticks
}

// To take the series of another client, a client must be this many times as busy.
const (
	newSeriesAdvantage = 16 // within seriesHold of the series' start
	oldSeriesAdvantage = 2
)

// weight measures how busy a client is, for series and for eviction.
func (r *clientRecord) weight(now int64) float64 {
	weight := 1 + r.recent
	for k, flushed := range r.flushed {
		weight += float64(r.bytes[k].units.Load() - flushed)
	}
	switch {
	case !r.series.exported:
		return weight
	case now-r.series.exportedAt < seriesHold:
		return weight * newSeriesAdvantage
	}
	return weight * oldSeriesAdvantage
}

func (e *Enforcer) clientPriority(r *clientRecord, now int64) seriesPriority {
	s := &r.series
	if e.utilization(r, now) >= nearLimit {
		s.wasNearLimit, s.nearLimitAt = true, now
	}
	switch {
	case r.requests.throttledWithin(throttleWindow, now):
		return priorityThrottled
	case r.requests.throttledWithin(time.Duration(seriesHold>>tickShift), now):
		return priorityWasThrottled
	case s.wasNearLimit && now-s.nearLimitAt < seriesHold:
		return priorityNearLimit
	}
	return priorityActive
}

func (e *Enforcer) assignClientSeries(now int64) {
	best := topN[rankedClient]{n: e.options.MaxEntities, compare: highestFirst}
	for _, r := range e.usage.records {
		best.add(rankedClient{r, [2]float64{float64(e.clientPriority(r, now)), r.weight(now)}})
		if !r.series.exported {
			r.series.exportedAt = now
		}
		r.series.exported = false
	}
	for _, c := range best.sorted() {
		c.record.series.exported = true
	}
}

// report adds what r counted since the previous scrape to its current series.
func (t *usageTable) report(r *clientRecord, now int64) {
	target := &t.other.series
	if r.series.exported {
		target = &r.series
	}
	for i, counter := range r.counters() {
		total := counter.current(now)
		target.own[i].add(total.minus(r.series.reported[i]))
		r.series.reported[i] = total
	}
}

type clientValues struct {
	counts      [directions + 1]trafficSample
	connections int
}

// scrapeUsage returns the values of each series and the number of records.
func (e *Enforcer) scrapeUsage() (series map[ownerLabels]clientValues, records int) {
	e.usageMu.Lock()
	defer e.usageMu.Unlock()
	now := e.ticksOf(time.Now())
	e.assignClientSeries(now)
	series = map[ownerLabels]clientValues{}
	var other clientValues
	for _, r := range e.usage.records {
		e.usage.report(r, now)
		if !r.series.exported {
			other.connections += r.connections
			continue
		}
		labels := ownerLabels{kafka.Label(r.user), kafka.Label(r.clientID)}
		values := series[labels] // long names can share a label
		values.connections += r.connections
		for i, own := range r.series.own {
			values.counts[i].add(own)
		}
		series[labels] = values
	}
	if other.counts = e.usage.other.series.own; other != (clientValues{}) {
		series[overflowLabels] = other
	}
	return series, len(e.usage.records)
}

// usageCollector exports the usage of clients.
type usageCollector struct{ e *Enforcer }

// Describe implements prometheus.Collector.
func (usageCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{clientBytesDesc, clientThrottledDesc, clientRequestsDesc, clientConnectionsDesc, clientsDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c usageCollector) Collect(out chan<- prometheus.Metric) {
	series, records := c.e.scrapeUsage()
	gauge(out, clientsDesc, float64(records))
	for l, values := range series {
		for k := range Kind(directions) {
			counter(out, clientBytesDesc, float64(values.counts[k].units), k.String(), l.user, l.clientID)
			counter(out, clientThrottledDesc, float64(values.counts[k].mutedNanos)/1e9, k.String(), l.user, l.clientID)
		}
		counter(out, clientRequestsDesc, float64(values.counts[directions].units), l.user, l.clientID)
		gauge(out, clientConnectionsDesc, float64(values.connections), l.user, l.clientID)
	}
}
