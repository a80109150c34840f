package partition

import (
	"cmp"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/metric/series"
)

// recordBytes are the bytes that producers have appended and consumers have been sent.
type recordBytes struct{ received, sent int64 }

func (b recordBytes) Plus(o recordBytes) recordBytes {
	return recordBytes{b.received + o.received, b.sent + o.sent}
}

func (b recordBytes) Minus(o recordBytes) recordBytes {
	return recordBytes{b.received - o.received, b.sent - o.sent}
}

// topicTraffic counts the record bytes of all partitions of a topic.
type topicTraffic struct {
	name           string
	received, sent atomic.Int64

	// Guarded by traffic.mu.
	counter   series.Counter[recordBytes]
	recent    float64 // bytes, halved every series.Hold
	hasSeries bool
}

func (t *topicTraffic) total() recordBytes { return recordBytes{t.received.Load(), t.sent.Load()} }

// rank lets a series yield only to a topic that is more than twice as busy.
func (t *topicTraffic) rank() float64 {
	if t.hasSeries {
		return 2*t.recent + 1
	}
	return t.recent
}

// traffic counts the topics that are in use, and gives series to the busiest at each scrape.
type traffic struct {
	mu        sync.Mutex
	byName    map[string]*topicTraffic
	other     recordBytes
	hasOther  bool
	scrapedAt time.Time
}

func newTraffic() *traffic { return &traffic{byName: map[string]*topicTraffic{}} }

func (t *traffic) of(topic string) *topicTraffic {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[topic] == nil {
		t.byName[topic] = &topicTraffic{name: topic}
	}
	return t.byName[topic]
}

func (t *traffic) remove(topic string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if removed := t.byName[topic]; removed != nil && t.hasOther {
		removed.counter.Update(removed.total(), removed.hasSeries, &t.other)
	}
	delete(t.byName, topic)
}

// Traffic returns the record bytes that a topic has received and sent since the broker
// started. ok is false if no client has used the topic since then.
func (m *Manager) Traffic(t *metadata.Topic) (received, sent int64, ok bool) {
	m.traffic.mu.Lock()
	defer m.traffic.mu.Unlock()
	counts, ok := m.traffic.byName[t.Name]
	if !ok {
		return 0, 0, false
	}
	return counts.received.Load(), counts.sent.Load(), true
}

// scrape assigns the series, and returns their values by label.
func (t *traffic) scrape(now time.Time) map[string]recordBytes {
	t.mu.Lock()
	defer t.mu.Unlock()
	decay := math.Exp2(-now.Sub(t.scrapedAt).Seconds() / series.Hold.Seconds())
	t.scrapedAt = now
	for _, topic := range t.byName {
		added := topic.total().Minus(topic.counter.Reported)
		topic.recent = topic.recent*decay + float64(added.received+added.sent)
	}
	busiestFirst := func(a, b *topicTraffic) int {
		return cmp.Or(cmp.Compare(b.rank(), a.rank()), cmp.Compare(a.name, b.name))
	}
	own := series.Assign(maxTopicSeries, maps.Values(t.byName), busiestFirst, func(topic *topicTraffic) {
		topic.hasSeries = false
		topic.counter.Update(topic.total(), false, &t.other)
		t.hasOther = true
	})
	values := make(map[string]recordBytes, len(own)+1)
	for _, topic := range own {
		topic.hasSeries = true
		topic.counter.Update(topic.total(), true, nil)
		values[topicLabel(topic.name)] = topic.counter.Own
	}
	if t.hasOther {
		values[kafka.OtherLabel] = t.other
	}
	return values
}

// Describe implements prometheus.Collector.
func (t *traffic) Describe(ch chan<- *prometheus.Desc) {
	ch <- receivedDesc
	ch <- sentDesc
}

// Collect implements prometheus.Collector.
func (t *traffic) Collect(ch chan<- prometheus.Metric) {
	for label, bytes := range t.scrape(time.Now()) {
		ch <- prometheus.MustNewConstMetric(receivedDesc, prometheus.CounterValue, float64(bytes.received), label)
		ch <- prometheus.MustNewConstMetric(sentDesc, prometheus.CounterValue, float64(bytes.sent), label)
	}
}
