package certificate

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/input/watch"
)

type metrics struct {
	reloads  *watch.Metrics
	notAfter *prometheus.GaugeVec // file
}

func newMetrics(reg prometheus.Registerer) *metrics {
	if reg == nil {
		reg = prometheus.NewRegistry()
	}
	return &metrics{reloads: watch.NewMetrics(reg, "kaasd_tls", "the certificate files"), notAfter: NotAfter(reg)}
}

// NotAfter returns the registry's certificate expiry gauge, registering it on first
// use. The Store and the web config share it.
func NotAfter(reg prometheus.Registerer) *prometheus.GaugeVec {
	gauge := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "kaasd_tls_certificate_not_after_timestamp_seconds",
		Help: "Unix time of the earliest certificate expiry in a file, ignoring CAs that had expired when it was loaded. " +
			"file=\"http.config.file\" covers the HTTP endpoints.",
	}, []string{"file"})
	err := reg.Register(gauge)
	if existing, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		return existing.ExistingCollector.(*prometheus.GaugeVec)
	}
	if err != nil {
		panic(err) // as promauto does
	}
	return gauge
}
