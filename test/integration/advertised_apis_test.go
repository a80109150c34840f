package integration

import (
	"testing"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
)

// probedVersions lists the API versions from which clients infer broker features. If one
// is missing, the client silently disables compression or groups, or hangs.
var probedVersions = []struct {
	key      kafka.APIKey
	versions []int16
	why      string
}{
	{kafka.KeyProduce, []int16{0, 3, 7}, "librdkafka to 2.11: gzip, snappy and lz4; batches; zstd"},
	{kafka.KeyFetch, []int16{4, 10}, "librdkafka to 2.11: batches; zstd"},
	{kafka.KeyListOffsets, []int16{1, 2}, "kafka-go, kafka-python 2.0; librdkafka to 2.11"},
	{kafka.KeyMetadata, []int16{0, 1}, "kafka-python 2.0 and aiokafka ask with 0 first"},
	{kafka.KeyFindCoordinator, []int16{0}, "librdkafka to 2.11: groups and lz4; kafka-go, kafka-python 2.0"},
	{kafka.KeyJoinGroup, []int16{0, 2}, "librdkafka to 2.10; kafka-go"},
	{kafka.KeySyncGroup, []int16{0}, "librdkafka to 2.11; kafka-go"},
	{kafka.KeyHeartbeat, []int16{0}, "librdkafka to 2.11; kafka-go"},
	{kafka.KeyLeaveGroup, []int16{0}, "librdkafka to 2.11; kafka-go"},
	{kafka.KeyOffsetCommit, []int16{2}, "librdkafka to 2.11; kafka-go"},
	{kafka.KeyOffsetFetch, []int16{1}, "librdkafka to 2.11; kafka-go"},
	{kafka.KeySASLHandshake, []int16{0, 1}, "kafka-python 2.0 uses 0; the others 1"},
	{kafka.KeySASLAuthenticate, []int16{0, 1}, "librdkafka to 2.11"},
	{kafka.KeyApiVersions, []int16{0, 2, 3, 4}, "kafka-go, Java before authentication; kafkajs; librdkafka; franz-go"},
	{kafka.KeyInitProducerID, []int16{0}, "librdkafka to 2.11: idempotence"},
	{kafka.KeyOffsetForLeaderEpoch, []int16{2}, "librdkafka uses only v2"},
	{kafka.KeyDeleteGroups, []int16{0}, "old sarama releases"},
}

func TestProbedVersionsAreAdvertised(t *testing.T) {
	t.Parallel()
	type span struct{ low, high int16 }
	listed := map[kafka.APIKey]span{}
	for _, k := range dial(t, brokertest.Start(t).Plain).versions().ApiKeys {
		listed[k.ApiKey] = span{k.MinVersion, k.MaxVersion}
	}
	for _, probe := range probedVersions {
		has, ok := listed[probe.key]
		for _, version := range probe.versions {
			if !ok || version < has.low || version > has.high {
				t.Errorf("%s %d is not within %d-%d (%s)", probe.key, version, has.low, has.high, probe.why)
			}
		}
	}
}

// Clients use any advertised API: librdkafka and Java would push telemetry.
func TestUnsupportedAPIsAreNotAdvertised(t *testing.T) {
	t.Parallel()
	p := dial(t, brokertest.Start(t).Plain)
	unsupported := map[kafka.APIKey]string{
		71: "GetTelemetrySubscriptions", 72: "PushTelemetry",
	}
	for _, key := range []kafka.APIKey{4, 5, 6, 7, 52, 53, 54, 56, 58, 59, 62, 63, 64, 67, 70, 73, 80, 81, 82, 83, 84, 85, 86, 87} {
		unsupported[key] = "broker or controller API"
	}
	advertised := p.versions()
	for _, k := range advertised.ApiKeys {
		if name, ok := unsupported[k.ApiKey]; ok {
			t.Errorf("key %d (%s) is advertised", k.ApiKey, name)
		}
	}
}
