package integration

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
)

func TestQuotaLifecycle(t *testing.T) {
	t.Parallel()
	bothModels(t, testQuotaLifecycle)
}

func testQuotaLifecycle(t *testing.T, model func(*broker.Config)) {
	for version := range int16(2) {
		t.Run(fmt.Sprintf("version %d", version), func(t *testing.T) {
			p := dial(t, brokertest.Start(t, model).Plain)
			step := func(want userQuotas, ops ...message.AlterClientQuotasOp) {
				t.Helper()
				results := p.alterAll(version, false, entry("alice", ops...))
				if diff := cmp.Diff([]message.AlterClientQuotasResponseEntry{{
					Entity: []message.AlterClientQuotasResponseEntity{{EntityType: "user", EntityName: new("alice")}},
				}}, results); diff != "" {
					t.Error(diff)
				}
				if diff := cmp.Diff(want, p.valuesOf(p.describeAll(version, false))); diff != "" {
					t.Error(diff)
				}
			}
			step(userQuotas{"alice": {"producer_byte_rate": 10000, "consumer_byte_rate": 20000}},
				set(kafka.ProducerByteRate, 10000), set(kafka.ConsumerByteRate, 20000))
			step(userQuotas{"alice": {"producer_byte_rate": 15000, "consumer_byte_rate": 20000}}, set(kafka.ProducerByteRate, 15000))
			step(userQuotas{"alice": {"consumer_byte_rate": 20000}}, unset(kafka.ProducerByteRate))
			step(userQuotas{"alice": {"consumer_byte_rate": 20000}}, unset(kafka.RequestPercentage))
			step(userQuotas{"alice": {"consumer_byte_rate": 20000}})
			step(userQuotas{"alice": {"producer_byte_rate": 20000, "request_percentage": 12.3}},
				set(kafka.ProducerByteRate, 20000), unset(kafka.ConsumerByteRate), set(kafka.RequestPercentage, 12.3))
			step(userQuotas{}, unset(kafka.ProducerByteRate), unset(kafka.RequestPercentage))
			step(userQuotas{}, unset(kafka.ProducerByteRate))
		})
	}
}

