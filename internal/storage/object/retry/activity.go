package retry

import (
	"errors"
	"sync"
	"time"

	"kaasd/internal/storage/object"
)

// putPeriod is the shortest time over which PutRate is measured. It covers a round of checkpoints.
const putPeriod = time.Minute

// activity is what the attempts of all operations say about the store.
type activity struct {
	mu           sync.Mutex
	failingSince time.Time // start of the first attempt since the last success
	puts         [2]period // the previous one, and the current one
}

type period struct {
	start time.Time
	count int
}

// observe runs an attempt.
func (a *activity) observe(attempt func() error) error {
	a.mu.Lock()
	if a.failingSince.IsZero() {
		a.failingSince = time.Now()
	}
	a.mu.Unlock()
	err := attempt()
	if err == nil || errors.Is(err, object.ErrNotFound) {
		a.mu.Lock()
		a.failingSince = time.Time{}
		a.mu.Unlock()
	}
	return err
}

// addPuts counts uploads, and returns their rate per second.
func (a *activity) addPuts(n int) float64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if now.Sub(a.puts[1].start) >= putPeriod {
		a.puts = [2]period{a.puts[1], {start: now}}
	}
	a.puts[1].count += n
	return float64(a.puts[0].count+a.puts[1].count) / max(now.Sub(a.puts[0].start).Seconds(), 1)
}

// FailingFor returns how long requests have been sent without any success.
func (b *Bucket) FailingFor() time.Duration {
	b.activity.mu.Lock()
	defer b.activity.mu.Unlock()
	if b.activity.failingSince.IsZero() {
		return 0
	}
	return time.Since(b.activity.failingSince)
}

// PutRate returns the completed uploads per second, over the last one to two minutes.
func (b *Bucket) PutRate() float64 { return b.activity.addPuts(0) }
