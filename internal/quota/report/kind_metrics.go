package report

import (
	"kaasd/internal/metric"
	"kaasd/internal/quota/model"
)

// kindMetrics names and scales the per-entity metrics of one kind.
type kindMetrics struct {
	hasQuotaLabel bool    // several kinds share the metric name
	scale         float64 // bucket units per metric unit
	limit         *metric.Desc
	charged       *metric.Desc

	// Metrics under Kafka's names; nil if the kind has none.
	kafkaScale               float64
	kafkaRate, kafkaThrottle *metric.Desc
}

var (
	entityLabels = []string{"user", "client_id"}

	limitBytesDesc = metric.NewDesc("kaasd_quota_entity_limit_bytes_per_second", "Byte rate quota of the entity.", quotaEntityLabels...)
	bytesDesc      = metric.NewDesc("kaasd_quota_entity_bytes_total", "Bytes charged to the entity's quota.", quotaEntityLabels...)

	// metricsByKind has no entry for Connection, because addresses are never labels.
	metricsByKind = [model.Kinds]kindMetrics{
		model.Produce: {
			hasQuotaLabel: true, scale: 1, limit: limitBytesDesc, charged: bytesDesc, kafkaScale: 1,
			kafkaRate:     entityDesc("kafka_server_produce_byte_rate", "Bytes per second over the last 11 seconds."),
			kafkaThrottle: entityDesc("kafka_server_produce_throttle_time", "Average throttle time over the last minute, in milliseconds."),
		},
		model.Fetch: {
			hasQuotaLabel: true, scale: 1, limit: limitBytesDesc, charged: bytesDesc, kafkaScale: 1,
			kafkaRate:     entityDesc("kafka_server_fetch_byte_rate", "Bytes per second over the last 11 seconds."),
			kafkaThrottle: entityDesc("kafka_server_fetch_throttle_time", "Average throttle time over the last minute, in milliseconds."),
		},
		model.Request: {
			scale: 1e9, kafkaScale: model.Percent,
			limit:         entityDesc("kaasd_quota_entity_request_limit_ratio", "Request time quota of the entity: request_percentage / 100."),
			charged:       entityDesc("kaasd_quota_entity_request_seconds_total", "Request handler time charged to the entity's quota."),
			kafkaRate:     entityDesc("kafka_server_request_request_time", "Request handler time, as a percentage of one thread."),
			kafkaThrottle: entityDesc("kafka_server_request_throttle_time", "Average throttle time over the last minute, in milliseconds."),
		},
		model.Mutation: {
			scale:   1,
			limit:   entityDesc("kaasd_quota_entity_mutation_limit_per_second", "Quota of the entity for creating and deleting partitions."),
			charged: entityDesc("kaasd_quota_entity_mutations_total", "Partition creations and deletions charged to the entity's quota."),
		},
	}
)

func entityDesc(name, help string) *metric.Desc {
	return metric.NewDesc(name, help, entityLabels...)
}

func (u *kindMetrics) appendDescs(descs []*metric.Desc) []*metric.Desc {
	for _, d := range []*metric.Desc{u.limit, u.charged, u.kafkaRate, u.kafkaThrottle} {
		if d != nil {
			descs = append(descs, d)
		}
	}
	return descs
}

func (u *kindMetrics) collect(out *metric.Table, k model.Kind, owner Labels, values *SeriesValues) {
	labels := []string{owner.user, owner.clientID}
	if u.hasQuotaLabel {
		labels = []string{k.String(), owner.user, owner.clientID}
	}
	if values.limit > 0 {
		out.Gauge(u.limit, values.limit/u.scale, labels...)
	}
	out.Counter(u.charged, float64(values.Units)/u.scale, labels...)
}

// collectKafka exports precomputed rates, as Kafka dashboards expect.
func (u *kindMetrics) collectKafka(out *metric.Table, owner Labels, values *SeriesValues) {
	if u.kafkaRate == nil {
		return
	}
	out.Gauge(u.kafkaRate, values.rate/u.kafkaScale, owner.user, owner.clientID)
	average := 0.0
	if values.throttles.Count > 0 {
		average = float64(values.throttles.Nanos) / float64(values.throttles.Count) / 1e6
	}
	out.Gauge(u.kafkaThrottle, average, owner.user, owner.clientID)
}
