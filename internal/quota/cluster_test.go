package quota

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/test/soak"
)

const (
	userBudget = `quotas: [{user: a, RATE: 1MB}]`
	poolBudget = `pools: [{name: p, users: ["*"], RATE: 1MB}]`
)

// eachBudget runs test on n brokers for each kind of limit, with a rate of 1 MB/s.
func eachBudget(t *testing.T, n int, test func(*simulatedCluster)) {
	for name, text := range map[string]string{"quota": userBudget, "pool": poolBudget, "topic": `topics: [{name: "logs.*", RATE: 1MB}]`} {
		t.Run(name, func(t *testing.T) { simulateCluster(t, n, text, test) })
	}
}

func TestClusterBudgetIsDividedEqually(t *testing.T) {
	soak.RacedInSoak(t)
	for _, n := range []int{1, 3, 12} {
		eachBudget(t, n, func(c *simulatedCluster) {
			all := c.saturateAll()
			time.Sleep(15 * time.Second)
			each, sum := c.rates(time.Minute, all...)
			c.within(1, "total", sum, 1e6)
			for i, rate := range each {
				c.within(5, fmt.Sprintf("broker %d of %d", i, n), rate, 1e6/float64(n))
			}
		})
	}
}

func TestClusterBudgetHasOneBurst(t *testing.T) {
	for busy := 1; busy <= 3; busy++ {
		simulateCluster(t, 3, userBudget, func(c *simulatedCluster) {
			var all []*workload
			for _, b := range c.brokers[:busy] {
				all = append(all, b.saturate("a", 2))
			}
			time.Sleep(5 * time.Second)
			var sum int64
			for _, w := range all {
				sum += w.bytes.Load()
			}
			c.within(5, fmt.Sprintf("bytes on %d brokers", busy), float64(sum), 10e6+5e6)
		})
	}
}

func TestClusterBudgetFollowsDemand(t *testing.T) {
	eachBudget(t, 3, func(c *simulatedCluster) {
		light := c.brokers[0].start("a", 1, 5000, 50*time.Millisecond)
		first := c.brokers[1].saturate("a", 4)
		time.Sleep(10 * time.Second)
		_, rate := c.rates(10*time.Second, first)
		c.within(3, "one busy broker", rate, 0.9e6)

		second := c.brokers[2].saturate("a", 1)
		time.Sleep(10 * time.Second)
		each, _ := c.rates(10*time.Second, first, second)
		c.within(3, "first of two", each[0], 0.45e6)
		c.within(3, "second of two", each[1], 0.45e6)

		first.stop()
		time.Sleep(2 * time.Second)
		_, rate = c.rates(5*time.Second, second)
		c.within(5, "remaining broker", rate, 0.9e6)
		if n := light.throttles.Load(); n > 0 {
			c.Errorf("the broker within its share throttled %d times, want never", n)
		}
	})
}

func TestClusterBudgetHoldsWithLargeRequests(t *testing.T) {
	soak.RacedInSoak(t)
	eachBudget(t, 3, func(c *simulatedCluster) {
		var all []*workload
		for i, b := range c.brokers {
			all = append(all, b.start("a", 1+4*i, 1<<20, time.Millisecond))
		}
		time.Sleep(time.Minute)
		_, sum := c.rates(5*time.Minute, all...)
		c.within(2, "total", sum, 1e6)
	})
}

// A producer with a sticky partitioner uses one broker at a time.
func TestClusterBudgetFollowsMovingClient(t *testing.T) {
	for _, stay := range []time.Duration{100 * time.Millisecond, time.Second, 15 * time.Second} {
		eachBudget(t, 3, func(c *simulatedCluster) {
			var clients []*Client
			for _, b := range c.brokers {
				clients = append(clients, b.e.Client("a", ""))
			}
			start := time.Now()
			run := func(d time.Duration) (rate float64) {
				for end := time.Now().Add(d); time.Now().Before(end); {
					n, throttle := transfer(clients[time.Since(start)/stay%3], c.kind, "logs.a", 64<<10)
					rate += float64(n) / d.Seconds()
					time.Sleep(time.Duration(throttle.Millis()+1) * time.Millisecond)
				}
				return rate
			}
			run(50 * time.Second)
			c.within(5, fmt.Sprintf("rate with %v per broker", stay), run(90*time.Second), 1e6)
		})
	}
}

