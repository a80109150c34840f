package quota

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
)

// The user and client_id labels identify the owner of a bucket; Options.MaxEntities
// limits their number. Metrics specific to one kind are in kind_metrics.go.
var (
	checksDesc = prometheus.NewDesc("kaasd_quota_checks_total",
		"Quota checks, by the precedence level that applied and the outcome.", []string{"quota", "level", "outcome"}, nil)
	histogramDesc = prometheus.NewDesc("kaasd_quota_throttle_seconds",
		"Throttle time sent to clients, per throttled request.", []string{"quota"}, nil)
	mutedDesc = prometheus.NewDesc("kaasd_quota_muted_connections",
		"Connections currently muted by a quota.", []string{"quota"}, nil)
	trackedDesc = prometheus.NewDesc("kaasd_quota_tracked_entities",
		"Entities that have a token bucket.", []string{"quota"}, nil)
	configsDesc = prometheus.NewDesc("kaasd_quota_configs",
		"Entities with a quota from the credentials or policy file (base) or the API (override).", []string{"source"}, nil)
	alterationsDesc = prometheus.NewDesc("kaasd_quota_alterations_total",
		"AlterClientQuotas entries, by result.", []string{"result"}, nil)
	seriesDesc = prometheus.NewDesc("kaasd_quota_entity_series",
		"Entities with their own series (exported) and entities summed under _other (folded).", []string{"state"}, nil)
	foldedAtLimitDesc = prometheus.NewDesc("kaasd_quota_folded_entities_at_limit",
		"Entities summed under _other that were recently throttled or are near their limit.", nil, nil)

	rejectedConnsDesc = prometheus.NewDesc("kaasd_ip_connections_refused_total",
		"Connections rejected by a connection_creation_rate quota.", nil, nil)
	exemptDesc = prometheus.NewDesc("kaasd_quota_exempt_request_seconds_total",
		"Request handler time that is exempt from quotas.", nil, nil)

	quotaEntityLabels = []string{"quota", "user", "client_id"}
	throttledDesc     = prometheus.NewDesc("kaasd_quota_entity_throttled_requests_total",
		"Requests throttled by the entity's quota.", quotaEntityLabels, nil)
	throttleDesc = prometheus.NewDesc("kaasd_quota_entity_throttle_seconds_total",
		"Throttle time sent to the entity's clients.", quotaEntityLabels, nil)
)

// collector reads the counters at scrape time, so that a charge costs only an atomic
// addition.
type collector func() *snapshot

// Describe implements prometheus.Collector.
func (c collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{checksDesc, histogramDesc, mutedDesc, trackedDesc, configsDesc,
		alterationsDesc, seriesDesc, foldedAtLimitDesc, rejectedConnsDesc, exemptDesc, throttledDesc, throttleDesc} {
		out <- d
	}
	for _, u := range metricsByKind {
		u.describe(out)
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	s := c()
	s.model.enforced(func(k *key) { c.collectKind(out, s, k) })
	gauge(out, configsDesc, float64(s.base), sourceBase)
	gauge(out, configsDesc, float64(s.overrides), sourceOverride)
	counter(out, alterationsDesc, float64(s.applied), "applied")
	counter(out, alterationsDesc, float64(s.rejected), "rejected")
	gauge(out, seriesDesc, float64(s.exported), "exported")
	gauge(out, seriesDesc, float64(s.folded), "folded")
	gauge(out, foldedAtLimitDesc, float64(s.foldedAtLimit))
	counter(out, rejectedConnsDesc, float64(s.rejectedConnections))
}

func counter(out chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
}

func gauge(out chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (c collector) collectKind(out chan<- prometheus.Metric, s *snapshot, k *key) {
	kind := &s.kinds[k.kind]
	quota := k.kind.String()
	for i := range s.model.levels {
		if l := &s.model.levels[i]; l.isForIP() == k.forIP {
			counter(out, checksDesc, float64(kind.levels[i].checks-kind.levels[i].exceeded), quota, l.name, "within")
			counter(out, checksDesc, float64(kind.levels[i].exceeded), quota, l.name, "throttled")
		}
	}
	counter(out, checksDesc, float64(kind.meter.unlimitedCharges()), quota, levelNone, "unlimited")
	gauge(out, trackedDesc, float64(kind.tracked), quota)
	count, seconds, buckets := kind.meter.histogram()
	out <- prometheus.MustNewConstHistogram(histogramDesc, count, seconds, buckets, quota)
	switch k.kind {
	case Connection:
		return
	case Request:
		counter(out, exemptDesc, s.exemptTime.Seconds())
	}
	gauge(out, mutedDesc, float64(kind.meter.mutedCount()), quota)
	for owner, values := range kind.series {
		metricsByKind[k.kind].collect(out, k.kind, owner, values)
		counter(out, throttledDesc, float64(values.throttled), quota, owner.user, owner.clientID)
		counter(out, throttleDesc, float64(values.nanos)/1e9, quota, owner.user, owner.clientID)
		if s.kafkaNames && owner != overflowLabels {
			metricsByKind[k.kind].collectKafka(out, owner, values)
		}
	}
}

// labelsOf returns the labels of an owner that has its own series.
func labelsOf(owner kafka.Entity) ownerLabels {
	return ownerLabels{user: kafka.Label(owner.User.Name), clientID: kafka.Label(owner.ClientID.Name)}
}
