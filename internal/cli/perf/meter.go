package perf

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Stats cover the records that were acknowledged or consumed in a period.
type Stats struct {
	Records   int64
	Bytes     int64 // of keys and values
	Elapsed   time.Duration
	Throttled time.Duration // the part of Elapsed in which a throttle was active

	// Unacknowledged records were pending when a producer's run ended, and may be stored.
	Unacknowledged int64
}

// PerSecond divides n by the elapsed time.
func (s Stats) PerSecond(n int64) float64 {
	if s.Elapsed <= 0 {
		return 0
	}
	return float64(n) / s.Elapsed.Seconds()
}

// ThrottledPercent returns the throttled share of the elapsed time.
func (s Stats) ThrottledPercent() float64 {
	return 100 * float64(s.Throttled) / float64(max(s.Elapsed, 1))
}

func (s Stats) since(old Stats) Stats {
	return Stats{
		Records: s.Records - old.Records, Bytes: s.Bytes - old.Bytes,
		Elapsed: s.Elapsed - old.Elapsed, Throttled: s.Throttled - old.Throttled,
	}
}

// meter accumulates Stats. It is safe for concurrent use.
type meter struct {
	mu             sync.Mutex
	stats          Stats // Throttled includes the time up to throttledUntil
	started        time.Time
	lastRecord     time.Time
	throttledUntil time.Time
}

var _ kgo.HookBrokerThrottle = (*meter)(nil)

// start discards the throttle time that passed while connecting.
func (m *meter) start(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.started, m.lastRecord = now, now
	m.stats.Throttled = m.remainingThrottle(now)
}

func (m *meter) add(now time.Time, bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stats.Records++
	m.stats.Bytes += bytes
	m.lastRecord = now
}

func (m *meter) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) {
	m.throttle(time.Now(), d)
}

// throttle counts overlapping throttles once.
func (m *meter) throttle(now time.Time, d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if extra := d - m.remainingThrottle(now); extra > 0 {
		m.stats.Throttled += extra
		m.throttledUntil = now.Add(d)
	}
}

func (m *meter) remainingThrottle(now time.Time) time.Duration {
	return max(m.throttledUntil.Sub(now), 0)
}

func (m *meter) read(now time.Time) Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.stats
	s.Elapsed = now.Sub(m.started)
	s.Throttled -= m.remainingThrottle(now)
	return s
}

// idle returns the time since the last record or the end of the last throttle.
func (m *meter) idle(now time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return min(now.Sub(m.lastRecord), now.Sub(m.throttledUntil))
}
