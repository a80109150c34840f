package compact

import (
	"context"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
)

// throttleStep is the burst of a throttle, and how soon a waiter notices a new rate.
const throttleStep = 100 * time.Millisecond

// throttle is a token bucket that all cleaner threads share.
type throttle struct {
	mu      sync.Mutex
	rate    float64 // bytes per second
	balance float64 // bytes; negative in debt
	updated time.Time
}

func (t *throttle) setRate(rate float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rate, t.balance = rate, min(t.balance, 0)
}

// wait charges n bytes and blocks while the bucket is in debt.
func (t *throttle) wait(ctx context.Context, n int) error {
	for delay := t.charge(n); delay > 0 && ctx.Err() == nil; delay = t.charge(0) {
		ctxtime.Sleep(ctx, delay)
	}
	return ctx.Err()
}

// charge takes n bytes and returns how long to wait before checking again.
func (t *throttle) charge(n int) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.balance < float64(n) {
		now := time.Now()
		t.balance, t.updated = min(t.balance+t.rate*now.Sub(t.updated).Seconds(), t.rate*throttleStep.Seconds()), now
	}
	t.balance -= float64(n)
	return time.Duration(min(-t.balance/t.rate, throttleStep.Seconds()) * float64(time.Second))
}
