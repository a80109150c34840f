package garbage

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLoweredPeriodEndsTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		await(t.Context(), func() time.Duration {
			if time.Since(start) < 7*time.Second {
				return 24 * time.Hour
			}
			return time.Second
		})
		if got := time.Since(start); got != 10*time.Second {
			t.Errorf("waited %v, want 10s", got)
		}
	})
}
