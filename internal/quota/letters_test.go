package quota

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"kaasd/internal/quota/model"
)

// startLetters writes size bytes to each of several targets per interval, as package deadletter does.
func (s *simulation) startLetters(user string, targets, size int, interval time.Duration) *workload {
	w := &workload{}
	for i := range targets {
		s.wg.Go(func() {
			c, topic := s.e.StatusClient(user, "0"), fmt.Sprint("logs.dlq", i)
			defer c.Close()
			m := c.JoinLetters(topic, size, time.Now())
			for s.Context().Err() == nil && (m == nil || awaitMute(s.Context(), m)) {
				w.bytes.Add(int64(size))
				m = c.Mute(c.ChargeLetters(topic, size, time.Now()))
				if m != nil {
					w.throttles.Add(1)
				}
				time.Sleep(interval)
			}
		})
	}
	return w
}

// underEachProduceLimit runs test under each kind of limit on user a, at 200 kB/s, in both models.
func underEachProduceLimit(t *testing.T, test func(*simulation)) {
	limits := maps.Clone(produceLimits)
	limits["quota"] = "quotas: [{user: a, produce: 200kB}]"
	limits["nested"] = "quotas: [{user: a, produce: 210kB}]\npools: [{name: p, users: [a], produce: 200kB}]"
	for name, text := range limits {
		t.Run(name+"/user", func(t *testing.T) { simulateKind(t, model.Produce, plainEnforcer, text, test) })
		t.Run(name+"/kafka", func(t *testing.T) { simulateKind(t, model.Produce, newKafka, text, test) })
	}
}

func TestLettersGetAQuarterBesideBusyProducers(t *testing.T) {
	for _, tc := range []struct{ producers, targets int }{{6, 1}, {6, 5}, {40, 5}} {
		underEachProduceLimit(t, func(s *simulation) {
			busy := s.start("a", tc.producers, 200_000, time.Millisecond)
			time.Sleep(20 * time.Second)
			letters := s.startLetters("a", tc.targets, 16_000, time.Millisecond)
			time.Sleep(2 * time.Minute)
			each, sum := s.rates(8*time.Minute, letters, busy)
			s.within(2, fmt.Sprintf("%+v: letters", tc), each[0], 50e3)
			s.within(2, fmt.Sprintf("%+v: total", tc), sum, 200e3)
		})
	}
}

func TestLettersAloneGetTheWholeRate(t *testing.T) {
	underEachProduceLimit(t, func(s *simulation) {
		letters := s.startLetters("a", 5, 16_000, time.Millisecond)
		time.Sleep(time.Minute)
		_, rate := s.rates(time.Minute, letters)
		s.within(1, "rate", rate, 200e3)
	})
}

func TestLightProducerDoesNotWaitForLetters(t *testing.T) {
	for name, text := range produceLimits {
		simulateKind(t, model.Produce, plainEnforcer, text, func(s *simulation) {
			letters := s.startLetters("a", 20, 16_000, time.Millisecond)
			time.Sleep(20 * time.Second)
			light := s.start("a", 1, 20_000, time.Second)
			_, sum := s.rates(5*time.Minute, letters, light)
			s.within(1, name, sum, 200e3)
			if n := light.throttles.Load(); n > 0 {
				s.Errorf("%s: the light producer was throttled %d times, want never", name, n)
			}
		})
	}
}

func TestNewWritersOfLettersPassADebtOneByOne(t *testing.T) {
	underEachProduceLimit(t, func(s *simulation) {
		s.start("a", 20, 1e6, time.Millisecond)
		time.Sleep(time.Second)
		for i := range 3 {
			var got time.Duration
			if m := s.e.StatusClient("a", "0").JoinLetters("logs.dlq", 50_000, time.Now()); m != nil {
				got = m.Remaining(time.Now())
				m.Done()
			}
			if want := time.Duration(i) * time.Second; (got - want).Abs() > want/20 {
				s.Errorf("writer %d waits %v, want %v", i, got, want)
			}
		}
	})
}

func TestLettersKeepToAClusterBudget(t *testing.T) {
	eachBudget(t, 3, func(c *simulatedCluster) {
		if c.kind != model.Produce {
			return
		}
		beside := c.brokers[0].startLetters("a", 5, 16_000, time.Millisecond)
		apart := c.brokers[2].startLetters("a", 1, 16_000, time.Millisecond)
		first := c.brokers[0].start("a", 12, 500_000, time.Millisecond)
		second := c.brokers[1].start("a", 6, 500_000, time.Millisecond)
		time.Sleep(time.Minute)
		each, sum := c.rates(5*time.Minute, beside, apart, first, second)
		c.within(5, "letters beside producers", each[0], 1e6/3/4)
		c.within(5, "letters on a broker of their own", each[1], 1e6/3)
		c.within(2, "total", sum, 1e6)
	})
}
