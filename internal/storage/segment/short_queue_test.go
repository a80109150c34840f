package segment

import (
	"testing"
	"time"

	"kaasd/internal/storage"
)

// queueMillis returns how long the disk needs for the steps that it may have at once.
func (d *slowStore) queueMillis(rate float64) float64 {
	speed := d.turns.Speed()
	return float64(speed.Step*int64(speed.Depth)) / rate * 1000
}

func TestQueueIsShortOnlyWhileSmallCommitsWait(t *testing.T) {
	const rate = 300e6
	onSlowDisk(t, rate, 0, func(d *slowStore) {
		flood := d.topic("flood", 8, storage.FlushAlways)
		d.produce(newTeam("flood"), flood, 30, 900_000, 100*rate)
		time.Sleep(time.Second) // the store measures the disk
		d.produce(newTeam("flood"), flood, 1, 1000, 50_000)
		d.quiet("unawaited", storage.FlushInterval)
		time.Sleep(2 * time.Second)
		d.between("ms of the queue beside the flood's own small commits, and those that nobody awaits", d.queueMillis(rate), 9, 15)

		quiet := d.topic("quiet", 1, storage.FlushAlways)[0]
		commit := func() time.Duration {
			start := time.Now()
			a, err := quiet.Append(batch(1, 0, "x"), noon)
			must(d.t, err)
			must(d.t, quiet.Wait(d.t.Context(), a.NextOffset))
			return time.Since(start)
		}
		commit()
		before, start := d.slow.moved(), time.Now()
		var longest time.Duration
		for range 20 {
			time.Sleep(100 * time.Millisecond)
			longest = max(longest, commit())
		}
		d.atMost("a quiet commit", longest, 8*time.Millisecond)
		d.between("use of the disk", float64(d.slow.moved()-before)/time.Since(start).Seconds()/rate, keptBusy, 1.01)

		time.Sleep(1500 * time.Millisecond)
		d.between("ms of the queue after the last quiet commit", d.queueMillis(rate), 9, 15)
	})
}

// The kernel would write what is left of all logs at once, without turns.
func TestLightLogsKeepLittleUnwrittenOnAContendedDisk(t *testing.T) {
	const rate = 20e6
	for _, contended := range []bool{false, true} {
		onSlowDisk(t, rate, 0, func(d *slowStore) {
			if contended {
				d.busy("backfill", 4, 2*rate)
			}
			logs := d.topic("events", 12, storage.FlushAlways)
			d.produce(newTeam("light"), logs, 20, 1000, 12*17_000)
			time.Sleep(20 * time.Second)
			for _, l := range logs {
				if got := l.unwritten(); (got < 2*maxCopyBytes) != contended {
					d.t.Errorf("contended %t: %v has %d bytes unwritten, want less than %d only on a contended disk", contended, l.tp, got, 2*maxCopyBytes)
				}
			}
		})
	}
}
