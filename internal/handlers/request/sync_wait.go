package request

import (
	"sync"
	"time"

	"kaasd/internal/limit/turns"
)

// Every write waits for a sync, but that slows only a client that sends nothing more until it has the response.
// The broker can tell that afterwards: the connection was silent, with as many requests in flight as it ever has,
// and its next request follows the response at once.

const (
	// maxSyncGap is the longest time from a response to a request that follows at once. It allows for the default
	// linger.ms of Java and franz-go. The gap must also be shorter than the silence before it.
	maxSyncGap = 20 * time.Millisecond
	// peakRequests is for how many requests a connection's peak in flight counts.
	peakRequests = 64
	// A client that sends by a timer can seem to follow each response. But a late response shortens its gap, and
	// leaves the time between its requests as it was. pacedShare is the part of its recent requests that must
	// show this, and pacedRequests how many are recent.
	pacedShare    = 0.4
	pacedRequests = 16
	// Java and franz-go have at most five requests in flight, and meanwhile collect records in their batches. So they
	// keep up until those are full. fullBatch is half of Java's default batch.size. A smaller limit shows in
	// batches of one size.
	batchingPeak = 5
	fullBatch    = 8 << 10
)

// inFlight follows the responses of a connection that await a sync.
type inFlight struct {
	mu          sync.Mutex
	now, peak   int
	peakLeft    int       // requests
	sentAt      time.Time // of the last request
	releasedAt  time.Time // of the first response since, if the connection was at its peak
	gap, period time.Duration
	paced       float64
	lastBatch   int // bytes
}

// add counts a request that has arrived at a time. It returns for how long a sync has held that request back,
// and until when.
func (f *inFlight) add(at time.Time, largestBatch int) (wait time.Duration, end time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now++
	f.peakLeft--
	if f.now >= f.peak || f.peakLeft < 0 {
		f.peak = f.now
		f.peakLeft = peakRequests
	}
	canGrow := largestBatch < fullBatch && largestBatch != f.lastBatch
	f.lastBatch = largestBatch
	start, end := f.sentAt, f.releasedAt
	f.sentAt = at
	f.releasedAt = time.Time{}
	if end.IsZero() || at.Before(end) {
		return 0, end
	}

	wait, gap, period := end.Sub(start), at.Sub(end), at.Sub(start)
	f.paced -= f.paced / pacedRequests
	if 2*(period-f.period).Abs() <= (gap-f.gap).Abs() && gap != f.gap {
		f.paced += 1.0 / pacedRequests
	}
	f.gap, f.period = gap, period
	if gap > min(wait, maxSyncGap) || f.paced > pacedShare || f.peak >= batchingPeak && canGrow {
		return 0, end
	}
	return wait, end
}

// release counts a response.
func (f *inFlight) release(hasWaited bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if hasWaited && f.now == f.peak {
		f.releasedAt = time.Now()
	}
	f.now--
}

// SyncWaiter belongs to a response that awaits a sync. Unlike the Call, it stays valid while the connection
// serves further requests.
type SyncWaiter struct{ inFlight *inFlight }

// SyncWaiter shows the request's tenant and client as having waited for a sync, if one has held the request back.
// Unless the connection closes, the caller must call During once.
func (c *Call) SyncWaiter(largestBatch int) SyncWaiter {
	if wait, end := c.inFlight.add(c.Now, largestBatch); wait > 0 {
		c.holding.Load().AddWait(turns.ForSync, wait, end)
		c.Quotas().AddWait(turns.ForSync, wait, end)
	}
	return SyncWaiter{&c.inFlight}
}

// During calls wait. isDone reports whether that will return at once.
func (w SyncWaiter) During(isDone func() bool, wait func() error) error {
	defer w.inFlight.release(!isDone())
	return wait()
}
