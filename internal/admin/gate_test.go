package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/zap"
)

// slowClient takes pause for each write, unless the server's deadline ends it first.
type slowClient struct {
	*httptest.ResponseRecorder
	pause     time.Duration
	cut       chan struct{}
	cutOnce   sync.Once
	receiving atomic.Bool
	done      atomic.Bool
}

func (c *slowClient) Write(p []byte) (int, error) {
	c.receiving.Store(true)
	select {
	case <-time.After(c.pause):
		return c.ResponseRecorder.Write(p)
	case <-c.cut:
		return 0, os.ErrDeadlineExceeded
	}
}

func (c *slowClient) SetWriteDeadline(at time.Time) error {
	if !at.After(time.Now()) {
		c.cutOnce.Do(func() { close(c.cut) })
	}
	return nil
}

// gateFixture has 20,000 users and as many series. Either takes more than a gate's budget of 1 MiB.
type gateFixture struct {
	*Server
	buildTime          time.Duration
	building, overlaps atomic.Int32
	series, gathered   atomic.Int32
	clients            sync.WaitGroup
}

const stalled = time.Hour

func withGate(t *testing.T, test func(*testing.T, *gateFixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &gateFixture{}
		d := fakeDeps()
		d.Users = func() []User {
			if f.building.Add(1) > 1 {
				f.overlaps.Add(1)
			}
			defer f.building.Add(-1)
			time.Sleep(f.buildTime)
			users := make([]User, 20_000)
			for i := range users {
				users[i].Name = fmt.Sprintf("user-%05d", i)
			}
			return users
		}
		family := &dto.MetricFamily{Name: new("x"), Type: dto.MetricType_GAUGE.Enum()}
		for range 20_000 {
			family.Metric = append(family.Metric, &dto.Metric{Gauge: &dto.Gauge{Value: new(1.0)}})
		}
		f.series.Store(int32(len(family.Metric)))
		d.Metrics = prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
			f.gathered.Add(1)
			return []*dto.MetricFamily{{Name: family.Name, Type: family.Type, Metric: family.Metric[:f.series.Load()]}}, nil
		})
		f.Server = New(Options{MemoryLimit: 32 << 20}, d, zap.NewNop())
		defer f.clients.Wait()
		test(t, f)
	})
}

// get starts a request, and returns when it has finished or waits.
func (f *gateFixture) get(ctx context.Context, target string, pause time.Duration) *slowClient {
	c := &slowClient{ResponseRecorder: httptest.NewRecorder(), pause: pause, cut: make(chan struct{})}
	f.clients.Go(func() {
		defer func() {
			if p := recover(); p != nil && p != http.ErrAbortHandler {
				panic(p)
			}
			c.done.Store(true)
		}()
		f.ServeHTTP(c, httptest.NewRequestWithContext(ctx, http.MethodGet, target, nil))
	})
	synctest.Wait()
	return c
}

func TestLargeResponsesWaitForEachOther(t *testing.T) {
	for target, unrelated := range map[string]string{"/v1/users": "/metrics", "/metrics": "/v1/users"} {
		withGate(t, func(t *testing.T, f *gateFixture) {
			first := f.get(t.Context(), target, time.Second)
			second := f.get(t.Context(), target, 0)
			if !first.receiving.Load() || second.receiving.Load() {
				t.Errorf("%s: want only the first of two responses in memory", target)
			}
			for _, other := range []string{unrelated, "/livez", "/readyz", "/v1/status", "/ui/", "/v1/quotas", "/v1/users?limit=1", "/v1/users?limit=2000"} {
				if !f.get(t.Context(), other, 0).done.Load() {
					t.Errorf("%s waits for %s", other, target)
				}
			}
			f.clients.Wait()
			if first.Body.Len() < 50_000 || first.Body.String() != second.Body.String() {
				t.Errorf("%s: got %d and %d bytes, want both responses whole", target, first.Body.Len(), second.Body.Len())
			}
		})
	}
}

func TestLargeScrapeIsNotBuiltBesideAnother(t *testing.T) {
	withGate(t, func(t *testing.T, f *gateFixture) {
		f.get(t.Context(), "/metrics", time.Second)
		second := f.get(t.Context(), "/metrics", 0)
		if got := f.gathered.Load(); got != 1 {
			t.Errorf("got %d scrapes in memory, want 1", got)
		}
		f.clients.Wait()
		if got := f.gathered.Load(); got != 2 || second.Body.Len() < 20_000 {
			t.Errorf("got %d scrapes and %d bytes, want 2 and all series", got, second.Body.Len())
		}

		f.series.Store(10)
		f.get(t.Context(), "/metrics", 0)
		f.get(t.Context(), "/metrics", time.Second)
		if !f.get(t.Context(), "/metrics", 0).done.Load() {
			t.Error("scrapes still wait for each other after they have become small")
		}
	})
}

func TestMediumResponsesShareABudget(t *testing.T) {
	withGate(t, func(t *testing.T, f *gateFixture) {
		for round := range 2 {
			receiving := 0
			for range 6 {
				if f.get(t.Context(), "/v1/users?limit=3000", time.Second).receiving.Load() { // 400 kB each
					receiving++
				}
			}
			if receiving != 3 {
				t.Errorf("round %d: got %d responses in memory, want two in the budget and one in the slot", round, receiving)
			}
			if !f.get(t.Context(), "/v1/users?limit=100", 0).done.Load() {
				t.Error("a small response waits")
			}
			f.clients.Wait()
		}
	})
}

func TestStalledClientLosesTheSlotOnlyToAnother(t *testing.T) {
	withGate(t, func(t *testing.T, f *gateFixture) {
		holder := f.get(t.Context(), "/v1/users", stalled)
		ctx, leave := context.WithCancel(t.Context())
		left := f.get(ctx, "/v1/users", 0)
		leave()
		time.Sleep(time.Minute)
		if holder.done.Load() || !left.done.Load() {
			t.Error("want the stalled client served, and the one that left gone")
		}
		next := f.get(t.Context(), "/v1/users", 0)
		time.Sleep(stallTimeout)
		if !holder.done.Load() || !next.done.Load() {
			t.Error("want the stalled client cut off, and the next one served")
		}
	})
}

func TestRouteBuildsOneResponseAtATime(t *testing.T) {
	withGate(t, func(t *testing.T, f *gateFixture) {
		f.buildTime = time.Second
		for range 3 {
			f.get(t.Context(), "/v1/users?limit=1", 0)
		}
		if !f.get(t.Context(), "/v1/quotas", 0).done.Load() {
			t.Error("another route waits")
		}
		f.clients.Wait()
		if n := f.overlaps.Load(); n > 0 {
			t.Errorf("got %d overlapping builds, want none", n)
		}
	})
}
