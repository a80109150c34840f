package server

import "github.com/prometheus/client_golang/prometheus"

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
	if reg == nil {
		reg = prometheus.NewRegistry()
	}
	label := []string{"listener"}
	open := prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "kaasd_connections", Help: "Open connections."}, label)
	accepted := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kaasd_connections_accepted_total", Help: "Connections accepted."}, label)
	rejected := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kaasd_connections_rejected_total", Help: "Connections closed at accept, by reason."}, []string{"listener", "reason"})
	badFrames := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kaasd_bad_frames_total", Help: "Request frames that were malformed, too large, truncated or timed out."}, label)
	handshakes := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kaasd_tls_handshakes_total", Help: "Finished TLS handshakes, by result. Excludes clients that disconnect without sending data."}, []string{"listener", "result"})
	reg.MustRegister(open, accepted, rejected, badFrames, handshakes)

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
