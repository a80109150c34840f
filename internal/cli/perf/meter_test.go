package perf

import (
	"testing"
	"time"
)

func TestMeterCountsOverlappingThrottlesOnce(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	var m meter
	m.start(at(0))
	m.add(at(1), 800)
	m.throttle(at(1), 4*time.Second)
	m.throttle(at(2), time.Second)
	m.throttle(at(3), 3*time.Second)
	if got := m.read(at(4)); got.ThrottledPercent() != 75 || got.PerSecond(got.Bytes) != 200 {
		t.Errorf("during the throttle: got %+v, want 75%% throttled and 200 B/s", got)
	}
	if got := m.read(at(10)).Throttled; got != 5*time.Second {
		t.Errorf("after the throttle: got %v throttled, want 5s", got)
	}
	if got := m.idle(at(10)); got != 4*time.Second {
		t.Errorf("got %v idle, want 4s", got)
	}
}
