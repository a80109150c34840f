package quota

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/fairshare"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/test/soak"
)

func setPolicy(t testing.TB, e *Enforcer, text string) {
	t.Helper()
	p, err := policy.Parse("test", []byte("version: 1\n"+text), e.model.CheckQuota)
	if err != nil {
		t.Fatal(err)
	}
	e.SetPolicy(p)
}

// simulation runs clients against an Enforcer in virtual time.
type simulation struct {
	*testing.T
	e    *Enforcer
	kind model.Kind
	wg   sync.WaitGroup
}

// simulate runs test for each direction, whose name replaces RATE in the policy.
func simulate(t *testing.T, text string, test func(*simulation)) {
	for k := range model.Kind(model.Directions) {
		t.Run(k.String(), func(t *testing.T) { simulateKind(t, k, plainEnforcer, text, test) })
	}
}

func simulateKind(t *testing.T, k model.Kind, e func() *Enforcer, text string, test func(*simulation)) {
	synctest.Test(t, func(t *testing.T) {
		s := &simulation{T: t, e: e(), kind: k}
		t.Cleanup(s.wg.Wait)
		s.setPolicy(text)
		s.wg.Go(func() { _ = s.e.Run(t.Context()) })
		test(s)
	})
}

func (s *simulation) setPolicy(text string) {
	setPolicy(s, s.e, strings.ReplaceAll(text, "RATE", s.kind.String()))
}

// workload is the connections of one user.
type workload struct {
	bytes, throttles atomic.Int64
	stop             func()
}

// start opens connections that each send size bytes per interval unless they are
// throttled. Like Java clients, they wait for the whole announced time.
func (s *simulation) start(user string, conns, size int, interval time.Duration) *workload {
	ctx, stop := context.WithCancel(s.Context())
	w := &workload{stop: stop}
	for i := range conns {
		s.wg.Go(func() {
			c := s.e.Client(user, fmt.Sprint(i))
			defer c.Close()
			for ctx.Err() == nil {
				n, throttle := transfer(c, s.kind, "logs."+user, size)
				w.bytes.Add(int64(n))
				m := c.Mute(throttle)
				time.Sleep(max(interval, time.Duration(throttle.Millis())*time.Millisecond))
				if m != nil {
					w.throttles.Add(1)
					m.Done()
				}
			}
		})
	}
	return w
}

func (s *simulation) saturate(user string, conns int) *workload {
	return s.start(user, conns, 16<<10, 500*time.Microsecond)
}

// transfer produces or fetches one batch as the handlers do.
func transfer(c *Client, k model.Kind, topic string, size int) (int, bucket.Throttle) {
	now := time.Now()
	if k == model.Produce {
		return size, bucket.Larger(c.ChargeTopic(topic, size, now), c.Charge(k, size, now))
	}
	g := c.Take(k, size, now)
	if g.Throttle.Muted() {
		return 0, g.Throttle
	}
	if !c.FetchTopic(topic, size, now, func(int) int { return size }) {
		size = 0
	}
	return size, bucket.Larger(g.Settle(size, now), c.TopicThrottle(topic, now))
}

// rates returns the rate of each workload over the next d, and their sum.
func (s *simulation) rates(d time.Duration, all ...*workload) (each []float64, sum float64) {
	for _, w := range all {
		w.bytes.Store(0)
	}
	time.Sleep(d)
	for _, w := range all {
		rate := float64(w.bytes.Load()) / d.Seconds()
		each, sum = append(each, rate), sum+rate
	}
	return each, sum
}

func (s *simulation) within(percent float64, what string, got, want float64) {
	s.Helper()
	report, off := s.Logf, 100*(got/want-1)
	if !(math.Abs(off) <= percent) {
		report = s.Errorf
	}
	report("%s = %.6g (%+.2f%%), want %.6g within %g%%", what, got, off, want, percent)
}

func TestSharedLimitsHoldLongRunRate(t *testing.T) {
	soak.NeverRaced(t)
	for name, text := range map[string]string{
		"pool":   `pools: [{name: p, users: ["*"], RATE: 2MB}]`,
		"topic":  `topics: [{name: "logs.*", RATE: 2MB}]`,
		"broker": `broker: {RATE: 2MB}`,
		"all":    "broker: {RATE: 3MB}\npools: [{name: p, users: ['*'], RATE: 2MB}]\ntopics: [{name: '*', RATE: 2.1MB}]\nquotas: [{user: b, RATE: 1MB}]",
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, text, func(s *simulation) {
				all := []*workload{s.saturate("a", 1), s.saturate("b", 20), s.start("bursty", 1, 400_000, time.Second)}
				time.Sleep(5 * time.Second)
				_, sum := s.rates(5*time.Minute, all...) // long against the burst
				s.within(1, "total", sum, 2e6)
			})
		})
	}
}

