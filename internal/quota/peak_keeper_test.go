package quota

import (
	"context"
	"errors"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

type memoryPeakStore struct {
	mu    sync.Mutex
	data  []byte
	err   error
	saves int
}

func (s *memoryPeakStore) Load(context.Context) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.data, s.err
}

func (s *memoryPeakStore) Save(_ context.Context, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.data = data
		s.saves++
	}
	return s.err
}

func (s *memoryPeakStore) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// users returns those that a broker would restore now.
func (s *memoryPeakStore) users(t *testing.T) (names string) {
	e := newEnforcer()
	e.RestorePeaks(t.Context(), s, "cluster")
	for _, name := range report.Each(summaryOf(e).Users, func(p peaks.Peak) string { return p.Name }) {
		names += name
	}
	return names
}

func TestPeaksAreSavedWhenTheyChangeAndNeverOverUnreadOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, unavailable := &memoryPeakStore{data: []byte("damaged")}, errors.New("unavailable")
		run := func(restored func(), traffic func(*Enforcer)) {
			e := newEnforcer()
			keeper := e.RestorePeaks(t.Context(), store, "cluster")
			restored()
			ctx, stop := context.WithCancel(t.Context())
			go keeper.Run(ctx)
			traffic(e)
			stop()
			synctest.Wait()
		}
		expect := func(when, want string) {
			t.Helper()
			if got := store.users(t); got != want {
				t.Errorf("%s: got the users %q, want %q", when, got, want)
			}
		}
		run(func() {}, func(e *Enforcer) {
			produceOnce(e, "a", "app", 100)
			time.Sleep(time.Hour + time.Second)
			if expect("while it runs", "a"); store.saves != 1 {
				t.Errorf("got %d saves in an idle hour, want 1", store.saves)
			}
			store.fail(unavailable)
			produceOnce(e, "b", "app", 100)
			time.Sleep(saveInterval)
			store.fail(nil)
		})
		expect("after a failed save", "ab")

		store.fail(unavailable)
		run(func() { store.fail(nil) }, func(e *Enforcer) { produceOnce(e, "c", "app", 100) })
		expect("after a failed load", "abc")
	})
}

func TestPeaksCountOverlappingMutesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newKafka()
		setPolicy(t, e, "quotas: [{user: u, produce: 10}, {user: u, fetch: 10, burst: 1s, mode: observe}]")
		go e.Run(t.Context())
		for _, id := range []string{"a", "b"} {
			c := e.Client("u", id)
			defer c.Close()
			time.AfterFunc(30*time.Second, c.Mute(c.Charge(model.Produce, 1000, time.Now())).Done)
			c.Charge(model.Fetch, 505, time.Now())
		}
		for range 200 { // a reader must not change the sums
			time.Sleep(300 * time.Millisecond)
			summaryOf(e)
		}
		p := summaryOf(e).Users[0]
		if math.Abs(p.ProduceLimited.ThrottledSeconds-30) > 0.01 || p.FetchLimited.ExcessBytes != 1000 {
			t.Errorf("got %+v, want 30 s of throttled produce, and 1000 bytes of excess fetch", p)
		}
	})
}
