package quota

import (
	"testing"
	"time"
)

func TestPoolRequestIsPerBrokerInClusterScope(t *testing.T) {
	simulateCluster(t, 3, "pools: [{name: p, users: [a], RATE: 1MB, request: 50%}]", func(c *simulatedCluster) {
		var all []*workload
		for _, b := range c.brokers {
			b.start("a", 1, 10_000, time.Second) // its bytes are reported
			w := &workload{}
			all = append(all, w)
			b.wg.Go(func() {
				for client := b.e.Client("a", ""); c.Context().Err() == nil; {
					w.bytes.Add(100)
					throttle := client.Work(100*time.Millisecond, time.Now())
					time.Sleep(time.Duration(max(throttle.Millis(), 1)) * time.Millisecond)
				}
			})
		}
		time.Sleep(10 * time.Second)
		each, _ := c.rates(time.Minute, all...)
		for _, millis := range each {
			c.within(1, "ms per second", millis, 500)
		}
	})
}

func TestClusterBudgetHasOneConfiguredBurst(t *testing.T) {
	for _, limit := range []string{"pools: [{name: p, users: [a], RATE: 100kB", "topics: [{name: logs.a, RATE: 100kB", "quotas: [{user: a, RATE: 100kB"} {
		for _, busy := range []int{1, 3} {
			simulateCluster(t, 3, limit+", burst: 60s}]", func(c *simulatedCluster) {
				takeBurst := func(what string, want float64) {
					var all []*workload
					for _, b := range c.brokers[:busy] {
						all = append(all, b.start("a", 2, 10_000, 20*time.Millisecond))
					}
					_, rate := c.rates(20*time.Second, all...)
					c.within(5, what, 20*rate, want+2e6)
					for _, w := range all {
						w.stop()
					}
				}
				takeBurst("bytes from a full bucket", 6e6)
				time.Sleep(30 * time.Second)
				takeBurst("bytes after half a refill", 3e6)
				time.Sleep(2 * time.Minute)
				takeBurst("bytes after a long pause", 6e6)
				c.setPolicy(limit + ", burst: 10s}]")
				time.Sleep(time.Minute)
				takeBurst("bytes under a lowered burst", 1e6)
			})
		}
	}
}

func TestRareFlushFitsInAClusterBurst(t *testing.T) {
	simulateCluster(t, 3, "pools: [{name: p, users: [a], RATE: 200kB, burst: 60s}]", func(c *simulatedCluster) {
		w := c.brokers[1].start("a", 1, 3e6, 20*time.Second)
		time.Sleep(5 * time.Minute)
		if n := w.throttles.Load(); n > 0 {
			c.Errorf("throttled %d times, want never", n)
		}
	})
}
