package remote

import "time"

const (
	// AutoWALInterval is the Options.WALInterval that follows the speed of the store: twice
	// the average upload time, between minAutoInterval and maxAutoInterval.
	AutoWALInterval time.Duration = -1

	defaultWALInterval = 25 * time.Millisecond

	minAutoInterval = 25 * time.Millisecond
	maxAutoInterval = 100 * time.Millisecond

	// An upload is repeated in parallel after twice the average time, and again after four
	// times, but not before these delays.
	minEarlyHedge = 50 * time.Millisecond
	minLateHedge  = time.Second

	// Each PUT is billed, and adds to the load of a store that is already slow. An early
	// hedge must therefore be earned by uploadsPerHedge uploads. The savings cover one
	// stall of all running uploads.
	uploadsPerHedge = 10
	maxHedgeCredit  = maxUploads * uploadsPerHedge

	// Early hedges stop for this long after the store has throttled an upload. R2 and GCS
	// accept one write per name and second, so there they only cause errors.
	hedgePause = 10 * time.Minute

	averagedUploads = 16
)

// uploadTiming derives the delays of a writer from its recent uploads.
type uploadTiming struct {
	average time.Duration // moving
	samples int           // at most averagedUploads
	credit  int           // uploads that no early hedge has spent

	pausedUntil time.Time // no early hedge starts before it
}

// observe records a completed upload.
func (t *uploadTiming) observe(d time.Duration) {
	t.samples = min(t.samples+1, averagedUploads)
	t.average += (d - t.average) / time.Duration(t.samples)
	t.credit = min(t.credit+1, maxHedgeCredit)
}

// interval resolves Options.WALInterval.
func (t *uploadTiming) interval(configured time.Duration) time.Duration {
	if configured != AutoWALInterval {
		return configured
	}
	return min(max(2*t.average, minAutoInterval), maxAutoInterval)
}

// hedgeDelays returns the times after its start at which an upload is repeated.
func (t *uploadTiming) hedgeDelays() (early, late time.Duration) {
	return max(minEarlyHedge, 2*t.average), max(minLateHedge, 4*t.average)
}

// spendEarlyHedge reports whether the budget allows an early hedge, and charges it if so.
func (t *uploadTiming) spendEarlyHedge(now time.Time) bool {
	if t.credit < uploadsPerHedge || now.Before(t.pausedUntil) {
		return false
	}
	t.credit -= uploadsPerHedge
	return true
}
