package turns

import (
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"
)

// Waits overlap, and are read in progress or after long pauses. The model notes every tick.
func TestWaitsCountTheTimeInWhichAnyRequestWaits(t *testing.T) {
	const tick = 100 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		var waits Waits
		open := []Wait{waits.Begin(ForDisk)}
		totals := []time.Duration{0} // after each tick
		for step := range 2000 {
			for range []int{0, 1, 3, 10, 17, 300}[random.IntN(6)] {
				time.Sleep(tick)
				totals = append(totals, totals[len(totals)-1]+tick*time.Duration(min(len(open), 1)))
			}
			if random.IntN(3) == 0 {
				open = append(open, waits.Begin(ForDisk))
			} else if len(open) > 0 {
				open[0].End()
				open = open[1:]
			}
			now := len(totals) - 1
			window := 110 + now%10
			share := float64(totals[now]-totals[max(now-window, 0)]) / float64(time.Duration(window)*tick)
			if got := waits.Waited(ForDisk); got.Total != totals[now] || math.Abs(got.Share-share) > 1e-9 {
				t.Fatalf("step %d: got %+v, want a total of %v and a share of %v", step, got, totals[now], share)
			}
		}
		if got := waits.Waited(ForCPU); got != (Waited{}) {
			t.Errorf("got %+v for another cause, want nothing", got)
		}
	})
}

func TestMemoryIsNamedOnlyIfNoOtherWaitExplainsIt(t *testing.T) {
	for _, tt := range []struct {
		other  Cause
		length time.Duration // of 10 s in which it waits for memory
		want   Cause
	}{
		{ForCPU, 0, ForMemory},
		{ForCPU, 4 * time.Second, ForMemory},
		{ForCPU, 6 * time.Second, ForCPU},
		{ForDisk, 6 * time.Second, ForDisk},
		{ForDownloads, 6 * time.Second, ForDownloads},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w Waits
			memory, other := w.Begin(ForMemory), w.Begin(tt.other)
			time.Sleep(tt.length)
			other.End()
			time.Sleep(10*time.Second - tt.length)
			memory.End()
			if got := w.Longest().For; got != tt.want.String() {
				t.Errorf("beside %v for %s: got %s, want %s", tt.length, tt.other, got, tt.want)
			}
		})
	}
}

func TestSyncIsNamedFromATenthUnlessAResourceIsSaturated(t *testing.T) {
	for _, tt := range []struct {
		sync, disk time.Duration // of 11 s
		want       string
	}{
		{time.Second, 0, ""},
		{1200 * time.Millisecond, 0, "sync"},
		{10 * time.Second, 4 * time.Second, "sync"},
		{10 * time.Second, 6 * time.Second, "disk"},
		{time.Second, 600 * time.Millisecond, "disk"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var waits Waits
			time.AfterFunc(tt.sync, waits.Begin(ForSync).End)
			time.AfterFunc(tt.disk, waits.Begin(ForDisk).End)
			time.Sleep(11 * time.Second)
			if got := waits.Longest(); got.For != tt.want {
				t.Errorf("%v for syncs and %v for the disk: got %+v, want %q", tt.sync, tt.disk, got, tt.want)
			}
		})
	}
}