// An error rejects the whole entry and names its cause. Other entries still apply.
func TestAlterRejectsInvalidEntries(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	alice := entityOf(named("user", "alice"))
	for _, c := range []struct {
		name     string
		entity   []message.AlterClientQuotasEntity
		ops      []message.AlterClientQuotasOp
		code     kafka.Code
		wantText string // substring of the error message
	}{
		{"client id", entityOf(named("client-id", "c")), nil, kafka.InvalidRequest, "quota.model"},
		{"ip", entityOf(named("ip", "127.0.0.1")), nil, kafka.InvalidRequest, "quota.model"},
		{"default user", entityOf(defaultOf("user")), nil, kafka.InvalidRequest, "quota.model"},
		{"default client id", entityOf(defaultOf("client-id")), nil, kafka.InvalidRequest, "quota.model"},
		{"user and client id", entityOf(named("user", "a"), named("client-id", "c")), nil, kafka.InvalidRequest, "quota.model"},
		{"no component", entityOf(), nil, kafka.InvalidRequest, ""},
		{"unknown type", entityOf(named("group", "g")), nil, kafka.InvalidRequest, "group"},
		{"type in capitals", entityOf(named("User", "a")), nil, kafka.InvalidRequest, "User"},
		{"empty type", entityOf(named("", "a")), nil, kafka.InvalidRequest, ""},
		{"empty name", entityOf(named("user", "")), nil, kafka.InvalidRequest, ""},
		{"zero", alice, ops(set(kafka.ProducerByteRate, 0)), kafka.InvalidRequest, "producer_byte_rate"},
		{"minus zero", alice, ops(set(kafka.ProducerByteRate, math.Copysign(0, -1))), kafka.InvalidRequest, "producer_byte_rate"},
		{"negative", alice, ops(set(kafka.ConsumerByteRate, -1)), kafka.InvalidRequest, "consumer_byte_rate"},
		{"fraction", alice, ops(set(kafka.ProducerByteRate, 1024.5)), kafka.InvalidRequest, "producer_byte_rate"},
		{"fraction below a whole number", alice, ops(set(kafka.ProducerByteRate, 999.9999995)), kafka.InvalidRequest, "producer_byte_rate"},
		{"too large", alice, ops(set(kafka.ProducerByteRate, 1e300)), kafka.InvalidRequest, "producer_byte_rate"},
		{"not a number", alice, ops(set(kafka.ProducerByteRate, math.NaN())), kafka.InvalidRequest, "producer_byte_rate"},
		{"infinite", alice, ops(set(kafka.RequestPercentage, math.Inf(1))), kafka.InvalidRequest, "request_percentage"},
		{"minus infinite", alice, ops(set(kafka.RequestPercentage, math.Inf(-1))), kafka.InvalidRequest, "request_percentage"},
		{"unknown key", alice, ops(set("bogus", 1)), kafka.InvalidConfig, "bogus"},
		{"unknown key removed", alice, ops(unset("bogus")), kafka.InvalidConfig, "bogus"},
		{"a SCRAM mechanism", alice, ops(set("SCRAM-SHA-256", 1)), kafka.InvalidConfig, "SCRAM-SHA-256"},
		{"IP quota key", alice, ops(set(kafka.ConnectionCreationRate, 5)), kafka.InvalidConfig, kafka.ConnectionCreationRate},
		{"key of the kafka model", alice, ops(set(kafka.ControllerMutationRate, 2.5)), kafka.InvalidConfig, kafka.ControllerMutationRate},
		{"key twice", alice, ops(set(kafka.ProducerByteRate, 1), unset(kafka.ProducerByteRate)), kafka.InvalidRequest, ""},
		{"a good op before a bad one", alice, ops(set(kafka.ProducerByteRate, 5), set("bogus", 1)), kafka.InvalidConfig, "bogus"},
		{"a good op after a bad one", alice, ops(set("bogus", 1), set(kafka.ProducerByteRate, 5)), kafka.InvalidConfig, "bogus"},
		{"entity is checked before ops", entityOf(named("client-id", "c")), ops(set("bogus", 1)), kafka.InvalidRequest, "quota.model"},
		{"key is checked before value", alice, ops(set("bogus", -1)), kafka.InvalidConfig, "bogus"},
		{"ops are checked in order", alice, ops(set(kafka.ProducerByteRate, -1), set("bogus", 1)), kafka.InvalidRequest, "producer_byte_rate"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, validateOnly := range []bool{true, false} {
				p.t = t
				results := p.alterAll(1, validateOnly, entry("before", set(kafka.ProducerByteRate, 7)),
					message.AlterClientQuotasEntry{Entity: c.entity, Ops: c.ops}, entry("after", set(kafka.ConsumerByteRate, 9)))
				if len(results) != 3 || results[0].ErrorCode != 0 || results[2].ErrorCode != 0 {
					t.Fatalf("got %+v, want 3 results with the first and last successful", results)
				}
				got := results[1]
				if got.ErrorCode != c.code || got.ErrorMessage == nil || !strings.Contains(*got.ErrorMessage, c.wantText) {
					t.Errorf("got %s, %v; want %s and the message to name %q", got.ErrorCode, deref(got.ErrorMessage), c.code, c.wantText)
				}
				if diff := cmp.Diff(responseEntity(c.entity), got.Entity); diff != "" {
					t.Errorf("entity: %s", diff)
				}
			}
			want := userQuotas{"before": {"producer_byte_rate": 7}, "after": {"consumer_byte_rate": 9}}
			if diff := cmp.Diff(want, p.describe()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestAlterAcceptsBoundaryValues(t *testing.T) {
	t.Parallel()
	bothModels(t, testAlterAcceptsBoundaryValues)
}

func testAlterAcceptsBoundaryValues(t *testing.T, model func(*broker.Config)) {
	p := dial(t, brokertest.Start(t, model).Plain)
	for _, c := range []struct {
		key   string
		value float64
	}{
		{kafka.ProducerByteRate, 1}, {kafka.ProducerByteRate, 1000.0000005}, {kafka.ProducerByteRate, 1 << 53}, {kafka.ProducerByteRate, 1e18},
		{kafka.RequestPercentage, 0.5}, {kafka.RequestPercentage, 1e-7}, {kafka.RequestPercentage, 12345.678},
	} {
		p.alter("alice", set(c.key, c.value))
		if got := p.describe(match("user", matchExact, "alice"))["alice"][c.key]; got != c.value {
			t.Errorf("%s: got %v back, want %v", c.key, got, c.value)
		}
	}
}

// A duplicate entity, in any component order, gets one result and is not altered.
func TestAlterRejectsDuplicateEntity(t *testing.T) {
	t.Parallel()
	bothModels(t, testAlterRejectsDuplicateEntity)
}

func testAlterRejectsDuplicateEntity(t *testing.T, model func(*broker.Config)) {
	p := dial(t, brokertest.Start(t, model).Plain)
	results := p.alterAll(1, false, entry("twice", set(kafka.ProducerByteRate, 1)), entry("once", set(kafka.ProducerByteRate, 2)),
		entry("twice", set(kafka.ConsumerByteRate, 3)))
	if len(results) != 2 {
		t.Fatalf("got %d results, want 2", len(results))
	}
	codes := map[string]kafka.Code{}
	for _, a := range results {
		codes[*a.Entity[0].EntityName] = a.ErrorCode
	}
	if diff := cmp.Diff(map[string]kafka.Code{"twice": kafka.InvalidRequest, "once": kafka.NoError}, codes); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(userQuotas{"once": {"producer_byte_rate": 2}}, p.describe()); diff != "" {
		t.Error(diff)
	}
	results = p.alterAll(1, false,
		message.AlterClientQuotasEntry{Entity: entityOf(named("user", "a"), named("client-id", "b")), Ops: ops(set(kafka.ProducerByteRate, 1))},
		message.AlterClientQuotasEntry{Entity: entityOf(named("client-id", "b"), named("user", "a")), Ops: ops(set(kafka.ProducerByteRate, 1))})
	if len(results) != 1 || results[0].ErrorCode != kafka.InvalidRequest {
		t.Errorf("one entity in two orders: %+v", results)
	}
}

func TestValidateOnlyChangesNothing(t *testing.T) {
	t.Parallel()
	bothModels(t, testValidateOnlyChangesNothing)
}

func testValidateOnlyChangesNothing(t *testing.T, model func(*broker.Config)) {
	p := dial(t, brokertest.Start(t, model).Plain)
	p.alter("alice", set(kafka.ProducerByteRate, 1))
	for _, o := range [][]message.AlterClientQuotasOp{
		ops(set(kafka.ConsumerByteRate, 2)), ops(set(kafka.ProducerByteRate, 2)), ops(unset(kafka.ProducerByteRate)),
	} {
		if got := p.alterAll(1, true, entry("alice", o...)); got[0].ErrorCode != 0 {
			t.Errorf("%+v: %s", o, got[0].ErrorCode)
		}
	}
	if got := p.alterAll(1, false); len(got) != 0 {
		t.Errorf("empty request: got %d results, want 0", len(got))
	}
	if diff := cmp.Diff(userQuotas{"alice": {"producer_byte_rate": 1}}, p.describe()); diff != "" {
		t.Error(diff)
	}
}

func TestDescribeFilters(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	p.alter("a", set(kafka.ProducerByteRate, 1))
	p.alter("b", set(kafka.RequestPercentage, 2))
	a, both := userQuotas{"a": {"producer_byte_rate": 1}}, userQuotas{"a": {"producer_byte_rate": 1}, "b": {"request_percentage": 2}}
	for _, c := range []struct {
		name   string
		filter []message.DescribeClientQuotasComponent
		want   userQuotas // nil if an error is expected
		code   kafka.Code
	}{
		{"nothing", nil, both, 0},
		{"one user", filter(match("user", matchExact, "a")), a, 0},
		{"an unknown user", filter(match("user", matchExact, "c")), userQuotas{}, 0},
		{"an empty name", filter(match("user", matchExact, "")), userQuotas{}, 0},
		{"another letter case", filter(match("user", matchExact, "A")), userQuotas{}, 0},
		{"any user", filter(match("user", matchAny)), both, 0},
		{"the default user", filter(match("user", matchDefault)), userQuotas{}, 0},
		{"a client id", filter(match("client-id", matchExact, "a")), userQuotas{}, 0},
		{"any client id", filter(match("client-id", matchAny)), userQuotas{}, 0},
		{"any address", filter(match("ip", matchAny)), userQuotas{}, 0},
		{"user and client id", filter(match("user", matchExact, "a"), match("client-id", matchAny)), userQuotas{}, 0},
		{"user and address", filter(match("user", matchExact, "a"), match("ip", matchAny)), userQuotas{}, 0},
		{"empty type", filter(match("", matchExact, "a")), nil, kafka.InvalidRequest},
		{"unknown type", filter(match("group", matchExact, "a")), nil, kafka.UnsupportedVersion},
		{"type twice", filter(match("user", matchExact, "a"), match("user", matchExact, "b")), nil, kafka.InvalidRequest},
		{"exact without a name", filter(match("user", matchExact)), nil, kafka.InvalidRequest},
		{"default with a name", filter(match("user", matchDefault, "a")), nil, kafka.InvalidRequest},
		{"default with an empty name", filter(match("client-id", matchDefault, "")), nil, kafka.InvalidRequest},
		{"any with a name", filter(match("user", matchAny, "a")), nil, kafka.InvalidRequest},
		{"unknown match", filter(match("user", 3)), nil, kafka.InvalidRequest},
		{"negative match", filter(match("user", -1)), nil, kafka.InvalidRequest},
		{"first error wins", filter(match("group", 9), match("", 0)), nil, kafka.UnsupportedVersion},
	} {
		for version := range int16(2) {
			for _, strict := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, version %d, strict %v", c.name, version, strict), func(t *testing.T) {
					p.t = t
					resp := p.describeAll(version, strict, c.filter...)
					if resp.ErrorCode != c.code {
						t.Fatalf("got %s %s, want %s", resp.ErrorCode, deref(resp.ErrorMessage), c.code)
					}
					if c.want == nil {
						if resp.Entries != nil || deref(resp.ErrorMessage) == "" {
							t.Errorf("entries %+v, message %q with an error", resp.Entries, deref(resp.ErrorMessage))
						}
						return
					}
					if diff := cmp.Diff(c.want, p.valuesOf(resp)); diff != "" || resp.Entries == nil {
						t.Error(diff)
					}
				})
			}
		}
	}
}

func TestQuotaNamesRoundTrip(t *testing.T) {
	t.Parallel()
	bothModels(t, testQuotaNamesRoundTrip)
}

func testQuotaNamesRoundTrip(t *testing.T, model func(*broker.Config)) {
	p := dial(t, brokertest.Start(t, model).Plain)
	names := []string{"CN=app1", "CN=app1,O=x", "a/b", "a%2Fb", "a b", "\u00fc", "../x", "a\x00b", " ", strings.Repeat("n", 4096)}
	c := config.Default()
	if model(&c); c.Quota.Model == "kafka" { // the user model refuses these; see TestChangeWithoutEffectIsRefusedOrLogged
		names = append(names, "*", "<default>")
	}
	want := userQuotas{}
	for i, name := range names {
		p.alter(name, set(kafka.ProducerByteRate, float64(i+1)))
		want[name] = map[string]float64{"producer_byte_rate": float64(i + 1)}
	}
	if diff := cmp.Diff(want, p.describe()); diff != "" {
		t.Error(diff)
	}
	for i, name := range names {
		if got := p.describe(match("user", matchExact, name)); len(got) != 1 || got[name]["producer_byte_rate"] != float64(i+1) {
			t.Errorf("%.20q: got %v", name, got)
		}
	}
}

func TestConcurrentQuotaAlterations(t *testing.T) {
	t.Parallel()
	bothModels(t, testConcurrentQuotaAlterations)
}

func testConcurrentQuotaAlterations(t *testing.T, model func(*broker.Config)) {
	b := brokertest.Start(t, model)
	var writers sync.WaitGroup
	for w := range 20 {
		p := dial(t, b.Plain)
		writers.Go(func() {
			key := []string{kafka.ProducerByteRate, kafka.ConsumerByteRate}[w%2]
			for range 20 {
				resp := call[message.AlterClientQuotasResponse](p, 1, &message.AlterClientQuotasRequest{
					Entries: []message.AlterClientQuotasEntry{entry(fmt.Sprint("user-", w/2), set(key, float64(w+1)))},
				})
				if resp.Entries[0].ErrorCode != 0 {
					t.Errorf("writer %d: %s", w, resp.Entries[0].ErrorCode)
				}
			}
		})
	}
	writers.Wait()
	got := dial(t, b.Plain).describe()
	for u := range 10 {
		want := map[string]float64{kafka.ProducerByteRate: float64(2*u + 1), kafka.ConsumerByteRate: float64(2*u + 2)}
		if diff := cmp.Diff(want, got[fmt.Sprint("user-", u)]); diff != "" {
			t.Errorf("user-%d lost an update: %s", u, diff)
		}
	}
}

// In the user model, an alteration copies the file's quotas into an override. Removing
// the override's last key restores the file's quotas.
func TestUserModelOverrideCopiesBase(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, withCredentials(t, `{"version":1,"users":[`+
		`{"username":"alice","authType":"plain","plainPassword":"a","quotas":{"producerMaxByteRatePerBroker":1000,"consumerMaxByteRatePerBroker":2000}}]}`))
	p := dial(t, b.Plain)
	alice := func(step string, want map[string]float64) {
		t.Helper()
		if diff := cmp.Diff(want, p.describe(match("user", matchExact, "alice"))["alice"]); diff != "" {
			t.Errorf("%s: %s", step, diff)
		}
	}
	alice("at first", map[string]float64{"producer_byte_rate": 1000, "consumer_byte_rate": 2000})
	p.alter("alice", set(kafka.ProducerByteRate, 5))
	alice("one key altered", map[string]float64{"producer_byte_rate": 5, "consumer_byte_rate": 2000})
	p.alter("alice", unset(kafka.ProducerByteRate))
	alice("one key removed", map[string]float64{"consumer_byte_rate": 2000})
	p.alter("alice", unset(kafka.ConsumerByteRate))
	alice("the last key removed", map[string]float64{"producer_byte_rate": 1000, "consumer_byte_rate": 2000})
	p.alter("alice", unset(kafka.ConsumerByteRate))
	alice("one of the file's keys removed", map[string]float64{"producer_byte_rate": 1000})
}

