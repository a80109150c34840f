package ctxtime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, step := range []struct {
			sleep, elapsed time.Duration
			active         bool
		}{{time.Second, time.Second, true}, {time.Hour, time.Minute, false}, {0, time.Minute, false}} {
			if got := Sleep(ctx, step.sleep); got != step.active || time.Since(start) != step.elapsed {
				t.Errorf("Sleep(%v) = %v at %v, want %v at %v", step.sleep, got, time.Since(start), step.active, step.elapsed)
			}
		}
	})
}
