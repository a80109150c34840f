package quota

import (
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant/stored"
	"kaasd/test/soak"
)

var produceLimits = map[string]string{
	"pool p":                    "pools: [{name: p, users: ['*'], produce: 200kB}]",
	"topic rule logs.*":         "topics: [{name: logs.*, produce: 200kB}]",
	"share of the broker total": "broker: {produce: 200kB}\npools: [{name: p, users: ['*']}]",
}

func plainEnforcer() *Enforcer { return newEnforcer() }

func TestLightProducerDoesNotWaitForSharedDebt(t *testing.T) {
	for name := range produceLimits {
		simulateKind(t, model.Produce, plainEnforcer, produceLimits[name], func(s *simulation) {
			heavy := s.start("heavy", 8, 200_000, time.Millisecond)
			time.Sleep(20 * time.Second)
			light := s.start("light", 1, 10_000, time.Second) // half of an equal part
			_, sum := s.rates(20*time.Minute, heavy, light)
			s.within(1, name, sum, 200e3)
			if n := light.throttles.Load(); n > 0 {
				s.Errorf("%s: the light producer was throttled %d times, want never", name, n)
			}
		})
	}
}

func TestManyLightProducersShareTheRate(t *testing.T) {
	soak.RacedInSoak(t)
	simulateKind(t, model.Produce, plainEnforcer, produceLimits["pool p"], func(s *simulation) {
		w := s.start("a", 200, 10_000, 4*time.Second)
		time.Sleep(time.Minute)
		_, sum := s.rates(20*time.Minute, w)
		s.within(1, "rate", sum, 200e3)
	})
}

// startReconnecting is start for producers that open a connection for each request.
func (s *simulation) startReconnecting(user string, producers, size int) *workload {
	w := &workload{}
	for range producers {
		s.wg.Go(func() {
			for s.Context().Err() == nil {
				c, now := s.e.Client(user, ""), time.Now()
				m := LongerMute(c.Join(model.Produce, size, now), c.JoinTopic("logs."+user, size, now), now)
				if m == nil || awaitMute(s.Context(), m) {
					transfer(c, model.Produce, "logs."+user, size)
					w.bytes.Add(int64(size))
				}
				c.Close()
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	return w
}

// Another user keeps the looser limit in debt.
func TestReconnectingMeetsTheTightestLimit(t *testing.T) {
	for name, text := range map[string]string{
		"two topic rules": "topics: [{name: '*', produce: 1MB}, {name: logs.a, produce: 200kB}]",
		"quota and pool":  "quotas: [{user: a, produce: 400kB}]\npools: [{name: p, users: [a], produce: 200kB}]",
		"pool and share":  "broker: {produce: 400kB}\npools: [{name: p, users: [a], produce: 300kB}]",
	} {
		simulateKind(t, model.Produce, plainEnforcer, text, func(s *simulation) {
			s.start("b", 8, 1e6, time.Second)
			w := s.startReconnecting("a", 8, 300_000)
			time.Sleep(5 * time.Minute)
			_, rate := s.rates(30*time.Minute, w)
			s.within(2, name, rate, 200e3)
		})
	}
}

func TestRateHoldsForNewAndOldConnectionsTogether(t *testing.T) {
	soak.RacedInSoak(t)
	for name := range produceLimits {
		for _, size := range []int{2000, 100_000} { // within and beyond the credit of an equal part
			simulateKind(t, model.Produce, plainEnforcer, produceLimits[name], func(s *simulation) {
				old, reconnecting := s.start("a", 4, 100_000, time.Millisecond), s.startReconnecting("b", 20, size)
				time.Sleep(2 * time.Minute)
				_, sum := s.rates(30*time.Minute, old, reconnecting)
				s.within(1, name, sum, 200e3)
			})
		}
	}
}

func TestCauseNamesSharedLimit(t *testing.T) {
	for want, text := range produceLimits {
		e := newEnforcer()
		setPolicy(t, e, text)
		c := e.Client("a", "")
		_, throttle := transfer(c, model.Produce, "logs.a", 1e6)
		if got := c.Cause(throttle); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCauseDoesNotCallAStoredTenantAPool(t *testing.T) {
	shop, err := stored.Parse("shop", map[string]string{"users": "a", "produce": "1000"})
	if err != nil {
		t.Fatal(err)
	}
	e := newEnforcer()
	e.SetPolicy(new(policy.Policy).WithStored(stored.NewSet(nil).With("shop", shop)))
	c := e.Client("a", "")
	_, throttle := transfer(c, model.Produce, "t", 1e6)
	if got, want := c.Cause(throttle), "tenant shop"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBurstChangesOnReload(t *testing.T) {
	for _, limit := range []string{"pools: [{name: p, users: [a], RATE: 1000", "topics: [{name: t, RATE: 1000"} {
		simulate(t, limit+"}]", func(s *simulation) {
			s.setPolicy(limit + ", burst: 60s}]")
			time.Sleep(2 * time.Minute)
			_, throttle := transfer(s.e.Client("a", ""), s.kind, "t", 62_000)
			s.within(1, "throttle in ms", float64(throttle.Millis()), 2000)
		})
	}
}

func TestPoolRequestHoldsAgainstManyConnections(t *testing.T) {
	for _, work := range []func(*Client, time.Duration, time.Time) bucket.Throttle{(*Client).Work, (*Client).UnacknowledgedWork} {
		for _, e := range []func() *Enforcer{plainEnforcer, func() *Enforcer { return newKafka() }} {
			simulateKind(t, model.Produce, e, "pools: [{name: p, users: [a], request: 50%}]", func(s *simulation) {
				var w workload
				for range 50 {
					s.wg.Go(func() {
						for c := s.e.Client("a", ""); s.Context().Err() == nil; {
							w.bytes.Add(100)
							throttle := work(c, 100*time.Millisecond, time.Now())
							time.Sleep(max(bucket.ToDuration(throttle.Wait()), time.Millisecond))
						}
					})
				}
				time.Sleep(time.Minute)
				_, millis := s.rates(20*time.Minute, &w)
				s.within(1, "ms per second", millis, 500)
			})
		}
	}
}

func TestPoolRequestCapsHeartbeatsAndObserves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, now := newEnforcer(), time.Now()
		setPolicy(t, e, "pools: [{name: p, users: [a], request: 10}, {name: q, users: [b], request: 10, mode: observe}]")
		c := e.Client("a", "")
		if got := c.KeepAliveWork(time.Minute, 0, now).Millis(); got != 1000 {
			t.Errorf("throttle = %d ms, want one window", got)
		}
		if got := c.Work(time.Second, now).Millis(); got != 21_000 {
			t.Errorf("throttle of another API = %d ms, want the capped 11 s and its own 10 s", got)
		}
		if e.Client("b", "").Work(time.Second, now).Muted() {
			t.Error("an observed pool is throttled")
		}
		if got := e.PolicyStatus(now).Pools[1].Request; got.Seconds != 1 || got.ExcessSeconds != 0.9 {
			t.Errorf("got %+v, want 1 s with an excess of 0.9 s", got)
		}
	})
}
