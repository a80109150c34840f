package garbage

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

type metrics struct {
	topic, wal, orphan prometheus.Counter // deleted objects
	errors             prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	deleted := f.CounterVec("kaasd_cluster_gc_deleted_objects_total",
		"Number of objects that this broker has deleted as the controller.", "reason")
	return &metrics{
		topic: deleted.WithLabelValues("topic"), wal: deleted.WithLabelValues("wal"), orphan: deleted.WithLabelValues("orphan"),
		errors: f.Counter("kaasd_cluster_gc_errors_total", "Number of failures of the controller's garbage collection."),
	}
}
