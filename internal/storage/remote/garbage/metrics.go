package garbage

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	topic, wal, orphan prometheus.Counter // deleted objects
	errors             prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	deleted := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "kaasd_cluster_gc_deleted_objects_total", Help: "Number of objects that this broker has deleted as the controller.",
	}, []string{"reason"})
	return &metrics{
		topic: deleted.WithLabelValues("topic"), wal: deleted.WithLabelValues("wal"), orphan: deleted.WithLabelValues("orphan"),
		errors: promauto.With(reg).NewCounter(prometheus.CounterOpts{
			Name: "kaasd_cluster_gc_errors_total", Help: "Number of failures of the controller's garbage collection.",
		}),
	}
}