func TestSharesFollowWeightsAsTenantsStartAndStop(t *testing.T) {
	simulate(t, "broker: {RATE: 20MB}\npools: [{name: gold, users: [a], weight: 3}]", func(s *simulation) {
		many := s.saturate("b", 50)
		time.Sleep(3 * time.Second)
		few := s.saturate("a", 2)
		if _, sum := s.rates(2*time.Second, few, many); sum < 0.95*20e6 {
			s.Errorf("total while a tenant starts = %g, want at least 95%%", sum)
		}
		for _, d := range []time.Duration{time.Second, 5 * time.Second} {
			each, _ := s.rates(d, few, many)
			s.within(3, "weight 3 with 2 connections", each[0], 15e6)
			s.within(3, "weight 1 with 50 connections", each[1], 5e6)
		}
		s.within(3, "reported share", s.e.ResolveShared("a", "").Shared[0].Limit, 15e6)
		few.stop()
		_, sum := s.rates(2*time.Second, few, many)
		s.within(5, "total while a tenant stops", sum, 20e6)
		_, sum = s.rates(time.Second, many)
		s.within(3, "remaining tenant", sum, 20e6)
	})
}

func TestLightTenantsAreNeverThrottled(t *testing.T) {
	simulate(t, "broker: {RATE: 4MB}", func(s *simulation) {
		s.start("heavy", 50, 1<<20, time.Millisecond) // many seconds of debt
		time.Sleep(2 * time.Second)
		steady, bursty := s.start("steady", 1, 10_000, 10*time.Millisecond), s.start("bursty", 1, 1e6, time.Second)
		time.Sleep(30 * time.Second)
		if a, b := steady.throttles.Load(), bursty.throttles.Load(); a+b > 0 {
			s.Errorf("throttled %d and %d times, want never", a, b)
		}
	})
}

func TestRandomDemandGetsMaxMinRates(t *testing.T) {
	for seed := range uint64(5) {
		r := rand.New(rand.NewPCG(seed, 1))
		text, claims := "broker: {RATE: 1MB}\npools:", make([]fairshare.Claim, 2+r.IntN(6))
		for i := range claims {
			claims[i] = fairshare.Claim{Weight: float64(1 + r.IntN(4)), Demand: float64(int(25_000) << r.IntN(7))}
			text += fmt.Sprintf("\n- {name: p%d, users: [%[1]d], weight: %g}", i, claims[i].Weight)
		}
		simulate(t, text, func(s *simulation) {
			var all []*workload
			for i, c := range claims {
				all = append(all, s.start(fmt.Sprint(i), 2, int(c.Demand/100), 20*time.Millisecond))
			}
			time.Sleep(15 * time.Second)
			each, _ := s.rates(20*time.Second, all...)
			for i, want := range fairshare.Allocate(1e6, claims) {
				s.within(3, fmt.Sprintf("seed %d, %+v", seed, claims[i]), each[i], want.Granted)
			}
		})
	}
}

func TestObserveCountsExcessAndLeavesNoDebt(t *testing.T) {
	for _, text := range []string{
		"pools: [{name: p, users: [a], RATE: 1MB, mode: observe}]", "topics: [{name: logs.a, RATE: 1MB, mode: observe}]", "broker: {RATE: 1MB, mode: observe}",
	} {
		simulate(t, text, func(s *simulation) {
			w := s.start("a", 1, 30_000, 10*time.Millisecond)
			time.Sleep(15 * time.Second)
			synctest.Wait() // a request at this instant could see half of the change of policy
			c := s.e.Usage(time.Now(), report.UsageFilter{}).Clients[0]
			s.within(3, "excess under "+text, c.Produce.ExcessRate+c.Fetch.ExcessRate, 2e6)
			s.setPolicy(strings.Replace(text, "observe", "enforce", 1))
			time.Sleep(300 * time.Millisecond) // within the burst
			if n := w.throttles.Load(); n > 0 {
				s.Errorf("%s: throttled %d times, want never", text, n)
			}
			time.Sleep(time.Second)
			_, rate := s.rates(10*time.Second, w)
			s.within(1, "enforced rate", rate, 1e6)
		})
	}
}

func TestUnusedTenantsAreEvicted(t *testing.T) {
	simulate(t, "broker: {RATE: 1MB}", func(s *simulation) {
		w := s.saturate("a", 1)
		time.Sleep(2 * time.Second)
		w.stop()
		time.Sleep(70 * time.Second)
		if got := s.e.PolicyStatus(time.Now()).Tenants; len(got) > 0 {
			s.Errorf("tenants = %+v, want none", got)
		}
	})
}

func TestFirstUseOfAShareCountsAtTheNextRebalance(t *testing.T) {
	simulate(t, "broker: {RATE: 1MB}", func(s *simulation) {
		time.Sleep(1210 * time.Millisecond) // far from the scan of every second
		for i, user := range []string{"a", "b"} {
			c := s.e.Client(user, "")
			defer c.Close()
			transfer(c, s.kind, "t", 1000)
			time.Sleep(rebalanceInterval)
			s.e.shared.mu.Lock()
			got := s.e.shared.totals[s.kind].weight
			s.e.shared.mu.Unlock()
			if want := float64(i + 1); got != want {
				s.Errorf("after a transfer of %s: got an active weight of %v, want %v", user, got, want)
			}
		}
	})
}
