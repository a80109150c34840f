package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/limit/process"
	"kaasd/internal/metric"
)

// rejection is the reason label of a connection closed at accept.
type rejection string

const (
	rejectedByLimit    rejection = "limit"
	rejectedByQuota    rejection = "quota"
	rejectedByShutdown rejection = "draining"
)

// metrics holds the series of one listener.
type metrics struct {
	open       prometheus.Gauge
	accepted   prometheus.Counter
	rejected   map[rejection]prometheus.Counter
	handshakes map[bool]prometheus.Counter // keyed by success; nil without TLS
	badFrames  prometheus.Counter
}

// newMetrics registers the metrics and initializes every series to 0.
func newMetrics(reg prometheus.Registerer, listeners []Listener) []metrics {
	f := metric.With(reg)
	open := f.GaugeVec("kaasd_connections", "Open connections.", "listener")
	accepted := f.CounterVec("kaasd_connections_accepted_total", "Connections accepted.", "listener")
	rejected := f.CounterVec("kaasd_connections_rejected_total",
		"Connections closed at accept, by reason.", "listener", "reason")
	badFrames := f.CounterVec("kaasd_bad_frames_total",
		"Request frames that were malformed, too large, truncated or timed out.", "listener")
	handshakes := f.CounterVec("kaasd_tls_handshakes_total",
		"Finished TLS handshakes, by result. Excludes clients that disconnect without sending data.", "listener", "result")

	all := make([]metrics, len(listeners))
	for i, l := range listeners {
		all[i] = metrics{
			open:      open.WithLabelValues(l.Name),
			accepted:  accepted.WithLabelValues(l.Name),
			rejected:  map[rejection]prometheus.Counter{},
			badFrames: badFrames.WithLabelValues(l.Name),
		}
		for _, reason := range []rejection{rejectedByLimit, rejectedByQuota, rejectedByShutdown} {
			all[i].rejected[reason] = rejected.WithLabelValues(l.Name, string(reason))
		}
		if l.Protocol.TLS() {
			all[i].handshakes = map[bool]prometheus.Counter{
				true: handshakes.WithLabelValues(l.Name, "success"), false: handshakes.WithLabelValues(l.Name, "failure"),
			}
		}
	}
	return all
}

// registerCPU registers what the kernel allows and denies the process.
func registerCPU(reg prometheus.Registerer, p *process.Process) {
	f := metric.With(reg)
	f.GaugeFunc("kaasd_cpu_limit_cores", "CPU limit of the broker's container, or 0 without one.",
		func() float64 { return p.Limit().Cores })
	f.CounterFunc("kaasd_cpu_denied_seconds_total", "Time in which threads were ready to run and got no core, summed over threads.",
		func() float64 { return p.Denied().Seconds() })
}
