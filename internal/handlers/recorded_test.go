package handlers_test

import (
	"testing"

	. "kaasd/internal/handlers/handlerstest"
)

// TestRecordedTools replays admin tool requests and compares the responses with those of
// Apache Kafka 4.4.0.
func TestRecordedTools(t *testing.T) {
	r := NewFixture(t, InRecordedDir)
	for _, topic := range []string{"t400-a", "t440-a", "raw-t", "sw0-a", "sw1-a", "sw2-a", "sw3-a", "sw4-a", "sw5-a", "d400-ja", "d400-jb", "d440-ja",
		"kgo1-a", "kgo1-b", "kgs-a", "sa280-a", "sa400-a", "ptf-a"} {
		partitions := map[string]int32{"kgo1-a": 3, "d400-ja": 2, "d440-ja": 2, "raw-t": 2, "t440-a": 2, "t400-a": 2, "kgo1-b": 2, "sa280-a": 2, "sa400-a": 2}
		r.Topic(topic, max(1, partitions[topic]))
	}
	p := r.Connect(PlainListener)
	for _, name := range []string{"34.2-1", "43.0-1", "43.0-2", "43.1-2", "43.1-3", "43.2-1", "43.2-2", "43.2-4", "43.2-5", "43.2-6", "43.2-9", "43.2-10",
		"45.0-1", "45.0-2", "45.0-3", "45.0-4", "45.0-5", "45.1-1", "45.1-2", "45.1-3", "46.0-1", "46.0-2", "46.0-3", "46.0-4", "46.0-5", "46.0-6", "46.0-7", "46.0-8",
		"57.0-1", "57.1-1", "57.2-3", "61.0-5", "74.1-3", "74.1-6", "74.1-8"} {
		CompareRecorded(t, p, name)
	}
	for _, name := range []string{"75.0-1", "75.0-3", "75.0-4", "75.0-5"} {
		CompareRecorded(t, p, name, "TopicID", "LeaderEpoch")
	}
	for _, name := range []string{"35.1-1", "35.2-1", "35.3-1", "35.4-1", "35.4-3", "35.5-1", "35.5-2", "35.5-3", "35.5-4", "35.5-5"} {
		CompareRecorded(t, p, name, "PartitionSize", "TotalBytes", "UsableBytes")
	}
	for _, name := range []string{"55.2-1", "55.2-2"} {
		CompareRecorded(t, p, name, "LeaderEpoch", "HighWatermark", "LogEndOffset", "LastFetchTimestamp", "LastCaughtUpTimestamp", "Nodes")
	}
	denied := NewFixture(t, WithAuthorizer()).Connect(PlainListener)
	for _, name := range []string{"35.4-2", "75.0-2"} {
		CompareRecorded(t, denied, name)
	}
}
