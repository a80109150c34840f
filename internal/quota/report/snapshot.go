// Package report presents quotas and usage as Prometheus metrics and as the JSON views of
// the HTTP API. It works on snapshots that quota.Enforcer takes, and holds no lock.
package report

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Snapshot holds the values of one scrape.
type Snapshot struct {
	Model      *model.Model
	KafkaNames bool // also export rates under Kafka's names
	Kinds      [model.Kinds]KindSnapshot

	Base, Overrides     int // entities with a quota, by source
	Exported, Folded    int // entities with and without their own series
	FoldedAtLimit       int
	Applied, Rejected   int64 // AlterClientQuotas entries
	RejectedConnections int64
	ExemptTime          time.Duration
}

// KindSnapshot holds the values of one kind of quota.
type KindSnapshot struct {
	Meter    *bucket.Meter // for its lock-free counters
	Levels   [model.MaxLevels]bucket.Totals
	Tracked  int
	series   map[Labels]*SeriesValues
	overflow *SeriesValues // caches series[overflowLabels], which most accounts share
}

// Labels identifies a series.
type Labels struct{ user, clientID string }

// SeriesValues is the sum of the buckets in one series.
type SeriesValues struct {
	bucket.Totals
	limit     float64 // units per second; 0: none
	rate      float64 // units per second
	throttles bucket.ThrottleSample
}

// overflowLabels label the sum of the owners without their own series.
var overflowLabels = Labels{user: kafka.OtherLabel, clientID: kafka.OtherLabel}

// SeriesFor returns the series with the given labels. Owners whose names are equal after
// truncation share one.
func (s *KindSnapshot) SeriesFor(owner Labels) *SeriesValues {
	if s.series == nil {
		s.series = map[Labels]*SeriesValues{}
	}
	if s.series[owner] == nil {
		s.series[owner] = &SeriesValues{}
	}
	return s.series[owner]
}

// OverflowSeries returns the series of the owners without their own.
func (s *KindSnapshot) OverflowSeries() *SeriesValues {
	if s.overflow == nil {
		s.overflow = s.SeriesFor(overflowLabels)
	}
	return s.overflow
}

// AddGauges adds the limit and the rates of a bucket whose current totals are t.
func (l *SeriesValues) AddGauges(b *bucket.Bucket, t bucket.Totals, now int64) {
	if b.IsLimited() {
		l.limit += b.ConfiguredRate()
	}
	l.rate += b.Rates(t, now).Units
	p := b.RecentThrottles(t)
	l.throttles.Count += p.Count
	l.throttles.Nanos += p.Nanos
}
