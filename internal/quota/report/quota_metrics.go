package report

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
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

// QuotaCollector reads the counters at scrape time, so that a charge costs only an atomic
// addition.
type QuotaCollector func() *Snapshot

// Describe implements prometheus.Collector.
func (c QuotaCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{checksDesc, histogramDesc, mutedDesc, trackedDesc, configsDesc,
		alterationsDesc, seriesDesc, foldedAtLimitDesc, rejectedConnsDesc, exemptDesc, throttledDesc, throttleDesc} {
		out <- d
	}
	for _, u := range metricsByKind {
		u.describe(out)
	}
}

// Collect implements prometheus.Collector.
func (c QuotaCollector) Collect(out chan<- prometheus.Metric) {
	s := c()
	s.Model.Enforced(func(k *model.Key) { c.collectKind(out, s, k) })
	gauge(out, configsDesc, float64(s.Base), SourceBase)
	gauge(out, configsDesc, float64(s.Overrides), SourceOverride)
	counter(out, alterationsDesc, float64(s.Applied), "applied")
	counter(out, alterationsDesc, float64(s.Rejected), "rejected")
	gauge(out, seriesDesc, float64(s.Exported), "exported")
	gauge(out, seriesDesc, float64(s.Folded), "folded")
	gauge(out, foldedAtLimitDesc, float64(s.FoldedAtLimit))
	counter(out, rejectedConnsDesc, float64(s.RejectedConnections))
}

func counter(out chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
}

func gauge(out chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (c QuotaCollector) collectKind(out chan<- prometheus.Metric, s *Snapshot, k *model.Key) {
	kind := &s.Kinds[k.Kind]
	quota := k.Kind.String()
	for i := range s.Model.Levels {
		if l := &s.Model.Levels[i]; l.IsForIP() == k.ForIP {
			counter(out, checksDesc, float64(kind.Levels[i].Checks-kind.Levels[i].Exceeded), quota, l.Name, "within")
			counter(out, checksDesc, float64(kind.Levels[i].Exceeded), quota, l.Name, "throttled")
		}
	}
	counter(out, checksDesc, float64(kind.Meter.UnlimitedCharges()), quota, model.LevelNone, "unlimited")
	gauge(out, trackedDesc, float64(kind.Tracked), quota)
	count, seconds, buckets := kind.Meter.Histogram()
	out <- prometheus.MustNewConstHistogram(histogramDesc, count, seconds, buckets, quota)
	switch k.Kind {
	case model.Connection:
		return
	case model.Request:
		counter(out, exemptDesc, s.ExemptTime.Seconds())
	}
	gauge(out, mutedDesc, float64(kind.Meter.MutedCount()), quota)
	for owner, values := range kind.series {
		metricsByKind[k.Kind].collect(out, k.Kind, owner, values)
		counter(out, throttledDesc, float64(values.Throttled), quota, owner.user, owner.clientID)
		counter(out, throttleDesc, float64(values.Nanos)/1e9, quota, owner.user, owner.clientID)
		if s.KafkaNames && owner != overflowLabels {
			metricsByKind[k.Kind].collectKafka(out, owner, values)
		}
	}
}

// LabelsOf returns the labels of an owner that has its own series. A prefix is not written as
// checkout-*, because a mistaken quota for the client ID of that name would share the series.
func LabelsOf(owner kafka.Entity) Labels {
	clientID := owner.ClientID.Name
	if owner.ClientID.Prefix {
		clientID = "prefix:" + clientID
	}
	return Labels{user: kafka.Label(owner.User.Name), clientID: kafka.Label(clientID)}
}
