package archive

import (
	"strconv"
	"testing"
	"time"

	"kaasd/internal/storage/fault"
)

func TestDeletionsKeepUpWithUploadsToASlowStore(t *testing.T) {
	// Each upload of a busy broker eventually replaces one object.
	const latency, parallelUploads, rounds = 200 * time.Millisecond, 48, 50
	withFixture(t, func(t *testing.T, f *fixture) {
		f.bucket.SetFault(fault.Fault{Delay: latency})
		for round := range rounds {
			for i := range parallelUploads {
				f.store.Discard(strconv.Itoa(round*parallelUploads + i))
			}
			sleep(latency)
		}
		sleep(garbageDelay + 2*deletionInterval)
		equal(t, "queued deletions", f.store.discarded.len(), 0)
	})
}

func TestChangedDelayAppliesToWaitingObjects(t *testing.T) {
	withFixture(t, func(t *testing.T, f *fixture) {
		f.store.Discard("a")
		f.store.SetGarbageDelay(10 * garbageDelay)
		sleep(garbageDelay + 2*deletionInterval)
		equal(t, "queued deletions under a longer delay", f.store.discarded.len(), 1)
		f.store.SetGarbageDelay(0)
		sleep(2 * deletionInterval)
		equal(t, "queued deletions without a delay", f.store.discarded.len(), 0)
	})
}
