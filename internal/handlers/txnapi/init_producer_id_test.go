package txnapi_test

import (
	"testing"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

// Producer IDs are unique across restarts, and invalid requests get none.
func TestProducerIDs(t *testing.T) {
	fs := vfs.Memory()
	seen := map[int64]bool{}
	for range 3 {
		r := NewFixture(t, OnDisk(fs))
		p := r.Connect(PlainListener)
		for i := range 1002 { // more than one block
			version := int16(i % 6)
			got := p.Send(kafka.KeyInitProducerID, version, &message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: -1}).Message.(*message.InitProducerIdResponse)
			if got.ErrorCode != kafka.NoError || got.ProducerEpoch != 0 || seen[got.ProducerID] {
				t.Fatalf("v%d: %+v, seen %v", version, got, seen[got.ProducerID])
			}
			seen[got.ProducerID] = true
		}
		r.Stop()
	}
	p := NewFixture(t).Connect(PlainListener)
	for _, tt := range []struct {
		name string
		req  message.InitProducerIdRequest
		want kafka.Code
	}{
		{"transactional without a timeout", message.InitProducerIdRequest{TransactionalID: new("t"), ProducerID: -1, ProducerEpoch: -1}, kafka.InvalidTransactionTimeout},
		{"empty transactional id", message.InitProducerIdRequest{TransactionalID: new(""), ProducerID: -1, ProducerEpoch: -1}, kafka.InvalidRequest},
		{"id without epoch", message.InitProducerIdRequest{ProducerID: 5, ProducerEpoch: -1}, kafka.InvalidRequest},
		{"epoch without id", message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: 3}, kafka.InvalidRequest},
		{"id and epoch", message.InitProducerIdRequest{ProducerID: 5, ProducerEpoch: 3}, kafka.NoError},
	} {
		got := p.Send(kafka.KeyInitProducerID, 5, &tt.req).Message.(*message.InitProducerIdResponse)
		if got.ErrorCode != tt.want || (tt.want != kafka.NoError) != (got.ProducerID == -1) {
			t.Errorf("%s: %+v", tt.name, got)
		}
	}
}

// Write permission on any topic implies IdempotentWrite (KIP-679).
func TestIdempotentWrite(t *testing.T) {
	for right, want := range map[string]kafka.Code{
		"WRITE TOPIC:x": 0, "IDEMPOTENT_WRITE CLUSTER:kafka-cluster": 0, "READ TOPIC:x": 31, "WRITE CLUSTER:kafka-cluster": 31,
	} {
		var resp message.InitProducerIdResponse
		NewFixture(t, WithAuthorizer(right)).Connect(PlainListener).Get(kafka.KeyInitProducerID, 4, &message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: -1}, &resp)
		if resp.ErrorCode != want {
			t.Errorf("with %s: %s", right, resp.ErrorCode)
		}
	}
}
