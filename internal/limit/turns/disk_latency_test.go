package turns

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOvertakenStepAddsNoLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDisk()
		for range 100 {
			first, second := d.Begin(Own("a")), d.Begin(Own("b"))
			for _, step := range []Step{second, first} {
				time.Sleep(minStep * time.Second / assumedRate)
				step.End(minStep)
			}
		}
		if got := d.Speed(); got.Queue == 0 || got.Latency > time.Microsecond {
			t.Errorf("got %+v, want a measured disk without latency", got)
		}
	})
}

func TestOnlyASlowCommitBesideStepsShortensTheQueue(t *testing.T) {
	const latency = 3 * time.Millisecond
	for name, tc := range map[string]struct {
		took        time.Duration
		besideSteps bool
		want        time.Duration
	}{
		"slow beside steps":    {5 * time.Millisecond, true, shortQueueDelay + 2*latency},
		"fast beside steps":    {time.Millisecond, true, queueDelay + 2*latency},
		"slow on an idle disk": {5 * time.Millisecond, false, queueDelay + 2*latency},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := NewDisk()
			runSample(d, assumedStepTime+latency)
			time.Sleep(time.Millisecond)
			start := time.Now()
			if tc.besideSteps {
				defer d.Begin(Own("a")).End(0)
			}
			time.Sleep(tc.took)
			d.Delayed(start)
			speed := d.Speed()
			if got := time.Duration(float64(speed.Queue) / speed.Rate * float64(time.Second)); (got - tc.want).Abs() > time.Microsecond {
				t.Errorf("%s: got a queue of %v, want %v", name, got, tc.want)
			}
		})
	}
}

func TestQueueIsShortOnlyWhileTheDiskIsInFullUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDisk()
		for _, tc := range []struct {
			use  float64
			want time.Duration
		}{{0.5, queueDelay}, {0.9, shortQueueDelay}, {0.6, queueDelay}} {
			for range 200 {
				start, step := time.Now(), d.Begin(Own("a"))
				time.Sleep(assumedStepTime)
				step.End(minStep)
				time.Sleep(time.Duration(float64(assumedStepTime) * (1/tc.use - 1)))
				d.Delayed(start)
			}
			speed := d.Speed()
			if got := time.Duration(float64(speed.Queue) / speed.Rate * float64(time.Second)); (got - tc.want).Abs() > time.Microsecond {
				t.Errorf("with a use of %g: got a queue of %v, want %v", tc.use, got, tc.want)
			}
		}
	})
}
