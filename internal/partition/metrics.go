package partition

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/series"
	"kaasd/internal/metadata"
	"kaasd/internal/metric"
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

// traffic counts record bytes per topic. It is guarded by Manager.mu.
type traffic struct {
	received, sent *prometheus.CounterVec
	labeled        *series.FirstCome // topics that have their own series
}

func newTraffic(reg prometheus.Registerer) *traffic {
	f := metric.With(reg)
	return &traffic{
		received: f.CounterVec("kaasd_received_bytes_total", "Record bytes appended by producers.", "topic"),
		sent:     f.CounterVec("kaasd_sent_bytes_total", "Record bytes sent to consumers.", "topic"),
		labeled:  series.NewFirstCome(maxTopicSeries),
	}
}

func (t *traffic) counters(topic string) (received, sent prometheus.Counter) {
	label := kafka.OtherLabel
	if t.labeled.Acquire(topic) {
		label = topicLabel(topic)
	}
	return t.received.WithLabelValues(label), t.sent.WithLabelValues(label)
}

// remove deletes the series of a topic.
func (t *traffic) remove(topic string) {
	if t.labeled.Release(topic) {
		t.received.DeleteLabelValues(topicLabel(topic))
		t.sent.DeleteLabelValues(topicLabel(topic))
	}
}

// Traffic returns the record bytes that a topic has received and sent since the broker
// started. ok is false if the topic has no series of its own.
func (m *Manager) Traffic(t *metadata.Topic) (received, sent int64, ok bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if !m.traffic.labeled.Has(t.Name) {
		return 0, 0, false
	}
	value := func(counters *prometheus.CounterVec) int64 {
		var metric dto.Metric
		_ = counters.WithLabelValues(topicLabel(t.Name)).Write(&metric) // cannot fail for a counter
		return int64(metric.GetCounter().GetValue())
	}
	return value(m.traffic.received), value(m.traffic.sent), true
}

var sizeDesc = prometheus.NewDesc("kaasd_log_size_bytes", "Total size of a topic's logs.", []string{"topic"}, nil)

// sizeCollector reads the log sizes at scrape time.
type sizeCollector struct{ m *Manager }

// Describe implements prometheus.Collector.
func (c sizeCollector) Describe(ch chan<- *prometheus.Desc) { ch <- sizeDesc }

// Collect implements prometheus.Collector.
func (c sizeCollector) Collect(ch chan<- prometheus.Metric) {
	topics := c.m.meta.Image().Topics()
	var other int64
	for i, t := range topics {
		if size := c.m.TopicSize(t); i < maxTopicSeries {
			ch <- prometheus.MustNewConstMetric(sizeDesc, prometheus.GaugeValue, float64(size), topicLabel(t.Name))
		} else {
			other += size
		}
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
