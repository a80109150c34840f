package partition

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
	"kaasd/internal/metric"
	"kaasd/internal/metric/series"
	"kaasd/internal/storage"
)

// maxTopicSeries is the number of topics that get their own series in each
// metric. The remaining topics share the label kafka.OtherLabel.
const maxTopicSeries = 1000

// topicLabel returns the label value of a topic. Topic names are printable ASCII
// of bounded length, so only a clash with the shared label needs escaping.
func topicLabel(topic string) string {
	if topic == kafka.OtherLabel {
		return kafka.Label(topic)
	}
	return topic
}

var (
	receivedDesc = prometheus.NewDesc("kaasd_received_bytes_total", "Record bytes appended by producers.", []string{"topic"}, nil)
	sentDesc     = prometheus.NewDesc("kaasd_sent_bytes_total", "Record bytes sent to consumers.", []string{"topic"}, nil)
	sizeDesc     = prometheus.NewDesc("kaasd_log_size_bytes", "Total size of a topic's logs.", []string{"topic"}, nil)
)

// sizeCollector reads the log sizes at scrape time. The largest topics get series.
type sizeCollector struct{ m *Manager }

// Describe implements prometheus.Collector.
func (c sizeCollector) Describe(ch chan<- *prometheus.Desc) { ch <- sizeDesc }

// Collect implements prometheus.Collector.
func (c sizeCollector) Collect(ch chan<- prometheus.Metric) {
	topics := c.m.meta.Image().Topics()
	type topicSize struct {
		name  string
		bytes int64
	}
	sizes := make([]topicSize, len(topics))
	for i, t := range topics {
		sizes[i] = topicSize{t.Name, c.m.TopicSize(t)}
	}
	largestFirst := func(a, b topicSize) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.name, b.name)) }
	var other int64
	own := series.Assign(maxTopicSeries, slices.Values(sizes), largestFirst, func(t topicSize) { other += t.bytes })
	for _, t := range own {
		ch <- prometheus.MustNewConstMetric(sizeDesc, prometheus.GaugeValue, float64(t.bytes), topicLabel(t.name))
	}
	if len(topics) > maxTopicSeries {
		ch <- prometheus.MustNewConstMetric(sizeDesc, prometheus.GaugeValue, float64(other), kafka.OtherLabel)
	}
}

func newStallGauge(store storage.Store) prometheus.Collector {
	t := &stallTracker{store: store}
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "kaasd_last_stable_offset_stall_seconds",
		Help: "Longest time that an open transaction has kept the last stable offset of a partition unchanged.",
	}, func() float64 { return t.sample(time.Now()).Seconds() })
}

// deletedBytes has a series for each total retention. Only the goroutine of the rounds changes them.
type deletedBytes struct {
	vec      *prometheus.CounterVec
	byTenant map[string]prometheus.Counter
}

func newDeletedBytes(reg prometheus.Registerer) *deletedBytes {
	return &deletedBytes{vec: metric.With(reg).CounterVec("kaasd_total_retention_deleted_bytes_total",
		"Bytes that a total retention has deleted. The tenant is empty for the broker's own total.", "tenant")}
}

// follow leaves exactly the series of these totals.
func (d *deletedBytes) follow(totals []*measuredTotal) {
	next := make(map[string]prometheus.Counter, len(totals))
	for _, total := range totals {
		next[total.Tenant] = d.vec.WithLabelValues(total.Tenant)
	}
	for tenant := range d.byTenant {
		if next[tenant] == nil {
			d.vec.DeleteLabelValues(tenant)
		}
	}
	d.byTenant = next
}