func TestClusterBudgetSurvivesLostCalls(t *testing.T) {
	eachBudget(t, 3, func(c *simulatedCluster) {
		c.lossPercent.Store(15)
		all := []*workload{c.brokers[1].saturate("a", 1), c.brokers[2].saturate("a", 5)}
		time.Sleep(15 * time.Second)
		_, sum := c.rates(time.Minute, all...)
		c.within(2, "total", sum, 1e6)
	})
}

func TestNewCoordinatorGrantsNoNewBurst(t *testing.T) {
	simulateCluster(t, 3, userBudget, func(c *simulatedCluster) {
		all := c.saturateAll()
		time.Sleep(10 * time.Second)
		c.coordinator.Store(2)
		_, sum := c.rates(20*time.Second, all...)
		c.within(5, "total", sum, 1e6)
	})
}

func TestBrokerWithoutShareUsesEqualPart(t *testing.T) {
	simulateCluster(t, 3, userBudget, func(c *simulatedCluster) {
		b := c.brokers[1]
		w := b.saturate("a", 2)
		for _, step := range []struct {
			name            string
			do              func()
			rate, fallbacks float64
		}{
			{"with a share", func() {}, 1e6, 0},
			{"cut off", func() { b.cutOff.Store(true) }, 1e6 / 3, 1},
			{"reconnected", func() { b.cutOff.Store(false) }, 1e6, 0},
			{"coordinator gone", func() { c.coordinator.Store(-1); c.live.Store(2) }, 1e6 / 2, 1},
			{"new coordinator", func() { c.coordinator.Store(2) }, 1e6, 0},
		} {
			step.do()
			time.Sleep(4 * time.Second)
			_, rate := c.rates(10*time.Second, w)
			c.within(3, step.name, rate, step.rate)
			if got := testutil.ToFloat64(b.reporter.metrics.fallback); got != step.fallbacks {
				c.Errorf("%s: %g fallback buckets, want %g", step.name, got, step.fallbacks)
			}
		}
	})
}

// Bytes that were allowed at a high rate must not become a debt at a low one.
func TestClusterBudgetFollowsRateChanges(t *testing.T) {
	simulateCluster(t, 3, "", func(c *simulatedCluster) {
		all := []*workload{c.brokers[1].saturate("a", 1), c.brokers[2].saturate("a", 1)}
		for _, rate := range []float64{5e6, 1e5, 2e6} {
			for _, b := range c.brokers {
				setQuota(c.T, b.e, "user", keyOf[c.kind], rate)
				time.Sleep(100 * time.Millisecond)
			}
			time.Sleep(5 * time.Second)
			_, sum := c.rates(10*time.Second, all...)
			c.within(5, "total", sum, rate)
		}
	})
}

func TestRaiseDoesNotActivateUnusedBucket(t *testing.T) {
	simulateCluster(t, 2, userBudget, func(c *simulatedCluster) {
		c.e.Client("a", "").Charge(c.kind, 1000, time.Now())
		time.Sleep(30 * time.Second)
		c.setPolicy(`quotas: [{user: a, RATE: 9MB}]`)
		time.Sleep(time.Second)
		if got := testutil.ToFloat64(c.brokers[0].reporter.metrics.active); got != 0 {
			c.Errorf("%g active buckets, want 0", got)
		}
	})
}

func TestClusterDebtOutlivesCoordinatorAndRate(t *testing.T) {
	simulateCluster(t, 3, userBudget, func(c *simulatedCluster) {
		client := c.e.Client("a", "")
		mute := client.Mute(client.Charge(c.kind, 110e6, time.Now()))
		defer mute.Done()
		time.Sleep(5 * time.Second)
		if len(mute.Changed()) == 0 {
			c.Error("the larger share did not wake the mute")
		}
		c.within(10, "seconds muted", mute.Remaining(time.Now()).Seconds(), 95)
		c.coordinator.Store(1)
		time.Sleep(5 * time.Second)
		c.setPolicy(`quotas: [{user: a, RATE: 2MB}]`)
		time.Sleep(5 * time.Second)
		c.within(3, "debt", c.e.Status(time.Now(), report.StatusFilter{})[0].Quotas[c.kind.String()].Debt, 80e6)
	})
}

