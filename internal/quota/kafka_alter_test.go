package quota

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/test/soak"
)

func TestKafkaAlterRejectsInvalidEntries(t *testing.T) {
	empty := ""
	const producer, connection = kafka.ProducerByteRate, kafka.ConnectionCreationRate
	for _, c := range []struct {
		name       string
		components []model.Component
		ops        []model.Op
		wantErr    string
	}{
		{"set twice", user("u"), []model.Op{set(producer, 1), set(producer, 2)}, "duplicate quota key"},
		{"set and removed", user("u"), []model.Op{set(producer, 1), remove(producer)}, "duplicate quota key"},
		{"unknown, removed twice", user("u"), []model.Op{remove("bogus"), remove("bogus")}, "duplicate quota key bogus"},
		{"no components", nil, nil, "needs a component"},
		{"unknown type", parts("group=g"), nil, `unhandled entity type "group"`},
		{"unknown type with a known one", parts("user=a, group=g"), nil, `unhandled entity type "group"`},
		{"capitals", parts("IP=1.2.3.4"), nil, `unhandled entity type "IP"`},
		{"empty type", []model.Component{{}}, nil, `unhandled entity type ""`},
		{"empty name", []model.Component{{Type: "client-id", Name: &empty}}, nil, "empty client-id unsupported"},
		{"empty ip", []model.Component{{Type: "ip", Name: &empty}}, nil, "empty ip unsupported"},
		{"ip and user", parts("ip=1.2.3.4, user=u"), []model.Op{set(connection, 1)}, "Invalid quota entity combination"},
		{"defaults", parts("ip, client-id"), nil, "Invalid quota entity combination"},
		{"bad ip", parts("ip=not-an-ip!"), []model.Op{set(connection, 1)}, `"not-an-ip!" is not a valid IP or resolvable host`},
		{"bad ip before bad key", parts("ip=not a host"), []model.Op{set(producer, 1)}, "is not a valid IP or resolvable host"},
		{"unknown key", user("u"), []model.Op{set("bogus", 1)}, `unknown quota key "bogus"`},
		{"scram mechanism", user("u"), []model.Op{set("SCRAM-SHA-256", 1)}, "SCRAM-SHA-256"},
		{"ip key on a user", user("u"), []model.Op{set(connection, 5)}, `quota key "connection_creation_rate" applies only to IP addresses; valid keys for users and client IDs: producer_byte_rate, `},
		{"user key on an ip", parts("ip=1.2.3.4"), []model.Op{set(producer, 5)}, `quota key "producer_byte_rate" applies only to users and client IDs; valid keys for IP addresses: connection_creation_rate`},
		{"bad key before bad value", user("u"), []model.Op{set("bogus", -1)}, "bogus"},
		{"valid and invalid operation", user("u"), []model.Op{set(producer, 5), set("bogus", 1)}, "bogus"},
		{"zero value", parts("user, client-id"), []model.Op{set(producer, 0)}, "above zero"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := newKafka()
			for _, validateOnly := range []bool{true, false} {
				r := e.Alter(context.Background(), time.Now(), []Alteration{{c.components, c.ops}}, validateOnly)[0]
				if code(r.Err) != kafka.InvalidRequest || !strings.Contains(r.Err.Message, c.wantErr) {
					t.Errorf("got %v, want 42 with %q", r.Err, c.wantErr)
				}
				if diff := cmp.Diff(c.components, r.Components); diff != "" && len(c.components) > 0 {
					t.Errorf("echo (-want +got):\n%s", diff)
				}
			}
			if got := allDescribed(t, e, model.Filter{}); got != "" || len(e.accounts.all) > 0 {
				t.Errorf("stored %q, %d accounts", got, len(e.accounts.all))
			}
		})
	}
}

