package handlers

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// Each denial is logged at most once per 10 s, with a count of the suppressed lines.
func TestDenialsAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newFixture(t, withACLs)
		p := r.connectAs("alice")
		for range 3 {
			for _, name := range []string{"orders", "refunds"} {
				p.send(kafka.KeyProduce, 9, produceTo(name, kafka.TopicID{}, 0, 1, batch("a")))
			}
		}
		time.Sleep(11 * time.Second)
		p.send(kafka.KeyProduce, 9, produceTo("orders", kafka.TopicID{}, 0, 1, batch("a")))
		var got []map[string]any
		for _, line := range r.lines.FilterMessage("denied").All() {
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
	r := newFixture(t, withACLs)
	requested := &message.MetadataRequest{}
	for i := range 2000 {
		requested.Topics = append(requested.Topics, message.MetadataRequestTopic{Name: new(fmt.Sprint("topic", i))})
	}
	r.connectAs("alice").send(kafka.KeyMetadata, 9, requested)
	r.connect(plainListener).send(kafka.KeyProduce, 9, produceTo("orders", kafka.TopicID{}, 0, 1, batch("a")))
	lines := r.lines.FilterMessage("denied")
	if of := lines.FilterField(zap.Stringer("principal", kafka.Anonymous)).Len(); of != 1 {
		t.Errorf("got %d lines for the anonymous client, want 1", of)
	}
	if n := lines.Len(); n < 2 || n > 100 {
		t.Errorf("got %d lines, want 2 to 100", n)
	}
}

func TestImpliedIdempotentWriteLogsNoDenial(t *testing.T) {
	for mayWrite, want := range map[bool]kafka.Code{true: kafka.NoError, false: kafka.ClusterAuthorizationFailed} {
		r := newFixture(t, withACLs)
		if mayWrite {
			if codes := createACLs(r.connectAs("admin"), rule("User:alice", kafka.OpWrite, kafka.ResourceTopic, "orders")); codes[0] != kafka.NoError {
				t.Fatal(codes)
			}
		}
		var resp message.InitProducerIdResponse
		r.connectAs("alice").get(kafka.KeyInitProducerID, 4, &message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: -1}, &resp)
		if reported := r.lines.FilterMessage("denied").Len(); resp.ErrorCode != want || reported > 0 == mayWrite {
			t.Errorf("write permission %v: got %v, want %v; %d denials logged", mayWrite, resp.ErrorCode, want, reported)
		}
	}
}
