package quota

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

const produceKey, fetchKey = kafka.ProducerByteRate, kafka.ConsumerByteRate

func lifetime(d time.Duration) model.Op { return set(kafka.QuotaLifetime, d.Seconds()) }

// expiryRun is a running Enforcer with a Store, in virtual time. User a has a base quota of 1000.
type expiryRun struct {
	*testing.T
	e      *Enforcer
	store  *fakeStore
	client *Client
	logs   *observer.ObservedLogs
}

func withExpiry(t *testing.T, test func(*expiryRun)) {
	for name, m := range map[string]model.Model{"user": model.User(), "kafka": model.Kafka(model.DefaultWindows())} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				core, logs := observer.New(zap.InfoLevel)
				e := New(m, DefaultOptions(), zap.New(core), nil)
				e.SetCredentials(map[string]model.Limits{"a": {produceKey: 1000}}, nil)
				r := &expiryRun{T: t, e: e, store: newFakeStore(e), client: e.Client("a", ""), logs: logs}
				go func() { _ = e.Run(t.Context()) }()
				time.Sleep(300 * time.Millisecond) // changes do not come in step with its loop
				test(r)
			})
		})
	}
}

func (r *expiryRun) alter(ops ...model.Op) *kafka.Error {
	return r.e.Alter(WithAuthor(r.Context(), "ops"), time.Now(), []Alteration{{user("a"), ops}}, false)[0].Err
}

func (r *expiryRun) must(ops ...model.Op) {
	r.Helper()
	if err := r.alter(ops...); err != nil {
		r.Fatal(err)
	}
}

func (r *expiryRun) want(when string, limit float64, stored int) {
	r.Helper()
	synctest.Wait()
	if got, n := limitOf(r.client, model.Produce), len(r.store.get(kafka.UserEntity("a")).Expiring); got != limit || n != stored {
		r.Errorf("%s: got a limit of %g and %d stored values, want %g and %d", when, got, n, limit, stored)
	}
}

func TestValueEndsAtItsTimeAndReleasesItsClients(t *testing.T) {
	withExpiry(t, func(r *expiryRun) {
		r.must(set(produceKey, 10), lifetime(time.Minute))
		r.e.SetCredentials(map[string]model.Limits{"a": {produceKey: 1e9}}, nil)
		m := r.client.Mute(r.client.Charge(model.Produce, 1e6, time.Now()))
		time.Sleep(time.Minute - time.Millisecond)
		r.want("just before the end", 10, 1)
		time.Sleep(minExpiryInterval)
		r.want("at the end", 1e9, 0)
		select {
		case <-m.Changed():
		default:
			r.Error("the muted connection was not woken")
		}
		if left := m.Remaining(time.Now()); left > time.Millisecond {
			r.Errorf("the connection stays muted for %v", left)
		}
		lines := r.logs.FilterLoggerName("audit").FilterMessage("quota expired").All()
		if len(lines) != 1 || lines[0].ContextMap()["set_by"] != "ops" || lines[0].ContextMap()["entity"] != "user a" {
			r.Errorf("got the audit lines %v", lines)
		}
		if n := r.e.OverrideBytes(); n != 0 {
			r.Errorf("%d bytes of overrides are left", n)
		}
	})
}

func TestValueEndsWhileTheStoreFailsOrHangs(t *testing.T) {
	withExpiry(t, func(r *expiryRun) {
		r.must(set(produceKey, 10), lifetime(time.Second))
		r.must(set(fetchKey, 20), lifetime(5*time.Second))
		hang := make(chan struct{})
		r.store.fail(func() error { <-hang; return errors.New("etcd is down") })
		time.Sleep(5100 * time.Millisecond)
		if got := limitOf(r.client, model.Fetch); got != 0 {
			r.Errorf("got a fetch limit of %g during a commit, want none", got)
		}
		close(hang)
		time.Sleep(time.Minute)
		r.want("while commits fail", 1000, 2)
		r.store.fail(nil)
		time.Sleep(time.Second)
		r.want("afterwards", 1000, 0)
		if n := r.logs.FilterMessage("quota expired").Len(); n != 2 {
			r.Errorf("got %d audit lines, want 2", n)
		}
	})
}

