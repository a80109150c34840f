package member

import (
	"testing"
	"time"

	"kaasd/internal/cluster/registry"
)

const joinDelay = 10 * lease

// startDelayed restarts broker 3 with a join delay, and returns while it waits.
func (c *testCluster) startDelayed() *testBroker {
	must(c.t, c.brokers[3].stop())
	c.joinDelay = joinDelay
	b := c.start(3)
	c.expectAfter(time.Second, counts{1: 3, 2: 3})
	return b
}

func TestJoinDelayAppliesOnlyAtStartup(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		b := c.startDelayed()
		c.expectAfter(joinDelay-2*time.Second, counts{1: 3, 2: 3})
		if got := b.Brokers(); b.Serving() || len(got) != 2 {
			t.Errorf("serving: %t, brokers: %v; want a waiting broker that knows the two others", b.Serving(), got)
		}
		c.expectAfter(time.Second+instant, even)

		c.store.RevokeKey(registry.Fence(c.state().Broker(3).Incarnation).Key)
		c.expectAfter(lease, even)
	})
}

func TestJoinDelayEndsWhenTheOthersStop(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.startDelayed()
		must(t, c.brokers[1].stop())
		c.expectAfter(instant, counts{2: 6})
		must(t, c.brokers[2].stop())
		c.expectAfter(instant, counts{3: 6})
	})
}

func TestJoinDelayEndsWhenTheOthersFail(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c.startDelayed()
		c.brokers[1].link.CutOff()
		c.brokers[2].link.CutOff()
		c.expectAfter(lease+time.Second, counts{3: 6})
	})
}

func TestFirstBrokerSkipsTheJoinDelay(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		for _, b := range c.brokers {
			must(t, b.stop())
		}
		c.joinDelay = joinDelay
		c.start(1)
		c.expectAfter(instant, counts{1: 6})
	})
}

func TestStopEndsTheJoinDelay(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		b := c.startDelayed()
		start := time.Now()
		before := c.state().Revision
		must(t, b.stop())
		if took, writes := time.Since(start), c.state().Revision-before; took != 0 || writes != 0 {
			t.Errorf("stopping took %v and %d writes, want none", took, writes)
		}
	})
}

func TestJoinDelayEndsWhileTheLastBrokerHandsOver(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		b := c.startDelayed()
		must(t, c.brokers[1].stop())
		c.brokers[2].calls.CutOff() // it stays registered until LeaveTimeout
		go c.brokers[2].stop()
		time.Sleep(time.Second)
		if !b.Serving() {
			t.Error("the broker waits although the only other one is leaving")
		}
		time.Sleep(3 * lease)
	})
}
