package remote

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
)

func hasTurn(turn <-chan struct{}) bool {
	synctest.Wait()
	select {
	case <-turn:
		return true
	default:
		return turn == nil
	}
}

func (n *node) admits(tenant string, size int) bool {
	turn, done := n.AdmitProduce(tenantNamed(tenant), nil, size)
	if done != nil {
		defer done()
	}
	return hasTurn(turn)
}

// startBacklogged returns a node whose upload buffers are almost full for the given time.
func (c *cluster) startBacklogged(upload time.Duration) (*node, storage.Log) {
	c.options.Budgets.WAL = 2 * (4 << 20)
	n := c.start()
	l := n.own(0)
	n.delayCalls(upload)
	n.produce("busy", l, batchOf(strings.Repeat("x", 3700<<10)))
	return n, l
}

func TestOnlyABusyTenantWaits(t *testing.T) {
	for _, off := range []bool{false, true} {
		simulate(t, func(c *cluster) {
			c.options.NoTurns = off
			n, _ := c.startBacklogged(time.Second)
			equal(c, "alone", n.admits("busy", 1e6), off)
			equal(c, "the quiet tenant", n.admits("quiet", 100), true)
			turn, _ := n.AdmitProduce(tenantNamed("busy"), nil, 1e6)
			equal(c, "the busy tenant", hasTurn(turn), off)
			equal(c, "backpressure", n.session.Load().writer.stats().backpressure, !off)
			equal(c, "its small request", n.admits("busy", 100), off)
			equal(c, "the quiet tenant meanwhile", n.admits("quiet", 100) && n.hasCapacityWithin(0), true)
			time.Sleep(2 * time.Second)
			equal(c, "after the upload", hasTurn(turn), true)
		})
	}
}

// Operators alert on backpressure, and a short backlog is no fault.
func TestWaitForATurnIsNoBackpressure(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		w := n.session.Load().writer
		w.mu.Lock()
		w.admission.window.bytes = minWindow
		w.mu.Unlock()
		n.admits("quiet", 100)
		n.admits("busy", 1e6)
		turn, done := n.AdmitProduce(tenantNamed("busy"), nil, 1e6)
		defer done()
		equal(c, "the turn", hasTurn(turn), false)
		equal(c, "backpressure", w.stats().backpressure, false)
		w.setLimit(0)
		equal(c, "backpressure with late checkpoints", w.stats().backpressure, true)
	})
}

func TestLongIntervalsGetNoWindowAndNoProbes(t *testing.T) {
	for interval, want := range map[time.Duration]bool{defaultWALInterval: true, AutoWALInterval: false, 50 * time.Millisecond: false} {
		simulate(t, func(c *cluster) {
			c.options.WALInterval = interval
			n := c.start()
			l := n.own(0)
			c.commit(l, "measures the latency")
			time.Sleep(probeOtherwise)
			n.delayCalls(time.Second)
			n.produce("busy", l, batchOf(strings.Repeat("x", minWindow/2)))
			c.must(l.Wait(c.Context(), n.produce("quiet", l, batchOf("a"))))
			w := n.session.Load().writer
			w.mu.Lock()
			window := w.admission.window
			w.mu.Unlock()
			equal(c, interval.String()+" probes", !window.probedAt.IsZero(), want)
			equal(c, interval.String()+" adjusts the window", len(window.latencies) > 0, want)
		})
	}
}

func TestOutageEndsTheWaitWithItsError(t *testing.T) {
	for want, outage := range map[kafka.Code]func(*node){
		kafka.NotEnoughReplicas:   func(*node) { time.Sleep(minStall + time.Second) },
		kafka.NotLeaderOrFollower: func(n *node) { n.End() },
	} {
		simulate(t, func(c *cluster) {
			n, l := c.startBacklogged(time.Hour)
			n.admits("quiet", 100)
			turn, done := n.AdmitProduce(tenantNamed("busy"), nil, 1e6)
			defer done()
			equal(c, "before the outage", hasTurn(turn), false)
			outage(n)
			equal(c, "the request that waited", hasTurn(turn), true)
			equal(c, "a new request", n.admits("busy", 1e6), true)
			equal(c, "error", appendCode(l), want)
		})
	}
}

