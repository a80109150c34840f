package archive

import (
	"strconv"
	"testing"
	"time"

	"kaasd/internal/storage/fault"
)

func TestDeletionsKeepUpWithUploadsToASlowStore(t *testing.T) {
	// Each upload of a busy broker eventually replaces one object. The load outlasts the delay, as the
	// deletions for a shorter one are spread.
	const latency, parallelUploads, rounds = 200 * time.Millisecond, 48, 400
	withFixture(t, func(t *testing.T, f *fixture) {
		f.bucket.SetFault(fault.Fault{Delay: latency})
		f.store.SetGarbageDelay(discardCycle)
		for round := range rounds {
			for i := range parallelUploads {
				f.store.Discard(strconv.Itoa(round*parallelUploads + i))
			}
			sleep(latency)
		}
		if name, ok := f.store.discarded.pop(time.Now().Add(-discardCycle - 2*deletionInterval)); ok {
			t.Errorf("object %s is overdue", name)
		}
		sleep(discardCycle * 3 / 2)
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

func TestObjectsThatFallDueTogetherAreSpread(t *testing.T) {
	for _, tt := range []struct {
		name               string
		objects            int
		delay              time.Duration
		atOnce, eachSecond int
	}{
		{"a short queue", 1000, 10 * time.Minute, 0, 50},
		{"twice the average", 12_000, 2 * time.Minute, 0, 200},
		{"a short delay", 3000, 15 * time.Second, 0, 100},
		{"a crowded queue", maxDiscarded/2 + 3000, 10 * time.Minute, 3000, 218},
	} {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.store.SetGarbageDelay(tt.delay)
			for i := range tt.objects {
				f.store.Discard(strconv.Itoa(i))
			}
			sleep(2 * deletionInterval)
			equal(t, tt.name+": early deletions", tt.objects-f.store.discarded.len(), tt.atOnce)
			sleep(tt.delay)
			for range 5 {
				before := f.store.discarded.len()
				sleep(time.Second)
				if got := before - f.store.discarded.len(); got < tt.eachSecond-1 || got > tt.eachSecond+1 {
					t.Errorf("%s: got %d deletions in a second, want %d", tt.name, got, tt.eachSecond)
				}
			}
		})
	}
}
