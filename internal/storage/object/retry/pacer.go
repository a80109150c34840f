package retry

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/ctxtime"
)

const (
	minInterval = 2 * time.Millisecond
	maxInterval = time.Second
	// calmPeriod without a failure ends the pacing.
	calmPeriod = 3 * maxInterval
)

// pacer spaces out requests. A failure doubles the interval and a success shortens it by a
// fifth, so it grows only while more than a quarter of the requests fail.
type pacer struct {
	delayed prometheus.Counter
	turn    chan struct{} // held by the request that goes next; guards started
	started time.Time     // of the last paced request

	mu       sync.Mutex
	interval time.Duration
	failed   time.Time
}

func newPacer(delayed prometheus.Counter) *pacer {
	return &pacer{delayed: delayed, turn: make(chan struct{}, 1)}
}

func (p *pacer) wait(ctx context.Context) error {
	if p.currentInterval() == 0 {
		return nil
	}
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	delay := max(0, p.currentInterval()-time.Since(p.started))
	if !ctxtime.Sleep(ctx, delay) {
		return ctx.Err()
	}
	p.delayed.Add(delay.Seconds())
	p.started = time.Now()
	return nil
}

func (p *pacer) currentInterval() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.interval < minInterval || time.Since(p.failed) > calmPeriod {
		p.interval = 0
	}
	return p.interval
}

func (p *pacer) record(failed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !failed {
		p.interval -= p.interval / 5
		return
	}
	p.interval = min(max(2*p.interval, minInterval), maxInterval)
	p.failed = time.Now()
}