func TestUserModelOverridesAreNotPersisted(t *testing.T) {
	t.Parallel()
	onDisk := withTempDataDir(t)
	b := brokertest.Start(t, onDisk)
	dial(t, b.Plain).alter("alice", set(kafka.ProducerByteRate, 5))
	b.Stop()
	if got := dial(t, brokertest.Start(t, onDisk).Plain).describe(); len(got) != 0 {
		t.Errorf("quotas after restart = %v, want none", got)
	}
}

// Authorization precedes validation: even invalid entries get
// CLUSTER_AUTHORIZATION_FAILED.
func TestQuotasNeedAuthorization(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, withCredentials(t, `{"users":[{"username":"root","authType":"plain","plainPassword":"r"}]}`), func(c *broker.Config) {
		c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:root"}}
	})
	p := dial(t, b.Plain)
	for version := range int16(2) {
		results := p.alterAll(version, false, entry("a", set("bogus", -1)), entry("a"), entry("", set(kafka.ProducerByteRate, 1)))
		if len(results) != 3 {
			t.Fatalf("got %d results, want 3", len(results))
		}
		for i, a := range results {
			if a.ErrorCode != kafka.ClusterAuthorizationFailed || deref(a.ErrorMessage) == "" {
				t.Errorf("entry %d: got %s", i, a.ErrorCode)
			}
		}
		resp := p.describeAll(version, false, match("", 9))
		if resp.ErrorCode != kafka.ClusterAuthorizationFailed || resp.ErrorMessage != nil || resp.Entries != nil {
			t.Errorf("describe: %+v", resp)
		}
	}
	root := dialAs(t, b.SASL, "root", "r")
	root.alter("a", set(kafka.ProducerByteRate, 1))
	if got := root.describe(); len(got) != 1 {
		t.Errorf("describe as super user = %v, want one entity", got)
	}
}