func TestKafkaValues(t *testing.T) {
	const above, fraction, large, finite, one = "above zero", "fraction", "too large", "finite", "at least one"
	for _, c := range []struct {
		value                  float64
		bytes, rate, connected string // part of the expected error; "" if valid
	}{
		{1, "", "", ""}, {1000, "", "", ""},
		{0, above, above, above}, {math.Copysign(0, -1), above, above, above}, {-1, above, above, above},
		{0.5, fraction, "", fraction}, {1.5, fraction, "", fraction}, {10000.5, fraction, "", fraction},
		{1e-7, one, "", one}, {1e-6, one, "", one}, {2e-6, fraction, "", fraction},
		{1000.0000005, "", "", ""}, {999.9999995, fraction, "", fraction},
		{2147483647, "", "", ""}, {2147483648, "", "", large}, {1 << 63, "", "", large},
		{math.Nextafter(1<<63, math.Inf(1)), large, "", large}, {1e300, large, "", large},
		{math.NaN(), finite, finite, finite}, {math.Inf(1), finite, finite, finite}, {math.Inf(-1), finite, finite, finite},
	} {
		for key, wantErr := range map[string]string{
			kafka.ProducerByteRate: c.bytes, kafka.ConsumerByteRate: c.bytes,
			kafka.RequestPercentage: c.rate, kafka.ControllerMutationRate: c.rate, kafka.ConnectionCreationRate: c.connected,
		} {
			t.Run(fmt.Sprintf("%s=%g", key, c.value), func(t *testing.T) {
				e, entity := newKafka(), "client-id=c"
				if key == kafka.ConnectionCreationRate {
					entity = "ip=1.2.3.4"
				}
				r := alter(e, parts(entity), set(key, c.value))
				if wantErr == "" {
					if r.Err != nil || r.New[key] != c.value {
						t.Errorf("got %v, stored %g", r.Err, r.New[key])
					}
				} else if code(r.Err) != kafka.InvalidRequest || !strings.Contains(r.Err.Message, wantErr) || !strings.Contains(r.Err.Message, key) {
					t.Errorf("got %v, want 42 with %q", r.Err, wantErr)
				}
			})
		}
	}
	if r := alter(newKafka(), parts("ip"), set(kafka.ConnectionCreationRate, 1<<31)); !strings.Contains(r.Err.Message, "32-bit") {
		t.Errorf("got %v", r.Err)
	}
	if r := alter(newKafka(), user("u"), set(kafka.ProducerByteRate, 1e300)); !strings.Contains(r.Err.Message, "64-bit") {
		t.Errorf("got %v", r.Err)
	}
}

func TestKafkaSequence(t *testing.T) {
	e := newKafka()
	const pair = "user=user with spaces, client-id=<default>"
	producer, consumer, request := kafka.ProducerByteRate, kafka.ConsumerByteRate, kafka.RequestPercentage
	for _, step := range []struct {
		ops  []model.Op
		want string
	}{
		{nil, ""},
		{[]model.Op{set(producer, 10000), set(consumer, 20000)}, "consumer_byte_rate=20000 producer_byte_rate=10000"},
		{[]model.Op{set(producer, 15000)}, "consumer_byte_rate=20000 producer_byte_rate=15000"},
		{[]model.Op{remove(producer)}, "consumer_byte_rate=20000"},
		{[]model.Op{remove(request)}, "consumer_byte_rate=20000"},
		{[]model.Op{remove("bogus")}, "consumer_byte_rate=20000"},
		{[]model.Op{remove(kafka.ConnectionCreationRate)}, "consumer_byte_rate=20000"},
		{[]model.Op{set(producer, 5000)}, "consumer_byte_rate=20000 producer_byte_rate=5000"},
		{[]model.Op{set(producer, 20000), remove(consumer), set(request, 12.3)}, "producer_byte_rate=20000 request_percentage=12.3"},
	} {
		if r := alter(e, parts(pair), step.ops...); r.Err != nil {
			t.Fatalf("%v: %v", step.ops, r.Err)
		}
		want := ""
		if step.want != "" {
			want = `user "user with spaces", client-id "<default>": ` + step.want
		}
		for _, text := range []string{"", "user=user with spaces", pair} {
			if got := allDescribed(t, e, filter(text, text == pair)); got != want {
				t.Errorf("after %v: %q finds %q, want %q", step.ops, text, got, want)
			}
		}
		if got := allDescribed(t, e, filter("client-id default", false)); got != "" {
			t.Errorf("the default filter finds %q", got)
		}
	}
	before := allDescribed(t, e, model.Filter{})
	for _, ops := range [][]model.Op{
		{set(consumer, 1)}, {set(producer, 1)}, {remove(producer)}, {set(consumer, 1), remove(producer), set(request, 2)},
	} {
		r := e.Alter(context.Background(), time.Now(), []Alteration{{parts(pair), ops}}, true)
		if codes(r) != "0" || allDescribed(t, e, model.Filter{}) != before {
			t.Errorf("validate only: %s, then %q", codes(r), allDescribed(t, e, model.Filter{}))
		}
	}
	alter(e, parts(pair), remove(producer), remove(request))
	if got := allDescribed(t, e, model.Filter{}); got != "" || len(e.configuredEntities()) != 0 {
		t.Errorf("left over: %q", got)
	}
}

