package quota

import (
	"github.com/prometheus/client_golang/prometheus"
)

var (
	clientLabels = []string{"direction", "user", "client_id"}

	clientBytesDesc = prometheus.NewDesc("kaasd_client_bytes_total",
		"Bytes of the client's Produce requests and Fetch responses.", clientLabels, nil)
	clientThrottledDesc = prometheus.NewDesc("kaasd_client_throttled_seconds_total",
		"Time during which at least one of the client's connections was muted.", clientLabels, nil)
	clientRequestsDesc    = entityDesc("kaasd_client_requests_total", "Requests of the client.")
	clientConnectionsDesc = entityDesc("kaasd_client_connections", "Open connections of the client.")
	clientsDesc           = prometheus.NewDesc("kaasd_client_tracked", "Pairs of user and client ID whose usage is kept.", nil, nil)
)

// usageCollector exports the usage of clients.
type usageCollector func() usageScrape

// Describe implements prometheus.Collector.
func (usageCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{clientBytesDesc, clientThrottledDesc, clientRequestsDesc, clientConnectionsDesc, clientsDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c usageCollector) Collect(out chan<- prometheus.Metric) {
	s := c()
	gauge(out, clientsDesc, float64(s.records))
	for l, values := range s.series {
		for k := range Kind(directions) {
			counter(out, clientBytesDesc, values.bytes(k), k.String(), l.user, l.clientID)
			counter(out, clientThrottledDesc, values.mutedSeconds(k), k.String(), l.user, l.clientID)
		}
		counter(out, clientRequestsDesc, values.requests(), l.user, l.clientID)
		gauge(out, clientConnectionsDesc, float64(values.connections), l.user, l.clientID)
	}
}
