package quotaapi_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

func describe(c *Peer, strict bool, components ...string) *message.DescribeClientQuotasResponse {
	c.T.Helper()
	req := &message.DescribeClientQuotasRequest{Strict: strict, Components: []message.DescribeClientQuotasComponent{}}
	for _, s := range components {
		req.Components = append(req.Components, Component(s))
	}
	resp := new(message.DescribeClientQuotasResponse)
	c.Get(kafka.KeyDescribeClientQuotas, 1, req, resp)
	return resp
}

// quotaLines formats each entry of a response as one line.
func quotaLines(resp *message.DescribeClientQuotasResponse) []string {
	lines := []string{}
	for _, e := range resp.Entries {
		line := ""
		for _, p := range e.Entity {
			line += p.EntityType + "=" + Deref(p.EntityName)
		}
		for _, v := range e.Values {
			line += fmt.Sprintf(" %s=%v", v.Key, v.Value)
		}
		lines = append(lines, line)
	}
	return lines
}

// withBase returns a fixture with base quotas for alice and bob, and a connection.
func withBase(t *testing.T, opts ...func(*Setup)) (*Fixture, *Peer) {
	r := NewFixture(t, opts...)
	r.Quotas.SetCredentials(map[string]model.Limits{
		"alice": {kafka.ProducerByteRate: 1000, kafka.ConsumerByteRate: 2000},
		"bob":   {kafka.RequestPercentage: 50},
	}, nil)

	return r, r.Connect(PlainListener)
}

const aliceBase, bobBase = "user=alice consumer_byte_rate=2000 producer_byte_rate=1000", "user=bob request_percentage=50"

