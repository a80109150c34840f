package broker

import (
	"testing"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// Recovery runs before the logs are configured, and needs their retention to tell a deletion from a loss.
func TestRecoveryLearnsTheRetentionOfTopics(t *testing.T) {
	meta := openMetadataInMemory(t)
	configs := map[string]string{"retention.ms": "300", "retention.bytes": "5000"}
	created := metadata.TopicCreated{Name: "orders", ID: kafka.TopicID{9}, Partitions: 1, Configs: configs}
	if _, err := meta.Commit(t.Context(), created); err != nil {
		t.Fatal(err)
	}
	topics := knownTopics(meta)
	got := topics[len(topics)-1].Config
	if got == nil || got.RetentionAge != 300*time.Millisecond || got.RetentionBytes != 5000 {
		t.Errorf("got %+v, want a retention of 300 ms and 5000 bytes", got)
	}
}
