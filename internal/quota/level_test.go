package quota

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Follows the scenario of Kafka's precedence test, checking limits and bucket sharing at
// each step.
func TestPrecedenceOfKafka(t *testing.T) {
	const key = kafka.ProducerByteRate
	e, now := newKafka(), time.Now()
	for entity, v := range map[string]float64{
		"user": 1000, "client-id": 2000, "user, client-id": 3000,
		"user=userA": 4000, "user=userA, client-id=client1": 5000,
		"user=userB": 6000, "user=userB, client-id=client1": 7000, "user=userB, client-id": 8000,
		"user=userC": 10000, "client-id=client1": 9000,
	} {
		setQuotaAt(t, e, now, entity, key, v)
	}
	limit := func(user, client string, want float64) *bucket.Bucket {
		t.Helper()
		c := e.Client(user, client)
		if got := limitOf(c, model.Produce); got != want {
			t.Errorf("limit of (%s, %s) = %g, want %g", user, client, got, want)
		}
		return c.bucket(model.Produce)
	}
	shared := func(want bool, a, b *bucket.Bucket) {
		t.Helper()
		if (a == b) != want {
			t.Errorf("shared: %v, want %v", a == b, want)
		}
	}
	a1 := limit("userA", "client1", 5000)
	a2 := limit("userA", "client2", 4000)
	shared(true, a2, limit("userA", "client3", 4000))
	shared(false, a1, a2)
	limit("userB", "client1", 7000)
	shared(false, limit("userB", "client2", 8000), limit("userB", "client3", 8000))
	limit("userC", "client1", 10000)
	d1, d2, e1 := limit("userD", "client1", 3000), limit("userD", "client2", 3000), limit("userE", "client1", 3000)
	shared(false, d1, d2)
	shared(false, d1, e1)

	e.Client("userD", "client1").Charge(model.Produce, 60000, now)
	setQuotaAt(t, e, now, "user, client-id", key, 0)
	shared(false, d1, limit("userD", "client1", 1000))
	if got := e.Client("userD", "client1").Charge(model.Produce, 10000, now).Millis(); got != 0 {
		t.Errorf("the bucket of userD does not start full: %d ms", got)
	}
	shared(true, limit("userF", "client4", 1000), limit("userF", "client5", 1000))

	setQuotaAt(t, e, now, "user", key, 0)
	limit("userF", "client4", 2000)
	shared(true, limit("userF", "client5", 2000), limit("userG", "client5", 2000))

	e.Client("userA", "client2").Charge(model.Produce, 48000, now) // 8000 owed
	setQuotaAt(t, e, now, "user=userA", key, 8000)
	limit("userA", "client2", 8000)
	if got := e.Client("userA", "client3").Charge(model.Produce, 0, now).Millis(); got != 1000 {
		t.Errorf("the debt in bytes is worth %d ms at the new rate, want 1000", got)
	}
	setQuotaAt(t, e, now, "user=userA, client-id=client1", key, 0)
	shared(true, a2, limit("userA", "client1", 8000))

	setQuotaAt(t, e, now, "user=userA, client-id=client6", key, 11000)
	e.Client("userA", "client6").Charge(model.Produce, 110_000+24000, now)
	a6 := limit("userA", "client6", 11000)
	setQuotaAt(t, e, now, "user=userA, client-id", key, 12000)
	setQuotaAt(t, e, now, "user=userA, client-id=client6", key, 0)
	shared(true, a6, limit("userA", "client6", 12000))
	if got := e.Client("userA", "client6").Charge(model.Produce, 0, now).Millis(); got != 2000 {
		t.Errorf("the same bucket under another level owes %d ms, want 2000", got)
	}
	// No client uses the bucket of userA any longer.
	if a2.IsLimited() {
		t.Errorf("the bucket of userA still has %g", a2.Rate())
	}
}

