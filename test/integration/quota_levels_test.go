package integration

import (
	"fmt"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
)

// alterEntity changes an entity's quotas and fails the test on error.
func (p *rawClient) alterEntity(entity []message.AlterClientQuotasEntity, ops ...message.AlterClientQuotasOp) {
	p.t.Helper()
	for _, e := range p.alterAll(1, false, message.AlterClientQuotasEntry{Entity: entity, Ops: ops}) {
		if e.ErrorCode != kafka.NoError {
			p.t.Fatalf("alter quotas of %v: %s %s", responseEntity(entity), e.ErrorCode, deref(e.ErrorMessage))
		}
	}
}

// level is a precedence level, with an entity that matches the anonymous user and
// rawClient's default client ID, "peer".
type level struct {
	name   string
	entity []message.AlterClientQuotasEntity
}

// levels returns all levels, highest precedence first.
func levels() []level {
	user, client := named(kafka.EntityUser, anonymous), named(kafka.EntityClientID, "peer")
	anyUser, anyClient := defaultOf(kafka.EntityUser), defaultOf(kafka.EntityClientID)
	return []level{
		{"user+client-id", entityOf(user, client)},
		{"user+client-default", entityOf(user, anyClient)},
		{"user", entityOf(user)},
		{"user-default+client-id", entityOf(anyUser, client)},
		{"user-default+client-default", entityOf(anyUser, anyClient)},
		{"user-default", entityOf(anyUser)},
		{"client-id", entityOf(client)},
		{"client-default", entityOf(anyClient)},
	}
}

// Removing a quota at any level unmutes the connection and clears the debt.
func TestRemovalAtEveryLevel(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, kafkaModel)
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	admin.newTopic("t")
	for _, l := range levels() {
		t.Run(l.name, func(t *testing.T) {
			admin.t = t
			admin.alterEntity(l.entity, set(kafka.ProducerByteRate, 100))
			p := dial(t, b.Plain)
			p.exceedQuota("t")
			awaitMuted(t, b, "produce", 1)
			p.send(9, produceRequest("t", -1, batch(10)))
			admin.alterEntity(l.entity, unset(kafka.ProducerByteRate))
			var resp message.ProduceResponse
			p.read(&resp)
			if resp.ThrottleTimeMs != 0 {
				t.Errorf("throttled for %d ms without a quota", resp.ThrottleTimeMs)
			}
			if got := p.mustProduce("t", batch(1_000_000)); got != 0 {
				t.Errorf("throttle after removal = %v, want 0", got)
			}
			if got := scrape(t, b).sum("kaasd_quota_checks_total", "quota", "produce", "level", l.name, "outcome", "throttled"); got != 1 {
				t.Errorf("%v requests were throttled at level %s", got, l.name)
			}
		})
	}
}

// The highest level with a value applies. Removing it activates the next one.
func TestQuotaPrecedence(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, kafkaModel)
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	admin.newTopic("t")
	for i, l := range levels() {
		admin.alterEntity(l.entity, set(kafka.ProducerByteRate, float64(10*(i+1))))
	}
	const size = 100_000
	for i, l := range levels() {
		// A new bucket holds a burst of ten seconds.
		p := dial(t, b.Plain)
		rate := 10 * (i + 1)
		throttle := p.mustProduce("t", batch(size))
		least, most := time.Duration(size/rate-10)*time.Second, time.Duration((size+1000)/rate-10)*time.Second
		shared := i > 0 // the bucket may carry debt from the previous level
		if throttle < least || throttle > most && !shared {
			t.Errorf("%s: throttled for %v at %d B/s", l.name, throttle, rate)
		}
		admin.alterEntity(l.entity, unset(kafka.ProducerByteRate))
	}
	if got := dial(t, b.Plain).mustProduce("t", batch(size)); got != 0 {
		t.Errorf("without a quota throttled for %v", got)
	}
}

// sharingCase lists the clients that do and do not share the bucket of alice's client
// c1.
type sharingCase struct {
	name             string
	entity           []message.AlterClientQuotasEntity
	shared, separate [][2]string // user, client id
	labels           [2]string   // of the bucket in the metrics
}

