package turns

import (
	"testing"
	"testing/synctest"
	"time"
)

// assumedStepTime is how long minStep takes at assumedRate.
const assumedStepTime = minStep * time.Second / assumedRate

// runSample runs one step at a time until the sample ends. It returns their number, and the factor by
// which the rate has changed.
func runSample(d *Disk, took time.Duration) (steps int, factor float64) {
	before := d.Speed().Rate
	for steps == 0 || d.sample.steps > 0 {
		step := d.Begin(Own("a"))
		time.Sleep(took)
		step.End(minStep)
		steps++
	}
	return steps, d.Speed().Rate / before
}

// fillSlots makes one step wait for a slot, in no time.
func fillSlots(d *Disk) {
	var steps []Step
	for range d.Speed().Depth {
		steps = append(steps, d.Begin(Own("a")))
	}
	go func() { d.Begin(Own("b")).End(0) }()
	synctest.Wait()
	for _, step := range steps {
		step.End(0)
	}
	synctest.Wait()
}

func TestOnlySlowStepsHalveTheRate(t *testing.T) {
	for name, tc := range map[string]struct {
		burst bool
		took  time.Duration
		want  float64
	}{
		"little to do":              {false, 5 * time.Millisecond, 1},
		"little to do, and a burst": {true, 5 * time.Millisecond, 0.875},
		"slow steps":                {false, 200 * time.Millisecond, 0.5},
		"slow steps, and a burst":   {true, 200 * time.Millisecond, 0.5},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := NewDisk()
			runSample(d, assumedStepTime)
			if tc.burst {
				fillSlots(d)
			}
			if _, got := runSample(d, tc.took); got != tc.want {
				t.Errorf("%s: got %v times the rate, want %v", name, got, tc.want)
			}
		})
	}
}

func TestSamplesAreShortUntilTheRateFirstFalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := NewDisk()
		for _, sample := range []struct {
			name   string
			took   time.Duration
			steps  int
			factor float64
		}{
			{"the first", 200 * time.Millisecond, usualDepth, 1},
			{"below the estimate", 5 * time.Millisecond, 20, 1}, // 100 ms
			{"above it", assumedStepTime / 4, 13, 2},            // the bytes of 25 ms
			{"a stall", 200 * time.Millisecond, usualDepth, 0.5},
			{"above it again", assumedStepTime / 4, 52, 2}, // the bytes of 100 ms
		} {
			steps, factor := runSample(d, sample.took)
			if steps != sample.steps || factor != sample.factor {
				t.Errorf("%s: got %d steps and %v times the rate, want %d and %v",
					sample.name, steps, factor, sample.steps, sample.factor)
			}
		}
	})
}
