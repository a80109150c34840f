package segment

import (
	"sync"
	"testing"
)

func TestRecoveryReportsProgress(t *testing.T) {
	o := killed(t)
	var mu sync.Mutex
	var progress []Recovery
	o.Recovering = func(r Recovery) {
		mu.Lock()
		defer mu.Unlock()
		progress = append(progress, r)
	}
	s := openStore(t, o)
	want := Recovery{Done: 0, Total: 1, Reading: "orders-0"}
	if len(progress) != 1 || progress[0] != want {
		t.Errorf("progress after a kill = %v, want only %v", progress, want)
	}
	progress = nil
	stop(t, s)
	openStore(t, o)
	if len(progress) != 0 {
		t.Errorf("progress after a clean shutdown = %v, want none", progress)
	}
}
