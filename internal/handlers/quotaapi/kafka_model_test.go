package quotaapi_test

import (
	"maps"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/model"
)

// The response echoes each entity once, in request order, with its components and names
// unchanged.
func TestAlterEchoesEntities(t *testing.T) {
	p := NewFixture(t, WithKafkaModel).Connect(PlainListener)
	const rate = kafka.ProducerByteRate
	got := Alter(p, false, Entry("client-id=c user=u", rate, 5.0), Entry("user client-id", rate, 5.0), Entry("client-id=<default> user", rate, 5.0),
		Entry("ip=0:0:0:0:0:0:0:1", kafka.ConnectionCreationRate, 5.0), Entry("ip=::1", kafka.ConnectionCreationRate, 5.0), Entry("user=\xff\x00", rate, 5.0),
		Entry("user=b", rate, -5.0), Entry("user=u client-id=c", rate, 6.0))
	want := []string{"client-id=c user=u 42", "user=(null) client-id=(null) 0", "client-id=<default> user=(null) 0", "ip=0:0:0:0:0:0:0:1 0", "ip=::1 0",
		"user=\xff\x00 0", "user=b 42"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	all := quotaLines(describe(p, false))
	want = []string{"user=\xff\x00 producer_byte_rate=5", "user=(null)client-id=<default> producer_byte_rate=5", "user=(null)client-id=(null) producer_byte_rate=5",
		"ip=0:0:0:0:0:0:0:1 connection_creation_rate=5", "ip=::1 connection_creation_rate=5"}
	if diff := cmp.Diff(want, all); diff != "" {
		t.Error(diff)
	}
}

// The valid entries of a request are persisted together, except with validate_only.
func TestAlterQuotasPersists(t *testing.T) {
	r := NewFixture(t, WithKafkaModel)
	p := r.Connect(PlainListener)
	Alter(p, true, Entry("user=a", kafka.ProducerByteRate, 5.0))
	if len(r.Journal.Kept) != 0 {
		t.Errorf("validate_only persisted %v", r.Journal.Kept)
	}
	Alter(p, false, Entry("user=a", kafka.ProducerByteRate, 5.0), Entry("user=b", kafka.ProducerByteRate, -5.0), Entry("client-id", kafka.ControllerMutationRate, 0.5))
	Alter(p, false, Entry("user=a", "-"+kafka.ProducerByteRate))
	want := [][]quota.Setting{
		{{Entity: kafka.UserEntity("a"), Limits: model.Limits{kafka.ProducerByteRate: 5}},
			{Entity: kafka.Entity{ClientID: kafka.EntityName{Present: true, Default: true}}, Limits: model.Limits{kafka.ControllerMutationRate: 0.5}}},
		{{Entity: kafka.UserEntity("a"), Limits: model.Limits{}}},
	}
	if diff := cmp.Diff(want, r.Journal.Kept, cmp.Comparer(sameSetting)); diff != "" {
		t.Error(diff)
	}
}

func sameSetting(a, b quota.Setting) bool {
	return a.Entity == b.Entity && a.Address == b.Address && maps.Equal(a.Limits, b.Limits)
}

// If persisting fails, the valid entries report the error and the quotas are unchanged.
func TestAlterQuotasStorageFailure(t *testing.T) {
	r := NewFixture(t, WithKafkaModel)
	p := r.Connect(PlainListener)
	Alter(p, false, Entry("user=a", kafka.ProducerByteRate, 5.0))
	before := quotaLines(describe(p, false))
	r.Journal.Fails = kafka.Hide(kafka.KafkaStorageError, os.ErrPermission)
	got := Alter(p, false, Entry("user=a", kafka.ProducerByteRate, 6.0), Entry("user=b", kafka.ProducerByteRate, -5.0), Entry("user=c", kafka.ProducerByteRate, 5.0))
	if diff := cmp.Diff([]string{"user=a 56", "user=b 42", "user=c 56"}, got); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff(before, quotaLines(describe(p, false))); diff != "" {
		t.Error(diff)
	}
	r.Journal.Fails = nil
	if diff := cmp.Diff([]string{"user=a 0"}, Alter(p, false, Entry("user=a", kafka.ProducerByteRate, 6.0))); diff != "" {
		t.Error(diff)
	}
}

// Authorization precedes validation.
func TestKafkaQuotasNeedPermission(t *testing.T) {
	p := NewFixture(t, WithKafkaModel, WithAuthorizer()).Connect(PlainListener)
	resp := describe(p, false, "group=x", "user:exact")
	if resp.ErrorCode != kafka.ClusterAuthorizationFailed || resp.ErrorMessage != nil || resp.Entries != nil {
		t.Errorf("got %+v", resp)
	}
	got := Alter(p, false, Entry("user=a", "bogus", 1.0), Entry("ip=nowhere"), Entry("user=a", "bogus", 1.0))
	if diff := cmp.Diff([]string{"user=a 31", "ip=nowhere 31", "user=a 31"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestAlterByVersion(t *testing.T) {
	for v := int16(0); v <= 1; v++ {
		p := NewFixture(t, WithKafkaModel).Connect(PlainListener)
		var resp message.AlterClientQuotasResponse
		p.Get(kafka.KeyAlterClientQuotas, v, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasEntry{Entry("user client-id=c", kafka.RequestPercentage, 0.5)}}, &resp)
		want := message.AlterClientQuotasResponse{Entries: []message.AlterClientQuotasResponseEntry{{
			Entity: []message.AlterClientQuotasResponseEntity{{EntityType: "user"}, {EntityType: "client-id", EntityName: new("c")}}}}}
		if diff := cmp.Diff(want, resp); diff != "" {
			t.Errorf("v%d: %s", v, diff)
		}
		var all message.DescribeClientQuotasResponse
		p.Get(kafka.KeyDescribeClientQuotas, v, &message.DescribeClientQuotasRequest{Components: []message.DescribeClientQuotasComponent{Component("user:default")}}, &all)
		if diff := cmp.Diff([]string{"user=(null)client-id=c request_percentage=0.5"}, quotaLines(&all)); diff != "" {
			t.Errorf("v%d: %s", v, diff)
		}
	}
}