func TestJumpOfTheClockNeverProlongsAValue(t *testing.T) {
	withExpiry(t, func(r *expiryRun) {
		r.store.isFollower.Store(true)
		r.must(set(produceKey, 10), lifetime(time.Hour))
		now := time.Now()
		r.e.endExpired(r.e.ticksOf(now), now.Add(-24*time.Hour).UnixMilli())
		r.want("after a jump back", 10, 1)
		r.e.endExpired(r.e.ticksOf(now), now.Add(2*time.Hour).UnixMilli())
		time.Sleep(2 * time.Second)
		r.want("after a jump forward, on a broker that is not the controller", 1000, 1)
		r.store.apply(r.store.get(kafka.UserEntity("a")))
		r.want("after another commit, with the clock set back", 1000, 1)
		r.store.isFollower.Store(false)
		time.Sleep(time.Second)
		r.want("on the controller", 1000, 0)

		// The value was set before the clock went back by a year.
		start := time.Now().AddDate(1, 0, 0)
		r.store.apply(Setting{Entity: kafka.UserEntity("a"), Expiring: []model.Expiring{
			{Key: produceKey, Value: 20, Start: start.UnixMilli(), End: start.Add(time.Hour).UnixMilli()},
		}})
		time.Sleep(time.Hour - time.Second)
		r.want("within its hour", 20, 1)
		time.Sleep(2 * time.Second)
		r.want("after its hour", 1000, 0)
	})
}

func TestValueThatEndedDuringAStopNeverApplies(t *testing.T) {
	withExpiry(t, func(r *expiryRun) {
		end := time.Now().Add(-time.Minute).UnixMilli()
		r.store.apply(Setting{Entity: kafka.UserEntity("a"), Expiring: []model.Expiring{{Key: produceKey, Value: 20, Start: end - 1000, End: end}}})
		r.want("at the start", 1000, 1)
		time.Sleep(time.Second)
		r.want("a second later", 1000, 0)
		if n := r.logs.FilterMessage("quota expired").Len(); n != 1 {
			r.Errorf("got %d audit lines, want 1", n)
		}
	})
}

func TestRejectedLifetimeChangesNothing(t *testing.T) {
	withExpiry(t, func(r *expiryRun) {
		rate := set(produceKey, 10)
		for name, ops := range map[string][]model.Op{
			"zero": {rate, lifetime(0)}, "short": {rate, lifetime(999 * time.Millisecond)}, "long": {rate, lifetime(721 * time.Hour)},
			"NaN": {rate, set(kafka.QuotaLifetime, math.NaN())}, "alone": {lifetime(time.Hour)},
			"twice": {rate, lifetime(time.Hour), lifetime(time.Hour)}, "with a removal": {rate, remove(fetchKey), lifetime(time.Hour)},
			"bad value": {set(produceKey, -1), lifetime(time.Hour)},
		} {
			if got := code(r.alter(ops...)); got != kafka.InvalidRequest {
				r.Errorf("%s: got %v, want INVALID_REQUEST", name, got)
			}
		}
		r.store.outdated = kafka.Errorf(kafka.UnsupportedVersion, "upgrade broker 2")
		if err := r.alter(rate, lifetime(time.Hour)); code(err) != kafka.UnsupportedVersion {
			r.Errorf("with an outdated broker: got %v", err)
		}
		r.store.outdated = nil
		r.e.options.OverrideMemory = 1000
		if err := r.alter(rate, lifetime(time.Hour)); code(err) != kafka.PolicyViolation {
			r.Errorf("beyond the memory budget: got %v", err)
		}
		r.want("after all rejections", 1000, 0)
	})
}

