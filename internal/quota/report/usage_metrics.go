package report

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/usage"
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

// UsageCollector exports the usage of clients.
type UsageCollector func() usage.Scrape

// Describe implements prometheus.Collector.
func (UsageCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{clientBytesDesc, clientThrottledDesc, clientRequestsDesc, clientConnectionsDesc, clientsDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c UsageCollector) Collect(out chan<- prometheus.Metric) {
	s := c()
	gauge(out, clientsDesc, float64(s.Records))
	for l, values := range s.Series {
		for k := range model.Kind(model.Directions) {
			counter(out, clientBytesDesc, values.Bytes(k), k.String(), l.User, l.ClientID)
			counter(out, clientThrottledDesc, values.MutedSeconds(k), k.String(), l.User, l.ClientID)
		}
		counter(out, clientRequestsDesc, values.Requests(), l.User, l.ClientID)
		gauge(out, clientConnectionsDesc, float64(values.Connections), l.User, l.ClientID)
	}
}
