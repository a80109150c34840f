package remote

import (
	"slices"
	"time"

	"kaasd/internal/storage/remote/wal"
)

const (
	// minWindow is what every producer waits for on a very slow link: a second at 4 MB/s. With much less, a
	// few requests would fill the window, and uploads would no longer overlap. The value is a guess.
	minWindow = 4 << 20

	// At fullWindow every upload can carry a full object, so a window from there up limits nothing.
	fullWindow = maxUploads * wal.ObjectBytes
	// The margin up to maxWindow absorbs four slow uploads. Without it, each of those would start the pacing.
	// With more, the window takes more uploads to shrink after the link has slowed down.
	maxWindow = fullWindow * 3 / 2

	// An upload may take minUploadTarget, so that all of them run in parallel. On a saturated link, that is
	// about what a quiet tenant waits, so its wait grows with it. With less, fewer uploads overlap, and the
	// checkpoints take more of the link.
	minUploadTarget = maxUploads * defaultWALInterval
	// An upload may also take targetLatencies times the store's latency, so that this costs a tenth of its time
	// at most. That decides above a latency of 20 ms. A quiet tenant's wait then grows with the factor, and a
	// lower one costs more of the throughput.
	targetLatencies = 10

	// The store's latency is the median time of the last latencySamples objects below smallObject.
	//
	// A larger object's transfer would count as latency, and widen the window. With a lower smallObject, fewer
	// batches can serve as a probe. The value is a guess.
	smallObject = 64 << 10
	// The median of latencySamples ignores three slow uploads. More follow a change of the store later.
	latencySamples = 7
	// The latency is unknown after latencyValid without a sample, and the window then limits nothing. With more,
	// a store that has become slow is taken for a full link for longer, which costs throughput. It must be well
	// above probeOtherwise, or the window would open between two probes.
	latencyValid = 30 * time.Second

	// Under load no object is small, so a small batch gets its own after this long. Each probe is a billed PUT.
	// With rarer ones, a change of the latency takes longer to reach the median, which matters most while the
	// window holds requests back. Both values are guesses.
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
