package quota

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// chargedEnforcer limits alice to 1000 B/s and charges her the given bytes.
func chargedEnforcer(charged int) (*Enforcer, time.Time) {
	e := newEnforcer()
	e.SetCredentials(map[string]model.Limits{"alice": {kafka.ProducerByteRate: 1000, kafka.ConsumerByteRate: 1000}}, nil)
	now := e.clock.Start.Add(time.Minute)
	e.Client("alice", "").Charge(model.Produce, charged, now)
	return e, now
}

func TestJoin(t *testing.T) {
	t.Run("no wait without debt", func(t *testing.T) {
		e, now := chargedEnforcer(1000)
		for range 10 * bucket.MaxJoin {
			if m := e.Client("alice", "").Join(model.Produce, 0, now); m != nil {
				t.Fatalf("muted for %v", m.Remaining(now))
			}
		}
	})
	t.Run("connections beyond maxJoin wait for the debt", func(t *testing.T) {
		e, now := chargedEnforcer(5000)
		for range bucket.MaxJoin {
			if m := e.Client("alice", "").Join(model.Produce, 0, now); m != nil {
				t.Fatalf("muted for %v", m.Remaining(now))
			}
		}
		m := e.Client("alice", "").Join(model.Produce, 0, now.Add(time.Second))
		if m == nil || m.Remaining(now.Add(time.Second)) != 3*time.Second {
			t.Fatalf("got %v, want a mute of 3s", m)
		}
		e.Client("alice", "").Charge(model.Produce, 9000, now.Add(2*time.Second)) // from another connection
		if left := m.Remaining(now.Add(4 * time.Second)); left > 0 {
			t.Errorf("a later charge extended the hold by %v", left)
		}
		m.Done()
		later := now.Add(time.Minute)
		e.Client("alice", "").Join(model.Produce, 0, later) // the debt is paid
		e.Client("alice", "").Charge(model.Produce, 5000, later)
		if m := e.Client("alice", "").Join(model.Produce, 0, later); m != nil {
			t.Errorf("muted for %v by an older debt", m.Remaining(later))
		}
	})
	t.Run("kinds and users are independent", func(t *testing.T) {
		e, now := chargedEnforcer(5000)
		for range 2 * bucket.MaxJoin {
			if e.Client("alice", "").Join(model.Fetch, 0, now) != nil || e.Client("bob", "").Join(model.Produce, 0, now) != nil {
				t.Fatal("muted by the debt of another bucket")
			}
		}
	})
}

func TestReconnectingDoesNotEvadeQuota(t *testing.T) {
	const size = 900
	e, begin := chargedEnforcer(0)
	now, charged := begin, 0
	for now.Sub(begin) < 10*time.Minute {
		c := e.Client("alice", "")
		if m := c.Join(model.Produce, 0, now); m != nil {
			now = now.Add(m.Remaining(now))
			m.Done()
		}
		c.Charge(model.Produce, size, now)
		charged += size
		now = now.Add(time.Millisecond)
	}
	took := now.Sub(begin).Seconds()
	if most := 1000*(1+took) + (bucket.MaxJoin+1)*size; float64(charged) > most || float64(charged) < 990*took {
		t.Errorf("%d bytes in %.0f s at 1000 a second", charged, took)
	}
}

// awaitMute waits as the server does. It reports false if ctx ends first.
func awaitMute(ctx context.Context, m *Mute) bool {
	defer m.Done()
	for left := m.Remaining(time.Now()); left > 0; left = m.Remaining(time.Now()) {
		select {
		case <-time.After(left):
		case <-m.Changed():
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// Four connections are held for a debt of 4 s. Each has a request worth 2 s.
func TestHeldConnectionsAreReleasedOneByOne(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change []model.Op // applied after 2 s
		leaves bool       // the second connection closes after 2 s
		unsent bool       // released connections never complete their requests
		want   []float64  // release times in seconds; 0 is never
	}{
		{name: "at the rate", want: []float64{4, 6, 8, 10}},
		{name: "a closed connection leaves no gap", leaves: true, want: []float64{4, 0, 6, 8}},
		{name: "an unsent request costs one burst", unsent: true, want: []float64{4, 5, 6, 7}},
		{name: "a raised quota", change: []model.Op{set(kafka.ProducerByteRate, 2000)}, want: []float64{3, 4, 5, 6}},
		{name: "a lowered quota", change: []model.Op{set(kafka.ProducerByteRate, 10)}, want: []float64{4, 6, 8, 10}},
		{name: "a removed quota", change: []model.Op{remove(kafka.ProducerByteRate)}, want: []float64{2, 2, 2, 2}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, start := newEnforcer(), time.Now()
				alter(e, user("alice"), set(kafka.ProducerByteRate, 1000))
				produceAs(e, "alice", 5000)
				for range bucket.MaxJoin {
					e.Client("alice", "").Join(model.Produce, 1, start)
				}
				closing, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				got := make([]float64, len(tt.want))
				var wg sync.WaitGroup
				for i := range got {
					ctx, m := t.Context(), e.Client("alice", "").Join(model.Produce, 2000, start)
					if tt.leaves && i == 1 {
						ctx = closing
					}
					wg.Go(func() {
						if !awaitMute(ctx, m) {
							return
						}
						got[i] = time.Since(start).Seconds()
						if !tt.unsent {
							produceAs(e, "alice", 2000)
						}
					})
				}
				time.Sleep(2 * time.Second)
				alter(e, user("alice"), tt.change...)
				wg.Wait()
				if !slices.Equal(got, tt.want) {
					t.Errorf("released after %v s, want %v", got, tt.want)
				}
			})
		})
	}
}

func TestLateWakeupsDoNotSlowHeldConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const late = 20 * time.Millisecond
		e, start := newEnforcer(), time.Now()
		alter(e, user("alice"), set(kafka.ProducerByteRate, 1000))
		produceAs(e, "alice", 2000)
		var mutes []*Mute
		for range bucket.MaxJoin + 101 {
			mutes = append(mutes, e.Client("alice", "").Join(model.Produce, 100, start))
		}
		for _, m := range mutes[bucket.MaxJoin:] {
			for wait := m.Remaining(time.Now()); wait > 0; wait = m.Remaining(time.Now()) {
				time.Sleep(wait + late)
			}
			m.Done()
			produceAs(e, "alice", 100)
		}
		// One second of debt, then 100 requests of 100 ms each.
		if got, want := time.Since(start).Round(time.Millisecond), 11*time.Second+late; got != want {
			t.Errorf("the last connection was released after %v, want %v", got, want)
		}
	})
}
