package request

import (
	"sync/atomic"

	"kaasd/internal/limit/turns"
	"kaasd/internal/quota"
	"kaasd/internal/tenant"
)

const (
	// usualInFlight is the most requests that Java, franz-go and sarama leave unanswered by default.
	usualInFlight = 5
	// peakRequests is for how many requests a connection's peak in flight counts.
	peakRequests = 32
)

// inFlight counts the responses of a connection that await a sync.
type inFlight struct {
	now atomic.Int32

	// These belong to the connection's goroutine.
	peak     int32
	peakLeft int32 // requests
}

// add counts a further response, and reports whether the client seems to send nothing more until it gets one.
// That holds if it never overlaps its requests, or stops at the usual limit. Any other client sends on, so the
// syncs do not slow it, and the advice to send without waiting would be wrong.
func (f *inFlight) add() (isBlocked bool) {
	n := f.now.Add(1)
	f.peakLeft--
	if n >= f.peak || f.peakLeft < 0 {
		f.peak = n
		f.peakLeft = peakRequests
	}
	return f.peak == 1 || f.peak == usualInFlight
}

// SyncWaiter shows a request's tenant and client as waiting for a sync, if that keeps the client from sending.
// Unlike the Call, it stays valid while the response waits and the connection serves further requests.
type SyncWaiter struct {
	inFlight  *inFlight
	isBlocked bool
	holding   *tenant.Holding
	client    *quota.Client
}

// SyncWaiter returns the SyncWaiter of the request. Unless the connection closes, the caller must call During once.
func (c *Call) SyncWaiter() SyncWaiter {
	isBlocked := c.inFlight.add()
	return SyncWaiter{&c.inFlight, isBlocked, c.holding.Load(), c.Quotas()}
}

// During calls wait, and counts its time unless isDone reports that it will not wait.
func (w SyncWaiter) During(isDone func() bool, wait func() error) error {
	defer w.inFlight.now.Add(-1)
	if w.isBlocked && !isDone() {
		defer w.holding.BeginWait(turns.ForSync).End()
		defer w.client.BeginWait(turns.ForSync).End()
	}
	return wait()
}