func TestBucketSharing(t *testing.T) {
	t.Parallel()
	user, client := named(kafka.EntityUser, "alice"), named(kafka.EntityClientID, "c1")
	anyUser, anyClient := defaultOf(kafka.EntityUser), defaultOf(kafka.EntityClientID)
	c1, c2 := [2]string{"alice", "c1"}, [2]string{"alice", "c2"}
	bob1, bob2 := [2]string{"bob", "c1"}, [2]string{"bob", "c2"}
	for _, c := range []sharingCase{
		{"user+client-id", entityOf(user, client), [][2]string{c1}, [][2]string{c2, bob1}, c1},
		{"user+client-default", entityOf(user, anyClient), [][2]string{c1}, [][2]string{c2, bob1}, c1},
		{"user", entityOf(user), [][2]string{c1, c2}, [][2]string{bob1}, [2]string{"alice", ""}},
		{"user-default+client-id", entityOf(anyUser, client), [][2]string{c1}, [][2]string{c2, bob1}, c1},
		{"user-default+client-default", entityOf(anyUser, anyClient), [][2]string{c1}, [][2]string{c2, bob1, bob2}, c1},
		{"user-default", entityOf(anyUser), [][2]string{c1, c2}, [][2]string{bob1, bob2}, [2]string{"alice", ""}},
		{"client-id", entityOf(client), [][2]string{c1, bob1}, [][2]string{c2, bob2}, [2]string{"", "c1"}},
		{"client-default", entityOf(anyClient), [][2]string{c1, bob1}, [][2]string{c2, bob2}, [2]string{"", "c1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			b, _ := startWithCredentials(t, fileQuota(""), kafkaModel)
			dial(t, b.Plain).alterEntity(c.entity, set(kafka.ProducerByteRate, 100))
			as := func(identity [2]string) *rawClient {
				p := dial(t, b.SASL)
				p.clientID = identity[1]
				if code := p.login(identity[0], identity[0][:1]+"-secret"); code != kafka.NoError {
					t.Fatal(code)
				}
				return p
			}
			as(c1).exceedQuota("t")
			for _, identity := range c.shared {
				if got := as(identity).mustProduce("t", batch(10)); got < longThrottle {
					t.Errorf("%v: throttle = %v, want at least longThrottle", identity, got)
				}
			}
			for _, identity := range c.separate {
				if got := as(identity).mustProduce("t", batch(10)); got != 0 {
					t.Errorf("%v: throttle = %v, want 0", identity, got)
				}
			}
			const throttles = "kaasd_quota_entity_throttled_requests_total"
			metrics := scrape(t, b)
			want := float64(1 + len(c.shared))
			expectEqual(t, "all throttles", metrics.sum(throttles), want)
			expectEqual(t, "throttles of the bucket", metrics.sum(throttles, "quota", "produce", "user", c.labels[0], "client_id", c.labels[1]), want)
			expectEqual(t, "throttles of the level", metrics.sum("kaasd_quota_checks_total", "quota", "produce", "level", c.name, "outcome", "throttled"), want)
		})
	}
}

// Precedence is resolved separately for each quota key.
func TestLevelsArePerKey(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, kafkaModel)
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	admin.newTopic("t")
	appendMany(t, admin, "t", 1, 20_000)
	admin.alterEntity(entityOf(named(kafka.EntityUser, anonymous), named(kafka.EntityClientID, "peer")), set(kafka.ProducerByteRate, 1e9))
	admin.alter(anonymous, set(kafka.ProducerByteRate, 100), set(kafka.ConsumerByteRate, 100))
	p := dial(t, b.Plain)
	if got := p.mustProduce("t", batch(100_000)); got != 0 {
		t.Errorf("throttled for %v by the user's quota", got)
	}
	if resp := call[message.FetchResponse](p, 11, fetchRequest("t", 0)); resp.ThrottleTimeMs < 60_000 {
		t.Errorf("fetch throttled for %d ms, the user's quota is 100 B/s", resp.ThrottleTimeMs)
	}
}

// A (user, client-id) quota does not throttle the user's other clients.
func TestClientQuotaDoesNotAffectOtherClients(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, kafkaModel)
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	admin.newTopic("t")
	appendMany(t, admin, "t", 1, 100_000)
	admin.alter(anonymous, set(kafka.ProducerByteRate, 10<<20), set(kafka.ConsumerByteRate, 10<<20))
	admin.alterEntity(entityOf(named(kafka.EntityUser, anonymous), named(kafka.EntityClientID, "slow")),
		set(kafka.ProducerByteRate, 100), set(kafka.ConsumerByteRate, 100))
	as := func(client string) *rawClient {
		p := dial(t, b.Plain)
		p.clientID = client
		return p
	}
	as("slow").exceedQuota("t")
	if resp := call[message.FetchResponse](as("slow"), 11, fetchRequest("t", 0)); resp.ThrottleTimeMs < int32(longThrottle.Milliseconds()) {
		t.Errorf("slow client: fetch throttle = %d ms, want at least longThrottle", resp.ThrottleTimeMs)
	}
	fast := as("fast")
	for range 5 {
		if got := fast.mustProduce("t", batch(900_000)); got != 0 {
			t.Errorf("fast client: produce throttle = %v, want 0", got)
		}
	}
	if resp := call[message.FetchResponse](fast, 11, fetchRequest("t", 0)); resp.ThrottleTimeMs != 0 || len(resp.Responses) == 0 {
		t.Errorf("fast client: fetched %d topics with a throttle of %d ms", len(resp.Responses), resp.ThrottleTimeMs)
	}
}

