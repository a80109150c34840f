package quota

import (
	"maps"
	"slices"
	"testing"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

// Under 1,000 B/s and a debt of 4 s, eight connections wait with 600 bytes each.
func TestNewestConnectionsUseTheRateOfAbandonedRequests(t *testing.T) {
	e, start := chargedEnforcer(5000)
	var held []*Mute
	for len(held) < 8 {
		if m := e.Client("alice", "").Join(model.Produce, 600, start); m != nil {
			held = append(held, m)
		}
	}
	for _, m := range held[:7] {
		m.AllowOvertaking()
	}
	held[0].Done()
	for _, step := range []struct {
		name     string
		at       time.Duration
		released []int
	}{
		{"in debt", 3900 * time.Millisecond, nil},
		{"the oldest, and the newest that may overtake", 4 * time.Second, []int{1, 6}},
		{"before those are paid for", 4500 * time.Millisecond, []int{1, 6}},
		{"afterward", 4600 * time.Millisecond, []int{1, 2, 5, 6}},
	} {
		now := start.Add(step.at)
		held[0].PassTurn(now)
		var released []int
		for i := 1; i < len(held); i++ {
			if held[i].Remaining(now) <= 0 {
				released = append(released, i)
			}
		}
		if !slices.Equal(released, step.released) {
			t.Fatalf("%s: got the releases %v, want %v", step.name, released, step.released)
		}
	}
	for i, want := range map[int]bool{0: true, 1: true, 5: true, 6: false} {
		if got := held[i].Overtaken(); got != want {
			t.Errorf("connection %d: got overtaken %t, want %t", i, got, want)
		}
	}
}

func TestManyAbandonedRequestsAtOnceReleaseFew(t *testing.T) {
	e, now := chargedEnforcer(5000)
	var held []*Mute
	for len(held) < 200 {
		if m := e.Client("alice", "").Join(model.Produce, 1000, now); m != nil {
			m.AllowOvertaking()
			held = append(held, m)
		}
	}
	now = now.Add(25 * time.Second)
	for _, m := range held[:60] {
		m.Done()
	}
	for _, m := range held[:60] {
		m.PassTurn(now)
	}
	released := slices.DeleteFunc(held[60:], func(m *Mute) bool { return m.Remaining(now) > 0 })
	if len(released) != 4 { // at each end of the queue, one and a second of credit
		t.Errorf("%d seconds of the rate were released at once, want 4", len(released))
	}
}

// holdThree returns connections that wait for a debt of 4 s, with requests worth 100 s each.
func holdThree() (e *Enforcer, held []*Mute, start time.Time) {
	e, start = chargedEnforcer(5000)
	for len(held) < 3 {
		if m := e.Client("alice", "").Join(model.Produce, 100_000, start); m != nil {
			held = append(held, m)
		}
	}
	return e, held, start
}

func TestOvertakingWaitsForTheDebtOfAnotherLimit(t *testing.T) {
	e, held, start := holdThree()
	setPolicy(t, e, "quotas: [{user: other, produce: 1000}]")
	other := e.Client("other", "")
	newest := LongerMute(held[2], other.Mute(other.Charge(model.Produce, 51_000, start)), start)
	newest.AllowOvertaking()
	held[0].Done()
	for _, after := range []time.Duration{40 * time.Second, time.Minute} {
		held[0].PassTurn(start.Add(after))
		if got, want := newest.Remaining(start.Add(after)) <= 0, after == time.Minute; got != want {
			t.Errorf("%v into a debt of 50 s: got released %t, want %t", after, got, want)
		}
	}
}

func TestOverdueConnectionIsNotReleasedEarlyIntoADebt(t *testing.T) {
	for debt, want := range map[int]bool{2000: true, 200_000: false} {
		e, held, start := holdThree()
		held[1].AllowOvertaking()
		now := start.Add(25 * time.Second)
		held[0].Remaining(now)
		e.Client("alice", "").Charge(model.Produce, debt, now)
		held[0].PassTurn(now)
		held[1].Remaining(now)
		if got := held[2].Remaining(now) <= 0; got != want {
			t.Errorf("debt of %d bytes: got a second release %t, want %t", debt, got, want)
		}
	}
}

// startImpatient runs producers that connect for each request, and leave after a timeout. Nobody sees that
// until the request is released and has taken a time to arrive.
func (s *simulation) startImpatient(producers, size int, timeout, arrival time.Duration) *workload {
	w := &workload{}
	attempt := func(acknowledged chan<- struct{}) {
		c, start := s.e.Client("a", ""), time.Now()
		defer c.Close()
		m := LongerMute(c.Join(model.Produce, size, start), c.JoinTopic("logs.a", size, start), start)
		if m != nil {
			m.AllowOvertaking()
			awaitMute(s.Context(), m)
		}
		time.Sleep(arrival)
		if time.Since(start) < timeout {
			transfer(c, model.Produce, "logs.a", size)
			w.bytes.Add(int64(size))
			close(acknowledged)
		} else if m != nil {
			m.PassTurn(time.Now())
		}
	}
	for i := range producers {
		s.wg.Go(func() {
			for s.Context().Err() == nil {
				time.Sleep(time.Duration(100+7*i) * time.Millisecond)
				acknowledged := make(chan struct{})
				s.wg.Go(func() { attempt(acknowledged) })
				select {
				case <-acknowledged:
				case <-time.After(timeout):
				}
			}
		})
	}
	return w
}

// forEachProduceLimit simulates each way to limit the user a to 200 kB/s.
func forEachProduceLimit(t *testing.T, test func(s *simulation)) {
	soak.RacedInSoak(t)
	const quota = "quotas: [{user: a, produce: 200kB}]"
	limits := maps.Clone(produceLimits)
	limits["quota"] = quota
	limits["quota and looser pool"] = quota + "\npools: [{name: p, users: [a], produce: 400kB}]"
	limits["pool and looser quota"] = "quotas: [{user: a, produce: 400kB}]\npools: [{name: p, users: [a], produce: 200kB}]"
	for name, policy := range limits {
		t.Run(name, func(t *testing.T) { simulateKind(t, model.Produce, plainEnforcer, policy, test) })
	}
	t.Run("kafka model", func(t *testing.T) { simulateKind(t, model.Produce, bothModels[1], quota, test) })
}

func TestDistantImpatientFleetGetsItsRate(t *testing.T) {
	forEachProduceLimit(t, func(s *simulation) {
		fleet := s.startImpatient(60, 100_000, 10*time.Second, 450*time.Millisecond)
		patient := s.startImpatient(1, 100_000, 30*time.Second, 450*time.Millisecond)
		time.Sleep(time.Minute)
		rates, sum := s.rates(10*time.Minute, fleet, patient)
		s.within(1, "rate", sum, 200e3)
		if want := 100_000.0 / 30; rates[1] < want {
			s.Errorf("the patient producer got %.0f B/s, want at least %.0f", rates[1], want)
		}
	})
}

func TestAbandoningOnPurposeGainsNothing(t *testing.T) {
	forEachProduceLimit(t, func(s *simulation) {
		s.startImpatient(2, 1_000_000, 400*time.Millisecond, 500*time.Millisecond)
		eager := s.startImpatient(50, 100_000, time.Hour, time.Second)
		time.Sleep(time.Minute)
		_, sum := s.rates(10*time.Minute, eager)
		s.within(1, "rate", sum, 200e3)
	})
}
