package demo

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/kafka"
)

// meter is a client hook that measures what the quota counts: the bytes of
// Produce requests. The client calls it in response order.
type meter struct {
	mu          sync.Mutex
	first, last time.Time // of all responses
	from        time.Time // end of the first throttle
	until       time.Time // end of the last response's throttle
	bytes       int64
	burst       int64 // bytes up to the first throttle
	throttled   time.Duration
}

var (
	_ kgo.HookBrokerE2E      = (*meter)(nil)
	_ kgo.HookBrokerThrottle = (*meter)(nil)
)

func (m *meter) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if kafka.APIKey(key) != kafka.KeyProduce || e2e.Err() != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = time.Now()
	m.until = m.last
	if m.first.IsZero() {
		m.first = m.last
	}
	const lengthPrefix = 4 // not charged to the quota
	m.bytes += int64(e2e.BytesWritten) - lengthPrefix
}

func (m *meter) OnBrokerThrottle(_ kgo.BrokerMetadata, throttle time.Duration, _ bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.throttled += throttle
	m.until = m.last.Add(throttle)
	if m.from.IsZero() {
		m.from, m.burst = m.until, m.bytes
	}
}

// read returns the rate in bytes per second and the total throttle time. For a
// throttled client, the rate spans from the end of the first throttle to the end
// of the last. The token bucket is empty at both times, which excludes the burst.
func (m *meter) read() (rate float64, throttled time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	span := m.until.Sub(m.from)
	if m.from.IsZero() {
		span = m.last.Sub(m.first)
	}
	if span > 0 {
		rate = float64(m.bytes-m.burst) / span.Seconds()
	}
	return rate, m.throttled
}