// Null and empty client IDs match the default entity and share one bucket.
func TestMissingClientIDUsesDefaultQuota(t *testing.T) {
	t.Parallel()
	for i, entity := range [][]message.AlterClientQuotasEntity{
		entityOf(defaultOf(kafka.EntityClientID)),
		entityOf(named(kafka.EntityUser, anonymous), defaultOf(kafka.EntityClientID)),
		entityOf(defaultOf(kafka.EntityUser), defaultOf(kafka.EntityClientID)),
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			b := brokertest.Start(t, kafkaModel)
			admin := dial(t, b.Plain)
			admin.newTopic("t")
			admin.alterEntity(entity, set(kafka.ProducerByteRate, 100))
			empty, none := dial(t, b.Plain), dial(t, b.Plain)
			empty.clientID = ""
			none.clientID, none.nullClientID = "", true
			empty.exceedQuota("t")
			if got := none.mustProduce("t", batch(10)); got < longThrottle {
				t.Errorf("throttled for %v", got)
			}
			if got := admin.mustProduce("t", batch(10)); got != 0 {
				t.Errorf("named client: throttle = %v, want 0", got)
			}
		})
	}
}

// Usernames match byte for byte, and an override outlives its user's credentials.
func TestUnusualUsernamesAreThrottled(t *testing.T) {
	t.Parallel()
	names := []string{"CN=app1", "CN=app1,O=x", "a/b", "a%2Fb", "a b", "\u00fc", "*", "<default>"}
	var accounts []account
	for _, name := range names {
		accounts = append(accounts, account{name, "pw", kafka.ScramUnknown})
	}
	b, path := startWithCredentials(t, credentials(t, accounts...), kafkaModel)
	admin := dial(t, b.Plain)
	for i, name := range names {
		admin.alter(name, set(kafka.ProducerByteRate, float64(10*(i+1))))
	}
	for i, name := range names {
		const size = 100_000
		rate := 10 * (i + 1)
		got := dialAs(t, b.SASL, name, "pw").mustProduce("t", batch(size))
		least, most := time.Duration(size/rate-10)*time.Second, time.Duration((size+1000)/rate-10)*time.Second
		if got < least || got > most {
			t.Errorf("%q at %d B/s is throttled for %v, want %v to %v", name, rate, got, least, most)
		}
	}
	reloadCredentials(t, b, path, credentials(t, accounts[1:]...))
	if got := admin.describe(match(kafka.EntityUser, matchExact, names[0]))[names[0]]; got[kafka.ProducerByteRate] != 10 {
		t.Errorf("override after removing the user = %v, want 10 B/s", got)
	}
	admin.alter(names[1], unset(kafka.ProducerByteRate))
	if got := dialAs(t, b.SASL, names[1], "pw").mustProduce("t", batch(100)); got != 0 {
		t.Errorf("without its quota %q is throttled for %v", names[1], got)
	}
}

// When a request exceeds two quotas, only the longer throttle is applied and counted for
// the entity.
func TestLongerThrottleApplies(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name            string
		bytesPerSecond  float64
		larger, smaller string
	}{{"bytes", 100, "produce", "request"}, {"time", 100_000, "request", "produce"}} {
		t.Run(c.name, func(t *testing.T) {
			b := brokertest.Start(t, kafkaModel, func(c *broker.Config) { c.Quota.Windows.Num = 2 })
			admin := dial(t, b.Plain)
			admin.clientID = "admin"
			admin.newTopic("t")
			limited := entityOf(named(kafka.EntityClientID, "peer"))
			admin.alterEntity(limited, set(kafka.ProducerByteRate, c.bytesPerSecond), set(kafka.RequestPercentage, 1e-6))
			p := dial(t, b.Plain)
			throttle := p.mustProduce("t", batch(130_000)) // 0.3 s at 100 kB/s with a burst of one second
			if c.larger == "request" && throttle != time.Second || c.larger == "produce" && throttle < longThrottle {
				t.Errorf("throttled for %v", throttle)
			}
			all := scrape(t, b)
			for quota, want := range map[string]float64{c.larger: 1, c.smaller: 0} {
				if got := all.sum("kaasd_quota_entity_throttled_requests_total", "quota", quota, "client_id", "peer"); got != want {
					t.Errorf("got %v throttled requests for quota %s", got, quota)
				}
				if got := all.sum("kaasd_quota_checks_total", "quota", quota, "outcome", "throttled"); got != 1 {
					t.Errorf("got %v throttled checks for quota %s, want 1", got, quota)
				}
			}
			admin.alterEntity(limited, unset(kafka.ProducerByteRate), unset(kafka.RequestPercentage))
			p.versions()
		})
	}
}