func TestUserModelDescribes(t *testing.T) {
	_, c := withBase(t)
	for _, f := range []struct {
		name       string
		components []string
		strict     bool
		want       []string
	}{
		{"exact", []string{"user=alice"}, false, []string{aliceBase}},
		{"exact and strict", []string{"user=alice"}, true, []string{aliceBase}},
		{"exact is case-sensitive", []string{"user=Alice"}, false, []string{}},
		{"exact, empty name", []string{"user="}, false, []string{}},
		{"any", []string{"user:any"}, false, []string{aliceBase, bobBase}},
		{"any and strict", []string{"user:any"}, true, []string{aliceBase, bobBase}},
		{"no component", nil, false, []string{aliceBase, bobBase}},
		{"no component, strict", nil, true, []string{aliceBase, bobBase}},
		{"default user", []string{"user:default"}, false, []string{}},
		{"client", []string{"client-id=alice"}, false, []string{}},
		{"any client", []string{"client-id:any"}, false, []string{}},
		{"default client", []string{"client-id:default"}, false, []string{}},
		{"ip", []string{"ip=1.2.3.4"}, false, []string{}},
		{"user and client", []string{"user=alice", "client-id=c"}, false, []string{}},
		{"user and any client", []string{"user=alice", "client-id:any"}, true, []string{}},
	} {
		t.Run(f.name, func(t *testing.T) {
			resp := describe(c, f.strict, f.components...)
			if resp.ErrorCode != 0 || Deref(resp.ErrorMessage) != "" || resp.Entries == nil {
				t.Errorf("got %d %q, entries %v", resp.ErrorCode, Deref(resp.ErrorMessage), resp.Entries)
			}
			if diff := cmp.Diff(f.want, quotaLines(resp)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestMalformedFilters(t *testing.T) {
	_, c := withBase(t)
	for _, f := range []struct {
		name       string
		components []string
		code       kafka.Code
	}{
		{"empty type", []string{"=alice"}, 42},
		{"unknown type", []string{"group=alice"}, 35},
		{"exact without a name", []string{"user:exact"}, 42},
		{"default with a name", []string{"user:default="}, 42},
		{"any with a name", []string{"user:any=alice"}, 42},
		{"a type twice", []string{"user=alice", "user=bob"}, 42},
		{"unknown match type", []string{"user:seven"}, 42},
		{"negative match type", []string{"user:below=alice"}, 42},
		{"first error wins", []string{"user=alice", "group=a", "user=bob"}, 35},
	} {
		t.Run(f.name, func(t *testing.T) {
			resp := describe(c, false, f.components...)
			if resp.ErrorCode != f.code || resp.ErrorMessage == nil || *resp.ErrorMessage == "" || resp.Entries != nil {
				t.Errorf("got %d %q, entries %v", resp.ErrorCode, Deref(resp.ErrorMessage), resp.Entries)
			}
		})
	}
}

func TestUserModelAlters(t *testing.T) {
	type entries = []message.AlterClientQuotasEntry
	const key = kafka.ProducerByteRate
	for _, a := range []struct {
		name    string
		entries entries
		want    []string
		after   []string
	}{
		{"a named user", entries{Entry("user=carol", key, 5.0)}, []string{"user=carol 0"}, []string{aliceBase, bobBase, "user=carol producer_byte_rate=5"}},
		{"other entities", entries{Entry("user", key, 5.0), Entry("client-id=c", key, 5.0), Entry("client-id", key, 5.0), Entry("ip=1.2.3.4", key, 5.0),
			Entry("user=a client-id=c", key, 5.0), Entry("", key, 5.0), Entry("group=g", key, 5.0), Entry("user=", key, 5.0)},
			[]string{"user=(null) 42", "client-id=c 42", "client-id=(null) 42", "ip=1.2.3.4 42", "user=a client-id=c 42", " 42", "group=g 42", "user= 42"}, []string{aliceBase, bobBase}},
		{"all keys", entries{Entry("user=c", key, 5.0, kafka.ConsumerByteRate, 6.0, kafka.RequestPercentage, 12.5)}, []string{"user=c 0"},
			[]string{aliceBase, bobBase, "user=c consumer_byte_rate=6 producer_byte_rate=5 request_percentage=12.5"}},
		{"unknown keys", entries{Entry("user=a", "bogus", 1.0), Entry("user=b", "-bogus"), Entry("user=c", kafka.ControllerMutationRate, 1.0), Entry("user=d", kafka.ConnectionCreationRate, 1.0)},
			[]string{"user=a 40", "user=b 40", "user=c 40", "user=d 40"}, []string{aliceBase, bobBase}},
		{"bad values", entries{Entry("user=a", key, 0.0), Entry("user=b", key, -1.0), Entry("user=c", key, 1.5), Entry("user=d", key, math.NaN()), Entry("user=e", key, math.Inf(1)),
			Entry("user=f", key, 1e300), Entry("user=g", kafka.RequestPercentage, -0.5), Entry("user=h", kafka.RequestPercentage, math.NaN())},
			[]string{"user=a 42", "user=b 42", "user=c 42", "user=d 42", "user=e 42", "user=f 42", "user=g 42", "user=h 42"}, []string{aliceBase, bobBase}},
		{"boundary values", entries{Entry("user=c", key, 1000.0000005), Entry("user=d", kafka.RequestPercentage, 250.0)}, []string{"user=c 0", "user=d 0"},
			[]string{aliceBase, bobBase, "user=c producer_byte_rate=1000.0000005", "user=d request_percentage=250"}},
		{"an entry is all or nothing", entries{Entry("user=c", key, 5.0, "bogus", 1.0), Entry("user=d", key, 5.0)}, []string{"user=c 40", "user=d 0"},
			[]string{aliceBase, bobBase, "user=d producer_byte_rate=5"}},
		{"entity is checked before operations", entries{Entry("client-id=c", "bogus", 0.0)}, []string{"client-id=c 42"}, []string{aliceBase, bobBase}},
		{"key is checked before value", entries{Entry("user=c", "bogus", -1.0)}, []string{"user=c 40"}, []string{aliceBase, bobBase}},
		{"merged with the file", entries{Entry("user=alice", key, 5.0)}, []string{"user=alice 0"}, []string{"user=alice consumer_byte_rate=2000 producer_byte_rate=5", bobBase}},
		{"one key of the file removed", entries{Entry("user=alice", "-"+key)}, []string{"user=alice 0"}, []string{"user=alice consumer_byte_rate=2000", bobBase}},
		{"removing the last key restores the base quota", entries{Entry("user=bob", "-"+kafka.RequestPercentage)}, []string{"user=bob 0"}, []string{aliceBase, bobBase}},
		{"an unset key removed", entries{Entry("user=c", "-"+key)}, []string{"user=c 0"}, []string{aliceBase, bobBase}},
		{"an entity twice", entries{Entry("user=c", key, 5.0), Entry("user=d", key, 5.0), Entry("user=c", key, 6.0)}, []string{"user=c 42", "user=d 0"},
			[]string{aliceBase, bobBase, "user=d producer_byte_rate=5"}},
		{"a key twice", entries{Entry("user=c", key, 5.0, "-"+key)}, []string{"user=c 42"}, []string{aliceBase, bobBase}},
		{"nothing", nil, nil, []string{aliceBase, bobBase}},
	} {
		t.Run(a.name, func(t *testing.T) {
			_, c := withBase(t)
			before := quotaLines(describe(c, false))
			if diff := cmp.Diff(a.want, Alter(c, true, a.entries...)); diff != "" {
				t.Error("validate only: ", diff)
			}
			if diff := cmp.Diff(before, quotaLines(describe(c, false))); diff != "" {
				t.Error("validate only changed something: ", diff)
			}
			if diff := cmp.Diff(a.want, Alter(c, false, a.entries...)); diff != "" {
				t.Error(diff)
			}
			if diff := cmp.Diff(a.after, quotaLines(describe(c, false))); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// An override hides all base quotas of its user, including later changes, until its last
// key is removed.
func TestOverrideOverFile(t *testing.T) {
	r, c := withBase(t)
	Alter(c, false, Entry("user=alice", kafka.ProducerByteRate, 5.0))
	r.Quotas.SetCredentials(map[string]model.Limits{"alice": {kafka.ConsumerByteRate: 7}}, nil)
	if diff := cmp.Diff([]string{"user=alice consumer_byte_rate=2000 producer_byte_rate=5"}, quotaLines(describe(c, false, "user=alice"))); diff != "" {
		t.Error(diff)
	}
	Alter(c, false, Entry("user=alice", "-"+kafka.ProducerByteRate, "-"+kafka.ConsumerByteRate))
	if diff := cmp.Diff([]string{"user=alice consumer_byte_rate=7"}, quotaLines(describe(c, false, "user=alice"))); diff != "" {
		t.Error(diff)
	}
}

// A quota change applies to existing connections before the response is sent.
func TestAlterReachesLiveBuckets(t *testing.T) {
	r := NewFixture(t)
	c := r.Connect(PlainListener)
	call := &request.Call{Session: c.Session.(*request.Session), Header: codec.RequestHeader{ClientID: "tester"}}
	payer := call.Quotas()
	if throttle := payer.Charge(model.Produce, 1<<20, time.Now()); throttle.Muted() {
		t.Fatal("throttled without a quota")
	}
	Alter(c, false, Entry("user=ANONYMOUS", kafka.ProducerByteRate, 1000.0))
	if throttle := payer.Charge(model.Produce, 11000, time.Now()); throttle.Millis() < 9000 || throttle.Millis() > 10000 {
		t.Errorf("throttled for %d ms, want about 10000", throttle.Millis())
	}
	Alter(c, false, Entry("user=ANONYMOUS", "-"+kafka.ProducerByteRate))
	if throttle := payer.Charge(model.Produce, 1<<20, time.Now()); throttle.Muted() {
		t.Error("throttled by a removed quota")
	}
}

func TestQuotasNeedPermission(t *testing.T) {
	r := NewFixture(t, WithAuthorizer())
	c := r.Connect(PlainListener)
	// The filter is malformed, but authorization comes first.
	resp := describe(c, false, "group=x")
	if resp.ErrorCode != kafka.ClusterAuthorizationFailed || resp.ErrorMessage != nil || resp.Entries != nil {
		t.Errorf("got %+v", resp)
	}
	got := Alter(c, false, Entry("user=a", "bogus", 1.0), Entry("client-id"), Entry("user=a", "bogus", 1.0))
	if diff := cmp.Diff([]string{"user=a 31", "client-id=(null) 31", "user=a 31"}, got); diff != "" {
		t.Error(diff)
	}
	if got := Alter(c, false); got != nil {
		t.Errorf("got %v", got)
	}
	if n := r.Lines.FilterMessage("quota change rejected").Len(); n != 2 { // the duplicate is suppressed
		t.Errorf("%d lines in the audit log, want 2", n)
	}
	half := NewFixture(t, WithAuthorizer("DESCRIBE_CONFIGS CLUSTER:kafka-cluster")).Connect(PlainListener)
	if resp := describe(half, false); resp.ErrorCode != 0 {
		t.Errorf("got %d", resp.ErrorCode)
	}
	if got := Alter(half, false, Entry("user=a", kafka.ProducerByteRate, 1.0)); got[0] != "user=a 31" {
		t.Errorf("got %v", got)
	}
}
