package request_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

// Each denial is logged at most once per 10 s, with a count of the suppressed lines.
func TestDenialsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithACLs)
		p := r.ConnectAs("alice")
		for range 3 {
			for _, name := range []string{"orders", "refunds"} {
				p.Send(kafka.KeyProduce, 9, ProduceTo(name, kafka.TopicID{}, 0, 1, Batch("a")))
			}
		}
		time.Sleep(11 * time.Second)
		p.Send(kafka.KeyProduce, 9, ProduceTo("orders", kafka.TopicID{}, 0, 1, Batch("a")))
		var got []map[string]any
		for _, line := range r.Lines.FilterMessage("denied").All() {
			reported := map[string]any{}
			for _, field := range []string{"principal", "operation", "resource", "api", "suppressed"} {
				if value, ok := line.ContextMap()[field]; ok {
					reported[field] = value
				}
			}
			got = append(got, reported)
		}
		line := func(resource string) map[string]any {
			return map[string]any{"principal": "User:alice", "operation": "WRITE", "resource": resource, "api": "Produce"}
		}
		again := line("TOPIC:orders")
		again["suppressed"] = int64(4)
		if diff := cmp.Diff([]map[string]any{line("TOPIC:orders"), line("TOPIC:refunds"), again}, got); diff != "" {
			t.Errorf("log lines (-want +got):\n%s", diff)
		}
	})
}

func TestDenialLogIsLimitedPerPrincipal(t *testing.T) {
	r := NewFixture(t, WithACLs)
	requested := &message.MetadataRequest{}
	for i := range 2000 {
		requested.Topics = append(requested.Topics, message.MetadataRequestTopic{Name: new(fmt.Sprint("topic", i))})
	}
	r.ConnectAs("alice").Send(kafka.KeyMetadata, 9, requested)
	r.Connect(PlainListener).Send(kafka.KeyProduce, 9, ProduceTo("orders", kafka.TopicID{}, 0, 1, Batch("a")))
	lines := r.Lines.FilterMessage("denied")
	if of := lines.FilterField(zap.Stringer("principal", kafka.Anonymous)).Len(); of != 1 {
		t.Errorf("got %d lines for the anonymous client, want 1", of)
	}
	if n := lines.Len(); n < 2 || n > 100 {
		t.Errorf("got %d lines, want 2 to 100", n)
	}
}

func TestImpliedIdempotentWriteLogsNoDenial(t *testing.T) {
	for mayWrite, want := range map[bool]kafka.Code{true: kafka.NoError, false: kafka.ClusterAuthorizationFailed} {
		r := NewFixture(t, WithACLs)
		if mayWrite {
			if codes := CreateACLs(r.ConnectAs("admin"), Rule("User:alice", kafka.OpWrite, kafka.ResourceTopic, "orders")); codes[0] != kafka.NoError {
				t.Fatal(codes)
			}
		}
		var resp message.InitProducerIdResponse
		r.ConnectAs("alice").Get(kafka.KeyInitProducerID, 4, &message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: -1}, &resp)
		if reported := r.Lines.FilterMessage("denied").Len(); resp.ErrorCode != want || reported > 0 == mayWrite {
			t.Errorf("write permission %v: got %v, want %v; %d denials logged", mayWrite, resp.ErrorCode, want, reported)
		}
	}
}

func TestACLsApplyToOpenConnections(t *testing.T) {
	r := NewFixture(t, WithACLs)
	r.Topic("orders", 1)
	admin, alice := r.ConnectAs("admin"), r.ConnectAs("alice")
	seen := func() int {
		var resp message.MetadataResponse
		alice.Get(kafka.KeyMetadata, 9, &message.MetadataRequest{}, &resp)
		return len(resp.Topics)
	}
	for _, step := range []struct {
		acl  message.CreateAclsCreation
		want int
	}{
		{Rule("User:bob", kafka.OpRead, kafka.ResourceTopic, "orders"), 0},
		{Rule("User:alice", kafka.OpRead, kafka.ResourceTopic, "or", Prefixed), 1},
		{Rule("User:*", kafka.OpDescribe, kafka.ResourceTopic, "*", Deny, func(a *message.CreateAclsCreation) { a.Host = "10.0.0.8" }), 1},
		{Rule("User:*", kafka.OpDescribe, kafka.ResourceTopic, "*", Deny, func(a *message.CreateAclsCreation) { a.Host = "::ffff:10.0.0.7" }), 0},
	} {
		CreateACLs(admin, step.acl)
		if got := seen(); got != step.want {
			t.Errorf("with %v: %d topics", step.acl, got)
		}
	}
}
