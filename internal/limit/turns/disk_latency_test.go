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