func TestUserModelNeedsTheStoreOnlyForExpiringKeys(t *testing.T) {
	e := newEnforcer()
	store, a := newFakeStore(e), kafka.UserEntity("a")
	store.stored[a] = Setting{Entity: a, Limits: model.Limits{fetchKey: 7}} // by the kafka model
	alter(e, user("a"), set(produceKey, 10), lifetime(time.Hour))
	store.err = errors.New("etcd is down")
	if r := alter(e, user("a"), set(fetchKey, 20)); r.Err != nil {
		t.Errorf("a change of another key failed: %v", r.Err)
	}
	if r := alter(e, user("a"), set(produceKey, 30), set(fetchKey, 40)); r.Err == nil {
		t.Error("a change that ends an expiring value succeeded without a commit")
	}
	if got, want := allDescribed(t, e, model.Filter{}), `user "a": consumer_byte_rate=20 producer_byte_rate=10`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if s := store.get(a); len(s.Limits) != 1 || s.Limits[fetchKey] != 7 || len(s.Expiring) != 1 {
		t.Errorf("stored %+v, want the other model's value and one that expires", s)
	}
}

func TestAddressQuotaExpires(t *testing.T) {
	e := newKafka()
	e.lookup = fakeLookup
	alter(e, parts("ip=1.2.3.4"), set(kafka.ConnectionCreationRate, 5), lifetime(time.Minute))
	if r, _ := e.ResolveAddress("1.2.3.4"); r[0].Limit == nil || r[0].Expiry == nil {
		t.Errorf("got %+v, want a limit that expires", r[0])
	}
	later := time.Now().Add(2 * time.Minute)
	e.endExpired(e.ticksOf(later), later.UnixMilli())
	if r, _ := e.ResolveAddress("1.2.3.4"); r[0].Limit != nil || len(e.addresses) > 0 {
		t.Errorf("got %+v and the addresses %v after the end", r[0], e.addresses)
	}
}

func TestAdminCannotOutlastOrLiftWhatItCouldNotChange(t *testing.T) {
	e, hour := newKafka(), lifetime(time.Hour)
	shop := func() (StoredTenant, error) {
		return StoredTenant{Name: "shop", IsMember: func(user string) bool { return user == "a" }}, nil
	}
	operator := func(entity string, ops ...model.Op) {
		t.Helper()
		if r := e.Alter(WithAuthor(t.Context(), "ops"), time.Now(), []Alteration{{parts(entity), ops}}, false)[0]; r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	admin := func(want kafka.Code, ops ...model.Op) {
		t.Helper()
		r := e.AlterAsAdmin(WithAuthor(context.Background(), "a"), time.Now(), []Alteration{{user("a"), ops}}, false, shop)[0]
		if code(r.Err) != want {
			t.Errorf("%v: got %v, want %v", ops, r.Err, want)
		}
	}
	operator("user", set(produceKey, 100))
	operator("user", set(produceKey, 1000), hour)
	admin(kafka.PolicyViolation, set(produceKey, 1000))
	admin(kafka.PolicyViolation, set(produceKey, 1000), lifetime(2*time.Hour))
	operator("user", set(produceKey, 50), hour)
	admin(kafka.PolicyViolation, set(produceKey, 100))

	operator("user=a", set(kafka.RequestPercentage, 5), hour)
	admin(kafka.ClusterAuthorizationFailed, remove(kafka.RequestPercentage))
	admin(kafka.ClusterAuthorizationFailed, set(kafka.RequestPercentage, 50), hour)

	operator("user=a", set(produceKey, 5000))
	admin(kafka.NoError, set(produceKey, 40), hour)
	admin(kafka.NoError, remove(produceKey)) // its own
	operator("user=a", set(produceKey, 10), hour)
	admin(kafka.PolicyViolation, remove(produceKey))
	admin(kafka.PolicyViolation, set(produceKey, 10), lifetime(time.Second))
	admin(kafka.NoError, set(produceKey, 50))
}