func TestClusterPoolObservesExcess(t *testing.T) {
	simulateCluster(t, 3, `pools: [{name: p, users: [a], RATE: 1MB, mode: observe}]`, func(c *simulatedCluster) {
		for _, b := range c.brokers[:2] {
			b.start("a", 1, 30_000, 20*time.Millisecond)
		}
		time.Sleep(20 * time.Second)
		excess := 0.0
		for _, b := range c.brokers {
			p := b.e.PolicyStatus(time.Now()).Pools[0]
			excess += p.Produce.ExcessRate + p.Fetch.ExcessRate
		}
		c.within(3, "excess", excess, 2e6)
		c.within(0, "reported limit", c.e.ResolveShared("a", "").Shared[0].Limit, 1e6)
	})
}

func TestBrokerTotalAndOtherKindsStayPerBroker(t *testing.T) {
	simulateCluster(t, 3, `broker: {RATE: 1MB}`, func(c *simulatedCluster) {
		all := c.saturateAll()
		time.Sleep(3 * time.Second)
		_, sum := c.rates(10*time.Second, all...)
		c.within(2, "total", sum, 3e6)
		setQuota(c.T, c.e, "user=a", kafka.ControllerMutationRate, 9)
		c.within(0, "mutation rate", limitOf(c.e.Client("a", ""), model.Mutation), 9)
	})
}

func TestReporterStateIsBoundedAndExpires(t *testing.T) {
	simulateCluster(t, 2, "", func(c *simulatedCluster) {
		const capacity, users = 2 * simulatedShares, 20
		for _, b := range c.brokers {
			setQuota(c.T, b.e, "user", keyOf[c.kind], 1e6)
			for i := range users {
				b.e.Client(fmt.Sprint(i), "").Charge(c.kind, 1000, time.Now())
			}
		}
		check := func(want [3]float64) {
			m := c.brokers[0].reporter.metrics
			if got := [3]float64{testutil.ToFloat64(m.active), testutil.ToFloat64(m.fallback), testutil.ToFloat64(m.entries)}; got != want {
				c.Errorf("active, fallback and coordinated = %v, want %v", got, want)
			}
		}
		time.Sleep(time.Second)
		check([3]float64{capacity, users - capacity, capacity})
		time.Sleep(30 * time.Second)
		check([3]float64{})
		c.within(0, "rate of an inactive bucket", limitOf(c.e.Client("0", ""), c.kind), 0.5e6)
		time.Sleep(time.Minute)
		c.live.Store(4)
		time.Sleep(time.Second)
		c.within(0, "rate after brokers joined", limitOf(c.e.Client("0", ""), c.kind), 0.25e6)
	})
}

func TestBudgetNamesAreDistinct(t *testing.T) {
	names := map[string]bool{}
	for k := range model.Kind(model.Directions) {
		b := bucket.NewUnlimited(bucket.NewMeter(k, bucket.Clock{}), model.Rule{}, 0)
		for _, owner := range []kafka.Entity{
			kafka.UserEntity("a"), kafka.UserEntity("a, client-id b"), {ClientID: kafka.Named("a")},
			{User: kafka.Named("a"), ClientID: kafka.Named("b")}, {User: kafka.Named("a"), ClientID: kafka.Named("")},
			{User: kafka.Named("a"), ClientID: kafka.EntityName{Present: true, Default: true}},
		} {
			names[clusterRate{bucket: b, entity: &owner}.name()] = true
		}
		for _, scope := range []string{report.ScopePool, report.ScopeTopic} {
			names[clusterRate{bucket: b, shared: &sharedLimit{scope: scope, name: "a"}}.name()] = true
		}
	}
	if len(names) != 16 {
		t.Errorf("got %d distinct names, want 16", len(names))
	}
}