func (e *Enforcer) configuredEntities() (all []kafka.Entity) {
	for _, a := range e.accounts.all {
		if a.configured {
			all = append(all, a.owner)
		}
	}
	return all
}

// As in Kafka, component order does not matter and the last name of a repeated type
// wins.
func TestKafkaOneResultPerEntity(t *testing.T) {
	e, producer := newKafka(), kafka.ProducerByteRate
	results := e.Alter(context.Background(), time.Now(), []Alteration{
		{parts("user=a"), []model.Op{set(producer, 1)}},
		{parts("user=b"), []model.Op{set(producer, -1)}},
		{parts("client-id=c, user"), []model.Op{set(producer, 3)}},
		{parts("user=d, client-id=x"), []model.Op{set(producer, 4)}},
		{parts("client-id=x, user=d"), []model.Op{set(producer, 4)}},
		{parts("user=e, user=f"), []model.Op{set(producer, 5)}},
		{parts("user=, user=g"), []model.Op{set(producer, 6)}},
		{parts("user=g, user="), []model.Op{set(producer, 7)}},
		{parts("user=h, client-id=y, user"), []model.Op{set(producer, 8)}},
		{parts("user=a, user=b"), []model.Op{set(producer, 9)}},
	}, false)
	var got []string
	for _, r := range results {
		got = append(got, fmt.Sprintf("%s %d", model.FormatComponents(r.Components), code(r.Err)))
	}
	want := []string{
		`user "a" 0`, `user "b" 42`, `client-id "c", user-default 0`, `user "d", client-id "x" 42`, `user "f" 0`, `user "g" 0`,
		`user "" 42`, `user-default, client-id "y" 0`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
	stored := strings.Join([]string{
		`user "a": producer_byte_rate=1`, `user "f": producer_byte_rate=5`, `user "g": producer_byte_rate=6`,
		`user-default, client-id "c": producer_byte_rate=3`, `user-default, client-id "y": producer_byte_rate=8`,
	}, "\n")
	if got := allDescribed(t, e, model.Filter{}); got != stored {
		t.Errorf("stored\n%s\nwant\n%s", got, stored)
	}
	if got := allDescribed(t, e, filter("user default, client-id=c", true)); got != `user-default, client-id "c": producer_byte_rate=3` {
		t.Errorf("strict filter: got %q", got)
	}
}

// A quadratic duplicate check would take an hour here and time out.
func TestEntityOfManyComponents(t *testing.T) {
	soak.NeverRaced(t)
	all := make([]model.Component, 1<<20)
	for i := range all {
		all[i].Type = strconv.Itoa(1<<24 + i)
	}
	r := alter(newKafka(), append(all, all...), set(kafka.ProducerByteRate, 1))
	if code(r.Err) != kafka.InvalidRequest || !strings.Contains(r.Err.Message, strconv.Quote(all[0].Type)) || len(r.Components) != len(all) {
		t.Errorf("got %v, with %d components", r.Err, len(r.Components))
	}
}

// As in Kafka, unchanged values do not count toward the limit of 10,000.
func TestKafkaChangeLimit(t *testing.T) {
	entries := func(n int) (all []Alteration) {
		for i := range n {
			all = append(all, Alteration{user(fmt.Sprint("u", i)), []model.Op{set(kafka.ProducerByteRate, 1), set(kafka.ControllerMutationRate, 2), remove("bogus")}})
		}
		return all
	}
	e := newKafka()
	for _, validateOnly := range []bool{true, false} {
		for _, r := range e.Alter(context.Background(), time.Now(), entries(5001), validateOnly) {
			if code(r.Err) != kafka.PolicyViolation {
				t.Fatalf("got %v, want 44", r.Err)
			}
		}
	}
	if len(e.accounts.all) != 0 {
		t.Error("something was stored")
	}
	for _, n := range []int{5000, 5001} { // the same again, and one entity more
		for _, r := range e.Alter(context.Background(), time.Now(), entries(n), false) {
			if r.Err != nil {
				t.Fatalf("%d entities: %v", n, r.Err)
			}
		}
	}
}

// In the kafka model an override hides base quotas key by key, and base quotas cannot be
// removed.
func TestBaseAndOverride(t *testing.T) {
	e, producer, consumer := newKafka(), kafka.ProducerByteRate, kafka.ConsumerByteRate
	e.SetCredentials(map[string]model.Limits{"alice": {producer: 100, consumer: 200}}, nil)
	if got := allDescribed(t, e, filter("user=alice", true)); got != `user "alice": consumer_byte_rate=200 producer_byte_rate=100` {
		t.Errorf("got %q", got)
	}
	r := alter(e, user("alice"), remove(consumer), set(producer, 1))
	if code(r.Err) != 42 || !strings.Contains(r.Err.Message, "consumer_byte_rate of user alice comes from the credentials file: change it there") {
		t.Errorf("got %v", r.Err)
	}
	r = alter(e, user("alice"), set(producer, 150), set(kafka.RequestPercentage, 5))
	if diff := cmp.Diff(Result{Components: user("alice"), Old: model.Limits{producer: 100, consumer: 200},
		New: model.Limits{producer: 150, consumer: 200, kafka.RequestPercentage: 5}}, r); diff != "" {
		t.Errorf("result (-want +got):\n%s", diff)
	}
	c := e.Client("alice", "")
	if limitOf(c, model.Produce) != 150 || limitOf(c, model.Fetch) != 200 {
		t.Errorf("unexpected limits: produce %g, fetch %g", limitOf(c, model.Produce), limitOf(c, model.Fetch))
	}
	if changed, hidden := e.SetCredentials(map[string]model.Limits{"alice": {producer: 101, consumer: 201}, "bob": {consumer: 1}}, nil); changed != 2 || hidden != 1 {
		t.Errorf("changed %d, hidden %d, want 2, 1", changed, hidden)
	}
	if limitOf(c, model.Produce) != 150 || limitOf(c, model.Fetch) != 201 {
		t.Errorf("unexpected limits: produce %g, fetch %g", limitOf(c, model.Produce), limitOf(c, model.Fetch))
	}
	alter(e, user("alice"), remove(producer))
	if limitOf(c, model.Produce) != 101 {
		t.Errorf("limit = %g, want the base quota of 101", limitOf(c, model.Produce))
	}
	e.SetCredentials(nil, nil) // overrides survive the user's removal from the file
	if got := allDescribed(t, e, model.Filter{}); got != `user "alice": request_percentage=5` || limitOf(c, model.Produce) != 0 || limitOf(c, model.Request) != 5*model.Percent {
		t.Errorf("got %q", got)
	}
}

func TestUserModelWarnsOnceAboutPersistence(t *testing.T) {
	core, logged := observer.New(zap.WarnLevel)
	e := New(model.User(), DefaultOptions(), zap.New(core), nil)
	alter(e, user("u"), remove(kafka.ProducerByteRate))
	alter(e, user("u"), set(kafka.ProducerByteRate, -1))
	e.Alter(context.Background(), time.Now(), []Alteration{{user("u"), []model.Op{set(kafka.ProducerByteRate, 1)}}}, true)
	if logged.Len() != 0 {
		t.Errorf("logged %v", logged.All())
	}
	for i := range 3 {
		alter(e, user("u"), set(kafka.ProducerByteRate, float64(i+1)))
	}
	if logged.Len() != 1 || !strings.Contains(logged.All()[0].Message, "quota.model=kafka") {
		t.Errorf("logged %v", logged.All())
	}
}
