package remote

import (
	"slices"
	"time"

	"kaasd/internal/storage/remote/wal"
)

const (
	// At fullWindow every upload can carry a full object, so a window from there up limits nothing.
	// The margin up to maxWindow absorbs single slow uploads.
	minWindow  = 4 << 20
	fullWindow = maxUploads * wal.ObjectBytes
	maxWindow  = fullWindow * 3 / 2

	// An upload may take minUploadTarget, so that all of them run in parallel. It may also
	// take targetLatencies times the store's latency, so that this costs a tenth of its time at most.
	minUploadTarget = maxUploads * defaultWALInterval
	targetLatencies = 10

	// The store's latency is the median time of the last latencySamples objects below smallObject.
	// It is unknown after latencyValid without one.
	smallObject    = 64 << 10
	latencySamples = 7
	latencyValid   = 30 * time.Second

	// Under load no object is small, so a small batch gets its own after this long.
	probeWhileLimited = time.Second
	probeOtherwise    = 10 * time.Second
)

// uploadWindow finds how many bytes may await their commit without slowing the uploads down.
//
// Objects are committed in order, so every producer waits for all of those bytes. On a slow link,
// fewer bytes make the uploads shorter at the same throughput. On a store that is only far away,
// they would cost throughput and gain nothing. The time of small uploads tells the two apart.
type uploadWindow struct {
	bytes     int64
	latencies []time.Duration // oldest first
	sampledAt time.Time
	probedAt  time.Time
}

func (u *uploadWindow) limited() bool { return u.bytes < fullWindow }

// observe adjusts the window by at most the size of a completed upload, so it can double with
// each window of bytes.
func (u *uploadWindow) observe(size int64, took time.Duration, now time.Time) {
	if size < smallObject {
		u.latencies = append(u.latencies[max(len(u.latencies)+1-latencySamples, 0):], took)
		u.sampledAt = now
	}
	if now.Sub(u.sampledAt) >= latencyValid { // the store itself may have become slow
		u.bytes = maxWindow
		return
	}
	latency := slices.Sorted(slices.Values(u.latencies))[len(u.latencies)/2]
	target := max(minUploadTarget, targetLatencies*latency)
	spare := max(1-float64(took)/float64(target), -1)
	u.bytes = min(max(u.bytes+int64(spare*float64(size)), minWindow), maxWindow)
}

// usesWindow is false if the operator has chosen fewer PUTs over latency. Parallel uploads then
// need a backlog so long that pacing it adds to the wait, and the probes would add PUTs.
func (o *Options) usesWindow() bool {
	return o.WALInterval != AutoWALInterval && o.WALInterval <= defaultWALInterval
}

// startProbe reports whether a batch should get an object of its own.
func (u *uploadWindow) startProbe(size int64, now time.Time) bool {
	every := probeOtherwise
	if u.limited() {
		every = probeWhileLimited
	}
	if size >= smallObject || now.Sub(u.sampledAt) < every || now.Sub(u.probedAt) < every {
		return false
	}
	u.probedAt = now
	return true
}