// The request quota applies to every API, and its throttle is capped at one window.
func TestRequestQuota(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, kafkaModel, func(c *broker.Config) { c.Quota.Windows.Size = time.Minute })
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	limited := entityOf(named(kafka.EntityClientID, "peer"))
	admin.alterEntity(limited, set(kafka.RequestPercentage, 1e-9))
	for name, send := range map[string]func(p *rawClient) int32{
		"Metadata": func(p *rawClient) int32 {
			return call[message.MetadataResponse](p, 12, &message.MetadataRequest{}).ThrottleTimeMs
		},
		"DescribeClientQuotas": func(p *rawClient) int32 { return p.describeAll(1, false).ThrottleTimeMs },
		"ApiVersions": func(p *rawClient) int32 {
			return call[message.ApiVersionsResponse](p, 3, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}).ThrottleTimeMs
		},
		"Produce": func(p *rawClient) int32 {
			_, throttle := p.produce("none", batch(10))
			return int32(throttle.Milliseconds())
		},
	} {
		if got := send(dial(t, b.Plain)); got != 60000 {
			t.Errorf("%s is throttled for %d ms, want 60000", name, got)
		}
	}
	awaitMuted(t, b, "request", 4)
	admin.alterEntity(limited, unset(kafka.RequestPercentage))
	awaitMuted(t, b, "request", 0)
	if got := scrape(t, b).sum("kaasd_quota_throttle_seconds", "quota", "request"); got != 4 {
		t.Errorf("got %v throttle observations, want 4", got)
	}
}

// An unauthorized Produce request is charged, because the broker has read its bytes.
func TestUnauthorizedProduceIsCharged(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, alice, bob), kafkaModel, func(c *broker.Config) {
		c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:" + anonymous, "User:alice"}}
	})
	dialAs(t, b.SASL, alice.name, alice.password).alter(bob.name, set(kafka.ProducerByteRate, 100))
	result, throttle := dialAs(t, b.SASL, bob.name, bob.password).produce("t", batch(100_000))
	if result.ErrorCode != kafka.TopicAuthorizationFailed || throttle < longThrottle {
		t.Errorf("got %s and a throttle of %v", result.ErrorCode, throttle)
	}
}

// With quota.window.num=1 the burst is one window, and clients still make progress.
func TestSingleQuotaWindow(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, kafkaModel, func(c *broker.Config) { c.Quota.Windows.Num, c.Quota.Windows.MutationNum = 1, 1 })
	admin := dial(t, b.Plain)
	admin.clientID = "admin"
	admin.newTopic("t")
	want := appendMany(t, admin, "t", 3, 1000)
	for _, l := range levels() {
		admin.alterEntity(l.entity, set(kafka.ProducerByteRate, 1e5), set(kafka.ConsumerByteRate, 1e5), set(kafka.RequestPercentage, 100), set(kafka.ControllerMutationRate, 1000))
	}
	admin.alterEntity(entityOf(defaultOf(kafka.EntityIP)), set(kafka.ConnectionCreationRate, 1000))
	p := dial(t, b.Plain)
	if got := p.mustProduce("t", batch(99_000)); got != 0 {
		t.Errorf("99 kB at 100 kB/s are throttled for %v", got)
	}
	if got := p.mustProduce("t", batch(101_000)); got == 0 || got > 1010*ms { // less any refill since the first request
		t.Errorf("101 kB more are throttled for %v", got)
	}
	want = append(want, 3, 4)
	var got []int64
	for throttled := 0; len(got) < len(want); {
		resp := call[message.FetchResponse](p, 11, fetchRequest("t", int64(len(got))))
		if resp.ThrottleTimeMs > 0 {
			throttled++
		}
		if throttled > 100 {
			t.Fatalf("%d records after %d throttled fetches", len(got), throttled)
		}
		for _, topic := range resp.Responses {
			for _, b := range batches(t, topic.Partitions[0].Records.Bytes) {
				got = append(got, b.BaseOffset())
			}
		}
	}
	if codes, _ := p.createTopics(7, false, map[string]int32{"created": 3}, "created"); codes[0] != kafka.NoError {
		t.Errorf("create topic: %s", codes[0])
	}
}
