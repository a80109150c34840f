package quota

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

// A batch takes so long that the rate of a broker's or tenant's part changes with each one.
const largeBatch = 900_000

// startEight starts consumers that return up to 400 ms late. Half of them wait for the announced
// time, and the others only while they are muted.
func (s *simulation) startEight(user string, seed uint64) (all []*workload) {
	for i := range uint64(8) {
		w, random := &workload{}, rand.New(rand.NewPCG(seed, i))
		all = append(all, w)
		s.wg.Go(func() {
			c := s.e.Client(user, fmt.Sprint(i))
			defer c.Close()
			for s.Context().Err() == nil {
				time.Sleep(time.Duration(random.Int64N(int64(400 * time.Millisecond))))
				n, throttle := transfer(c, model.Fetch, "logs.a", largeBatch)
				w.bytes.Add(int64(n))
				announced := time.After(time.Duration(throttle.Millis()) * time.Millisecond)
				if m := c.Mute(throttle); m != nil {
					followMute(m)
				}
				if i%2 == 0 {
					<-announced
				}
			}
		})
	}
	return all
}

func followMute(m *Mute) {
	defer m.Done()
	for left := m.Remaining(time.Now()); left > 0; left = m.Remaining(time.Now()) {
		select {
		case <-time.After(left):
		case <-m.Changed():
		}
	}
}

// expectProgress checks that consumers share 1 MB/s, and that each gets a batch within three rounds.
func (s *simulation) expectProgress(all []*workload) {
	const span = 600 // seconds
	time.Sleep(time.Minute)
	waits, longest, total := make([]int, len(all)), 0, 0.0
	for _, w := range all {
		w.bytes.Store(0)
	}
	for range span {
		time.Sleep(time.Second)
		for i, w := range all {
			waits[i]++
			longest = max(longest, waits[i])
			if n := w.bytes.Swap(0); n > 0 {
				total += float64(n)
				waits[i] = 0
			}
		}
	}
	s.within(1, "total", total/span, 1e6)
	if bound := 3 * len(all) * largeBatch / 1e6; longest > bound {
		s.Errorf("a consumer waited %d s, want at most %d s", longest, bound)
	}
	s.Logf("the longest wait was %d s", longest)
}

func TestProgressUnderAClusterBudget(t *testing.T) {
	soak.RacedInSoak(t)
	for _, brokers := range []int{2, 3} {
		t.Run(fmt.Sprint(brokers), func(t *testing.T) {
			eachBudget(t, brokers, func(c *simulatedCluster) {
				if c.kind != model.Fetch {
					return
				}
				var all []*workload
				for _, b := range c.brokers {
					all = append(all, b.startEight("a", uint64(b.id))...)
				}
				c.expectProgress(all)
			})
		})
	}
}

func TestProgressOfTenantsUnderTheTotal(t *testing.T) {
	simulateKind(t, model.Fetch, plainEnforcer, `broker: {RATE: 1MB}`, func(s *simulation) {
		s.expectProgress(append(s.startEight("a", 0), s.startEight("b", 1)...))
	})
}
