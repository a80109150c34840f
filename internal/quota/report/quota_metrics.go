package report

import (
	"cmp"
	"maps"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
	"kaasd/internal/quota/model"
)

// The user and client_id labels identify the owner of a bucket; Options.MaxEntities
// limits their number. Metrics specific to one kind are in kind_metrics.go.
var (
	checksDesc = metric.NewDesc("kaasd_quota_checks_total",
		"Quota checks, by the precedence level that applied and the outcome.", "quota", "level", "outcome")
	histogramDesc = metric.NewDesc("kaasd_quota_throttle_seconds",
		"Throttle time sent to clients, per throttled request.", "quota")
	mutedDesc = metric.NewDesc("kaasd_quota_muted_connections",
		"Connections currently muted by a quota.", "quota")
	trackedDesc = metric.NewDesc("kaasd_quota_tracked_entities",
		"Entities that have a token bucket.", "quota")
	configsDesc = metric.NewDesc("kaasd_quota_configs",
		"Entities with a quota from the credentials or policy file (base) or the API (override).", "source")
	alterationsDesc = metric.NewDesc("kaasd_quota_alterations_total",
		"AlterClientQuotas entries, by result.", "result")
	seriesDesc = metric.NewDesc("kaasd_quota_entity_series",
		"Entities with their own series (exported) and entities summed under _other (folded).", "state")
	foldedAtLimitDesc = metric.NewDesc("kaasd_quota_folded_entities_at_limit",
		"Entities summed under _other that were recently throttled or are near their limit.")

	rejectedConnsDesc = metric.NewDesc("kaasd_ip_connections_refused_total",
		"Connections rejected by a connection_creation_rate quota.")
	exemptDesc = metric.NewDesc("kaasd_quota_exempt_request_seconds_total",
		"Request handler time that is exempt from quotas.")

	quotaEntityLabels = []string{"quota", "user", "client_id"}
	throttledDesc     = metric.NewDesc("kaasd_quota_entity_throttled_requests_total",
		"Requests throttled by the entity's quota.", quotaEntityLabels...)
	throttleDesc = metric.NewDesc("kaasd_quota_entity_throttle_seconds_total",
		"Throttle time sent to the entity's clients.", quotaEntityLabels...)
)

// QuotaCollector reads the counters at scrape time, so that a charge costs only an atomic
// addition.
type QuotaCollector func() *Snapshot

// Descs implements metric.Source.
func (c QuotaCollector) Descs() []*metric.Desc {
	descs := []*metric.Desc{checksDesc, histogramDesc, mutedDesc, trackedDesc, configsDesc,
		alterationsDesc, seriesDesc, foldedAtLimitDesc, rejectedConnsDesc, exemptDesc, throttledDesc, throttleDesc}
	for _, u := range metricsByKind {
		descs = u.appendDescs(descs)
	}
	return descs
}

// Gather implements metric.Source.
func (c QuotaCollector) Gather(out *metric.Table) {
	s := c()
	s.Model.Enforced(func(k *model.Key) { c.collectKind(out, s, k) })
	out.Gauge(configsDesc, float64(s.Base), SourceBase)
	out.Gauge(configsDesc, float64(s.Overrides), SourceOverride)
	out.Counter(alterationsDesc, float64(s.Applied), "applied")
	out.Counter(alterationsDesc, float64(s.Rejected), "rejected")
	out.Gauge(seriesDesc, float64(s.Exported), "exported")
	out.Gauge(seriesDesc, float64(s.Folded), "folded")
	out.Gauge(foldedAtLimitDesc, float64(s.FoldedAtLimit))
	out.Counter(rejectedConnsDesc, float64(s.RejectedConnections))
}

func (c QuotaCollector) collectKind(out *metric.Table, s *Snapshot, k *model.Key) {
	kind := &s.Kinds[k.Kind]
	quota := k.Kind.String()
	for i := range s.Model.Levels {
		if l := &s.Model.Levels[i]; l.IsForIP() == k.ForIP {
			out.Counter(checksDesc, float64(kind.Levels[i].Checks-kind.Levels[i].Exceeded), quota, l.Name, "within")
			out.Counter(checksDesc, float64(kind.Levels[i].Exceeded), quota, l.Name, "throttled")
		}
	}
	out.Counter(checksDesc, float64(kind.Meter.UnlimitedCharges()), quota, model.LevelNone, "unlimited")
	out.Gauge(trackedDesc, float64(kind.Tracked), quota)
	count, seconds, buckets := kind.Meter.Histogram()
	out.Histogram(histogramDesc, count, seconds, buckets, quota)
	switch k.Kind {
	case model.Connection:
		return
	case model.Request:
		out.Counter(exemptDesc, s.ExemptTime.Seconds())
	}
	out.Gauge(mutedDesc, float64(kind.Meter.MutedCount()), quota)
	for _, owner := range slices.SortedFunc(maps.Keys(kind.series), Labels.compare) {
		values := kind.series[owner]
		metricsByKind[k.Kind].collect(out, k.Kind, owner, values)
		out.Counter(throttledDesc, float64(values.Throttled), quota, owner.user, owner.clientID)
		out.Counter(throttleDesc, float64(values.Nanos)/1e9, quota, owner.user, owner.clientID)
		if s.KafkaNames && owner != overflowLabels {
			metricsByKind[k.Kind].collectKafka(out, owner, values)
		}
	}
}

func (l Labels) compare(other Labels) int {
	return cmp.Or(cmp.Compare(l.user, other.user), cmp.Compare(l.clientID, other.clientID))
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
