package limit

import (
	"runtime"
	"testing"
	"testing/synctest"
)

func TestCPUSemaphoreFollowsProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(8))
	synctest.Test(t, func(t *testing.T) {
		s := NewCPUSemaphore()
		const callers = 12
		started := make(chan error, callers)
		for range callers {
			go func() { started <- s.Acquire(t.Context(), 1) }()
		}
		released := 0
		steps := []struct{ processors, release, wantHolders int }{
			{8, 0, 4},
			{2, 1, 3}, // the holders keep their slots, and nobody joins them
			{2, 2, 1},
			{2, 1, 1},
			{12, 1, 6},
			{12, 7, 0},
		}
		for _, step := range steps {
			runtime.GOMAXPROCS(step.processors)
			for range step.release {
				s.Release(1)
				released++
				synctest.Wait()
			}
			synctest.Wait()
			if got := len(started) - released; got != step.wantHolders {
				t.Fatalf("after %+v, got %d holders", step, got)
			}
		}
		runtime.GOMAXPROCS(1)
		if first, second := s.TryAcquire(1), s.TryAcquire(1); !first || second {
			t.Errorf("with one processor, two callers got %t and %t, want one slot", first, second)
		}
	})
}
