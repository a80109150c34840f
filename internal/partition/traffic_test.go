package partition

import (
	"fmt"
	"testing"
	"time"

	"kaasd/internal/kafka"
)

func TestTopicSeriesFollowTraffic(t *testing.T) {
	counts, now := newTraffic(), time.Now()
	expect := func(step string, orders, other int64) {
		t.Helper()
		got := counts.scrape(now)
		if got["orders"].received != orders || got[kafka.OtherLabel].received != other {
			t.Errorf("%s: got %v for orders and %v for the others, want %d and %d", step, got["orders"], got[kafka.OtherLabel], orders, other)
		}
	}
	for i := range maxTopicSeries {
		counts.of(fmt.Sprint("t", i)).received.Add(100)
	}
	expect("all series taken", 0, 0)
	first := counts.of("orders")
	first.received.Add(150)
	expect("not twice as busy", 0, 150)

	counts.remove("t0")
	first.received.Add(1)
	counts.of("orders").received.Add(2) // another partition
	expect("a series is free", 3, 150)

	now = now.Add(24 * time.Hour)
	first.received.Add(1)
	counts.of("late").sent.Add(10)
	expect("the others are idle", 4, 150)
	if got := counts.scrape(now); got["late"].sent != 10 || len(got) != maxTopicSeries+1 {
		t.Errorf("got %v for a busy new topic and %d series, want 10 sent bytes and %d", got["late"], len(got), maxTopicSeries+1)
	}
}
