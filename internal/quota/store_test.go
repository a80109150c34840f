package quota

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// fakeStore is an in-memory Store that applies its commits to one Enforcer.
type fakeStore struct {
	enforcer     *Enforcer
	beforeCommit func()
	err          error // returned instead of committing

	outdated   error // from CheckExpiring
	isFollower atomic.Bool

	mu        sync.Mutex
	failure   func() error // precedes a commit, without the lock
	stored    map[kafka.Entity]Setting
	committed []Setting
}

func newFakeStore(e *Enforcer) *fakeStore {
	s := &fakeStore{enforcer: e, stored: map[kafka.Entity]Setting{}}
	e.SetStore(s)
	return s
}

func (s *fakeStore) lookUp(e kafka.Entity) Setting {
	setting := s.stored[e]
	setting.Entity = e
	return setting
}

func (s *fakeStore) get(e kafka.Entity) Setting {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lookUp(e)
}

func (s *fakeStore) fail(failure func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = failure
}

// apply commits settings as another broker would.
func (s *fakeStore) apply(settings ...Setting) {
	_ = s.Update(context.Background(), func(func(kafka.Entity) Setting) []Setting { return settings })
}

func (s *fakeStore) Update(_ context.Context, plan Plan) error {
	s.mu.Lock()
	failure := s.failure
	s.mu.Unlock()
	if failure != nil {
		return failure()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	settings := plan(s.lookUp)
	if s.beforeCommit != nil {
		s.beforeCommit()
	}
	if s.err != nil {
		return s.err
	}
	for _, setting := range settings {
		s.stored[setting.Entity] = setting
	}
	s.committed = append(s.committed, settings...)
	if s.enforcer.HasLocalOverrides() {
		s.enforcer.ApplyExpiring(time.Now(), settings)
	} else {
		s.enforcer.Apply(time.Now(), settings)
	}
	return nil
}

func (s *fakeStore) Try(_ context.Context, plan Plan) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	plan(s.lookUp)
	return s.err
}

func (s *fakeStore) CheckExpiring(context.Context) error { return s.outdated }

func (s *fakeStore) IsController() bool { return !s.isFollower.Load() }

type storeFunc func(Plan) error

func (f storeFunc) Try(_ context.Context, plan Plan) error { return f(plan) }

func (f storeFunc) Update(_ context.Context, plan Plan) error { return f(plan) }

func (storeFunc) CheckExpiring(context.Context) error { return nil }

func (storeFunc) IsController() bool { return true }

func TestApplySkipsUnsupportedEntities(t *testing.T) {
	e := newKafka()
	e.Apply(time.Now(), []Setting{
		{Entity: kafka.UserEntity("alice"), Limits: model.Limits{kafka.ProducerByteRate: 100}},
		{Entity: kafka.Entity{User: kafka.Named("alice"), IP: kafka.Named("1.2.3.4")}, Limits: model.Limits{kafka.ProducerByteRate: 1}},
	})
	if got, want := allDescribed(t, e, model.Filter{}), `user "alice": producer_byte_rate=100`; got != want {
		t.Errorf("described %q, want %q", got, want)
	}
	if got := limitOf(e.Client("alice", "c"), model.Produce); got != 100 {
		t.Errorf("limit = %g, want 100", got)
	}
}

func TestAlterTakesEffectOnlyThroughStore(t *testing.T) {
	e, producer := newKafka(), kafka.ProducerByteRate
	store, c := newFakeStore(e), e.Client("alice", "c")
	wantLimit := func(when string, want float64) {
		t.Helper()
		if got := limitOf(c, model.Produce); got != want {
			t.Errorf("limit %s = %g, want %g", when, got, want)
		}
	}
	setAlice := func(rate float64, validateOnly bool, wantCodes string) Result {
		t.Helper()
		results := e.Alter(t.Context(), time.Now(), []Alteration{
			{user("alice"), []model.Op{set(producer, rate)}}, {user("invalid"), []model.Op{set(producer, -1)}}, {user("unchanged"), []model.Op{remove(producer)}},
		}, validateOnly)
		if got := codes(results); got != wantCodes {
			t.Fatalf("codes = %s, want %s", got, wantCodes)
		}
		return results[0]
	}
	store.beforeCommit = func() { wantLimit("before the commit", 0) }
	setAlice(200, false, "0 42 0")
	wantLimit("after the commit", 200)

	store.beforeCommit, store.err = nil, kafka.Errorf(kafka.KafkaStorageError, "disk full")
	if got := setAlice(300, false, "56 42 0").Err.Message; got != "disk full" {
		t.Errorf("message = %q, want the store's", got)
	}
	setAlice(300, true, "56 42 0")
	store.err = errors.New("secret path")
	if got := setAlice(300, false, "-1 42 0").Err.Message; strings.Contains(got, "secret") {
		t.Errorf("message %q reveals the internal error", got)
	}
	wantLimit("after failed commits", 200)

	store.err = nil
	alter(e, user("alice"), remove(producer))
	setAlice(1, true, "0 42 0")
	wantLimit("after the removal", 0)
	alice := kafka.UserEntity("alice")
	want := []Setting{{Entity: alice, Limits: model.Limits{producer: 200}}, {Entity: alice, Limits: model.Limits{}}}
	if diff := cmp.Diff(want, store.committed, cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); diff != "" {
		t.Errorf("committed (-want +got):\n%s", diff)
	}

	e.SetStore(storeFunc(func(Plan) error { return kafka.Errorf(kafka.KafkaStorageError, "failed before planning") }))
	setAlice(1, false, "56 42 56")
}

// Another broker commits between two attempts. The second attempt must keep that
// broker's key and discard the rejection from the first.
func TestPlanIsRepeatable(t *testing.T) {
	e := newKafka()
	e.SetCredentials(map[string]model.Limits{"alice": {kafka.RequestPercentage: 5}}, nil)
	e.SetStore(storeFunc(func(plan Plan) error {
		if first := plan(func(kafka.Entity) Setting { return Setting{} }); len(first) != 0 {
			t.Errorf("first attempt = %v, want a rejection for removing a base quota", first)
		}
		e.Apply(time.Now(), plan(func(kafka.Entity) Setting {
			return Setting{Limits: model.Limits{kafka.ConsumerByteRate: 2, kafka.RequestPercentage: 9}}
		}))
		return nil
	}))
	r := alter(e, user("alice"), set(kafka.ProducerByteRate, 1), remove(kafka.RequestPercentage))
	const want = `user "alice": consumer_byte_rate=2 producer_byte_rate=1 request_percentage=5`
	if got := allDescribed(t, e, model.Filter{}); r.Err != nil || got != want {
		t.Errorf("got %q, %v, want %q", got, r.Err, want)
	}
}