func TestQuietTenantsOverdrawLateCheckpointsByABoundedAmount(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.options.Budgets.WAL = 2 * (4 << 20)
		n := c.start()
		l := n.own(0)
		n.admits("busy", 100)
		n.admits("quiet", 100)
		w := n.session.Load().writer
		for range 2 {
			w.setLimit(0)
			equal(c, "the busy tenant", n.admits("busy", 1e6), false)
			sent := 0
			for ; sent < 20 && n.hasCapacityWithin(0); sent++ {
				c.send(l, strings.Repeat("x", 64<<10))
			}
			equal(c, "batches of 64 KiB", sent, 8)
			w.setLimit(1 << 30)
		}
	})
}

func TestNobodyWaitsWhileUploadsKeepUp(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		n.warmUp(l, 1, 300*time.Millisecond)
		for i := range 40 {
			if !n.admits("quiet", 100) || !n.admits("busy", 3e5) || !n.admits("busy", 3e5) {
				c.Fatalf("request %d waits", i)
			}
			c.send(l, strings.Repeat("x", 6e5))
			time.Sleep(20 * time.Millisecond)
		}
	})
}

// TestQuietTenantBesideBusyOnes is the long form, in which the window also has to shrink first.
func TestBusyTenantsShareASlowLinkWithAShortBacklog(t *testing.T) {
	simulate(t, func(c *cluster) {
		r := neighborLoad{
			link: 20e6, putTime: nearStore, connections: []int{4, 32}, request: 2e5,
			window: minWindow, warmUp: time.Second, length: 2 * time.Second,
		}.run(c)
		if r.p50 > 300*time.Millisecond || min(r.rates[0], r.rates[1]) < 8 || r.total < 18 {
			c.Errorf("got %v, want at most 300 ms, 8 MB/s each and 18 MB/s together", r)
		}
	})
}

func TestLightProducerOfABusyTenantKeepsUp(t *testing.T) {
	for name, tt := range map[string]struct {
		connections []int
		maxWait     time.Duration
		maxPUTs     float64
		length      time.Duration
	}{
		"beside another tenant": {[]int{4, 4}, 600 * time.Millisecond, 45, 3 * time.Second},
		// The buffers take 1.2 s to upload, and are committed together, so a short run would count them unevenly.
		"alone": {[]int{30}, 2200 * time.Millisecond, 4, 12 * time.Second},
	} {
		simulate(t, func(c *cluster) {
			c.options.Budgets.WAL = 2 * 24e6
			r := neighborLoad{
				link: 20e6, putTime: nearStore, connections: tt.connections, light: true,
				window: minWindow, warmUp: 2 * time.Second, length: tt.length,
			}.run(c)
			c.Logf("%s: %v", name, r)
			if r.p99 > tt.maxWait || r.total < 17 || r.puts > tt.maxPUTs {
				c.Errorf("%s: got %v, want at most %v and %g PUT/s, and 17 MB/s together", name, r, tt.maxWait, tt.maxPUTs)
			}
		})
	}
}

func TestWindowShrinksOnlyIfSmallUploadsAreFast(t *testing.T) {
	const ms = time.Millisecond
	u := uploadWindow{bytes: maxWindow}
	now := time.Now()
	for _, step := range []struct {
		name         string
		small, large time.Duration
		want         int64
	}{
		{"unknown latency", 0, time.Second, maxWindow},
		{"slow link", 10 * ms, time.Second, minWindow},
		{"fast link", 10 * ms, 50 * ms, maxWindow},
		{"slow link again", 10 * ms, time.Second, minWindow},
		{"distant store", 300 * ms, time.Second, maxWindow},
		{"near again", 10 * ms, time.Second, minWindow},
		{"outdated latency", 0, time.Second, maxWindow},
	} {
		for range 30 {
			now = now.Add(time.Second)
			if step.small > 0 {
				u.observe(100, step.small, now)
			}
			u.observe(8<<20, step.large, now)
		}
		if u.bytes != step.want {
			t.Errorf("%s: got %d bytes, want %d", step.name, u.bytes, step.want)
		}
	}
}

func TestProbeKeepsBatchesInOrder(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		large := strings.Repeat("x", minWindow/2)
		n.produce("busy", l, batchOf(large))
		n.produce("quiet", l, batchOf("a"))
		n.produce("quiet", l, batchOf("b"))
		c.commit(l, "c")
		equal(c, "objects", n.walObjects(), 3)
		n.kill()
		equal(c, "values", strings.TrimPrefix(c.values(c.start().own(0)), large), "abc")
	})
}
