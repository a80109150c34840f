package integration

import (
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
)

// An unauthorized fetch returns empty, non-null records and reveals no offsets.
func TestUnauthorizedFetchIsEmpty(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, withCredentials(t, credentials(t, alice, bob)), func(c *broker.Config) {
		c.Access = config.Access{Enabled: true, SuperUsers: []string{"User:alice"}}
	})
	admin, p := dialAs(t, b.SASL, "alice", "a-secret"), dialAs(t, b.SASL, "bob", "b-secret")
	id := admin.newTopic("t")
	admin.mustProduce("t", batch(10))
	for version := int16(4); version <= 18; version++ {
		req := fetchRequest("t", 0)
		req.Topics[0].TopicID = id
		got := p.fetchOne(version, req)
		if got.ErrorCode != kafka.TopicAuthorizationFailed || got.Records.Bytes == nil || len(got.Records.Bytes) > 0 {
			t.Errorf("version %d: %s, null %v, %d bytes", version, got.ErrorCode, got.Records.Bytes == nil, len(got.Records.Bytes))
		}
		if got.HighWatermark != -1 || version >= 5 && got.LogStartOffset != -1 || got.LastStableOffset != -1 {
			t.Errorf("version %d: response reveals offsets %d to %d", version, got.LogStartOffset, got.HighWatermark)
		}
	}
}

func TestIdleFetchSessionReturnsNoNulls(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	p.newTopic("t")
	req := fetchRequest("t", 0)
	req.SessionEpoch = 0
	opened := call[message.FetchResponse](p, 12, req)
	if got := opened.Responses[0].Partitions[0].Records.Bytes; opened.SessionID == 0 || got == nil || len(got) > 0 {
		t.Errorf("full response: session %d, null records %v", opened.SessionID, got == nil)
	}
	next := &message.FetchRequest{ReplicaID: -1, MaxBytes: 1 << 20, SessionID: opened.SessionID, SessionEpoch: 1}
	if got := call[message.FetchResponse](p, 12, next).Responses; got == nil || len(got) > 0 {
		t.Errorf("incremental response: null %v, %d topics; want an empty array", got == nil, len(got))
	}
}