func TestBucketSharing(t *testing.T) {
	const mega = 1e6
	type client struct{ user, id string }
	for _, c := range []struct {
		name     string
		settings map[string]float64
		charged  client
		others   map[client]bool // whether they share the bucket
	}{
		{"a user named <default>", map[string]float64{"user=<default>": mega, "user": mega}, client{"<default>", "c"},
			map[client]bool{{"<default>", "d"}: true, {"alice", "c"}: false}},
		{"an empty client id under a user's default", map[string]float64{"user": mega}, client{"x", ""},
			map[client]bool{{"x", "c"}: true, {"y", ""}: false}},
		{"an empty client id under the client default", map[string]float64{"client-id": mega}, client{"x", ""},
			map[client]bool{{"y", ""}: true, {"x", "c"}: false}},
		{"each client of alice", map[string]float64{"user=alice, client-id": 5 * mega}, client{"alice", "c1"},
			map[client]bool{{"alice", "c2"}: false, {"alice", ""}: false}},
		{"alice", map[string]float64{"user=alice": 5 * mega}, client{"alice", "c1"},
			map[client]bool{{"alice", "c2"}: true, {"alice", ""}: true, {"bob", "c1"}: false}},
		{"a client id", map[string]float64{"client-id=c": mega}, client{"alice", "c"},
			map[client]bool{{"bob", "c"}: true, {"alice", "d"}: false}},
		{"each user under a default with that client", map[string]float64{"user, client-id=c": mega}, client{"alice", "c"},
			map[client]bool{{"bob", "c"}: false, {"alice", "d"}: false}},
		{"pairs", map[string]float64{"user=alice, client-id=c": mega}, client{"alice", "c"},
			map[client]bool{{"bob", "c"}: false, {"alice", "d"}: false}},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, now := newKafka(), time.Now()
			for entity, v := range c.settings {
				setQuotaAt(t, e, now, entity, kafka.ProducerByteRate, v)
			}
			if got := e.Client(c.charged.user, c.charged.id).Charge(model.Produce, 1e9, now); !got.Muted() {
				t.Error("not throttled")
			}
			for other, owes := range c.others {
				if got := e.Client(other.user, other.id).Charge(model.Produce, 1, now); got.Muted() != owes {
					t.Errorf("%v throttled: %v, want %v", other, got.Muted(), owes)
				}
			}
		})
	}
}

func TestPrecedenceIsPerKey(t *testing.T) {
	e := newKafka()
	setQuota(t, e, "user=alice, client-id=c1", kafka.ProducerByteRate, 100)
	setQuota(t, e, "user=alice", kafka.ConsumerByteRate, 200)
	c := e.Client("alice", "c1")
	if limitOf(c, model.Produce) != 100 || limitOf(c, model.Fetch) != 200 || limitOf(c, model.Request) != 0 {
		t.Errorf("got %g and %g", limitOf(c, model.Produce), limitOf(c, model.Fetch))
	}
	if c.bucket(model.Fetch) != e.Client("alice", "c2").bucket(model.Fetch) {
		t.Error("the consumer limit of alice is not shared")
	}
	if limitOf(e.Client("alice", "c2"), model.Produce) != 0 {
		t.Error("c2 has the producer limit of c1")
	}
}

// Beyond the memory budget, new client IDs share the default's bucket. Accounts with
// full buckets are evicted first.
func TestOverflowOfClients(t *testing.T) { synctest.Test(t, testOverflowOfClients) }

func testOverflowOfClients(t *testing.T) {
	e, reg := newKafkaWithMetrics(DefaultOptions())
	e.options.ClientMemory = 1 << 20
	now := time.Now()
	setQuota(t, e, "client-id", kafka.ProducerByteRate, 1000)
	for i := range e.options.maxUnconfigured() {
		e.Client("u", fmt.Sprint("c", i)).Charge(model.Produce, 20_000, now)
	}
	late, later := e.Client("u", "late"), e.Client("u", "later")
	if late.bucket(model.Produce) != later.bucket(model.Produce) || limitOf(late, model.Produce) != 1000 {
		t.Errorf("two clients beyond the bound do not share: limits %g, %g", limitOf(late, model.Produce), limitOf(later, model.Produce))
	}
	if got := len(e.accounts.all); got != e.options.maxUnconfigured()+1 {
		t.Errorf("%d accounts", got)
	}
	late.Mute(late.Charge(model.Produce, 20_000, now)).Done()
	metrics := scrape(t, reg)
	for name, want := range map[string]float64{"bytes_total": 20_000, "throttled_requests_total": 1} {
		if v := metrics["kaasd_quota_entity_"+name+`{client_id="_other",quota="produce",user="_other"}`]; v != want {
			t.Errorf("%s of the overflow bucket = %g, want %g", name, v, want)
		}
	}
	e.sweep(e.ticksOf(now.Add(time.Second)))
	if got := len(e.accounts.all); got != e.options.maxUnconfigured()+1 {
		t.Errorf("%d accounts: an account in debt was evicted", got)
	}
	e.sweep(e.ticksOf(now.Add(21 * time.Second)))
	if got := len(e.accounts.all); got != 1 {
		t.Errorf("%d accounts after all are full again, want the default's", got)
	}
	metrics = scrape(t, reg)
	if v := metrics[`kaasd_quota_entity_series{state="folded"}`]; v != 0 {
		t.Errorf("%g entities are folded after the sweep, want 0", v)
	}
	if v := metrics[`kaasd_quota_entity_bytes_total{client_id="_other",quota="produce",user="_other"}`]; v != 20_000 {
		t.Errorf("the overflow series has %g bytes after the sweep, want 20000", v)
	}
	if late.bucket(model.Produce) == later.bucket(model.Produce) {
		t.Error("two clients still share a bucket below the budget")
	}
}
