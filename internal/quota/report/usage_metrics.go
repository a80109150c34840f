package report

import (
	"cmp"
	"maps"
	"slices"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/usage"
)

var (
	clientLabels = []string{"direction", "user", "client_id"}

	clientBytesDesc = metric.NewDesc("kaasd_client_bytes_total",
		"Bytes of the client's Produce requests and Fetch responses.", clientLabels...)
	clientThrottledDesc = metric.NewDesc("kaasd_client_throttled_seconds_total",
		"Time during which at least one of the client's connections was muted.", clientLabels...)
	clientLastThrottledDesc = metric.NewDesc("kaasd_client_last_throttled_timestamp_seconds",
		"When the client was last throttled, and by which limit.", "user", "client_id", "quota", "scope", "name")
	userLastDeniedDesc = metric.NewDesc("kaasd_user_last_denied_timestamp_seconds",
		"When a producer or consumer of the user last lacked an ACL, or its login last failed.", "user", "reason")
	clientRequestsDesc    = entityDesc("kaasd_client_requests_total", "Requests of the client.")
	clientConnectionsDesc = entityDesc("kaasd_client_connections", "Open connections of the client.")
	clientsDesc           = metric.NewDesc("kaasd_client_tracked", "Pairs of user and client ID whose usage is kept.")
)

// UsageCollector exports the usage of clients.
type UsageCollector func() usage.Scrape

// Descs implements metric.Source.
func (UsageCollector) Descs() []*metric.Desc {
	return []*metric.Desc{
		clientBytesDesc, clientThrottledDesc, clientLastThrottledDesc, clientRequestsDesc, clientConnectionsDesc, clientsDesc,
		userLastDeniedDesc,
	}
}

// Gather implements metric.Source.
func (c UsageCollector) Gather(out *metric.Table) {
	s := c()
	out.Gauge(clientsDesc, float64(s.Records))
	byUser := func(a, b usage.DenialKey) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Reason, b.Reason))
	}
	for _, l := range slices.SortedFunc(maps.Keys(s.LastDenied), byUser) {
		out.Gauge(userLastDeniedDesc, float64(s.LastDenied[l].Unix()), l.User, l.Reason)
	}
	byLabels := func(a, b usage.Key) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.ClientID, b.ClientID))
	}
	for _, l := range slices.SortedFunc(maps.Keys(s.Series), byLabels) {
		values := s.Series[l]
		since := s.Start.Add(bucket.ToDuration(values.Since))
		for k := range model.Kind(model.Directions) {
			out.CounterSince(since, clientBytesDesc, values.Bytes(k), k.String(), l.User, l.ClientID)
			out.CounterSince(since, clientThrottledDesc, values.MutedSeconds(k), k.String(), l.User, l.ClientID)
		}
		out.CounterSince(since, clientRequestsDesc, values.Requests(), l.User, l.ClientID)
		out.Gauge(clientConnectionsDesc, float64(values.Connections), l.User, l.ClientID)
		if last := values.LastThrottle; !last.At.IsZero() {
			scope, name := last.Limit.Scope()
			out.Gauge(clientLastThrottledDesc, float64(last.At.Unix()), l.User, l.ClientID, last.Kind.String(), scope, kafka.Label(name))
		}
	}
}
