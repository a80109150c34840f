package metadata

import (
	"errors"
	"regexp"
	"slices"
)

const maxDecompressedDefault = "2147483639"

// Descriptions shared by several inert properties.
const (
	docLevel       = "No effect: the broker recompresses at the codec's default level."
	docReplication = "No effect: every partition has one replica."
	docTiered      = "No effect: tiered storage is not supported."
	docJitter      = "No effect: segments roll without jitter."
)

// inertTopicProperties are the Kafka topic configs that kaasd validates, stores
// and describes but does not act on. A value that would promise a missing
// feature is rejected.
var inertTopicProperties = []*Property{
	{Name: "compression.gzip.level", Type: Int, Default: "-1", min: -1, max: 9, check: checkGzipLevel,
		sources: []source{{"compression.gzip.level", 1}}, Doc: docLevel},
	{Name: "compression.lz4.level", Type: Int, Default: "9", min: 1, max: 17,
		sources: []source{{"compression.lz4.level", 1}}, Doc: docLevel},
	{Name: "compression.zstd.level", Type: Int, Default: "3", min: -131072, max: 22,
		sources: []source{{"compression.zstd.level", 1}}, Doc: docLevel},
	{Name: "file.delete.delay.ms", Type: Long, Default: "60000",
		sources: []source{{"log.segment.delete.delay.ms", 1}}, Doc: "No effect: segment files are removed gradually."},
	{Name: "follower.replication.throttled.replicas", Type: List, check: checkReplicaList, Doc: docReplication},
	{Name: "internal.segment.bytes", Type: Int, NoDefault: true, Doc: "No effect: use segment.bytes."},
	{Name: "leader.replication.throttled.replicas", Type: List, check: checkReplicaList, Doc: docReplication},
	{Name: "local.retention.bytes", Type: Long, Default: "-2", min: -2,
		sources: []source{{"log.local.retention.bytes", 1}}, Doc: docTiered},
	{Name: "local.retention.ms", Type: Long, Default: "-2", min: -2,
		sources: []source{{"log.local.retention.ms", 1}}, Doc: docTiered},
	{Name: "max.decompressed.message.bytes", Type: Int, Default: maxDecompressedDefault, min: 1,
		check:   only(maxDecompressedDefault, "a per-record limit on decompressed size is not supported"),
		sources: []source{{"max.decompressed.message.bytes", 1}},
		Doc:     "Must keep its default: a per-record limit on decompressed size is not supported."},
	{Name: "preallocate", Type: Boolean, Default: "false",
		sources: []source{{"log.preallocate", 1}}, Doc: "No effect: segment files are not preallocated."},
	{Name: "remote.copy.lag.bytes", Type: Long, Default: "-1", min: -1,
		sources: []source{{"log.remote.copy.lag.bytes", 1}}, Doc: docTiered},
	{Name: "remote.copy.lag.ms", Type: Long, Default: "0", min: -1,
		sources: []source{{"log.remote.copy.lag.ms", 1}}, Doc: docTiered},
	{Name: "remote.log.copy.disable", Type: Boolean, Default: "false", Doc: docTiered},
	{Name: "remote.log.delete.on.disable", Type: Boolean, Default: "false", Doc: docTiered},
	{Name: "remote.storage.enable", Type: Boolean, Default: "false", check: only("false", "tiered storage is not supported"),
		Doc: "Must be false: tiered storage is not supported."},
	{Name: "segment.index.bytes", Type: Int, Default: "10485760", min: 4,
		sources: []source{{"log.index.size.max.bytes", 1}}, Doc: "No effect: an index grows with its segment."},
	{Name: "segment.jitter.ms", Type: Long, Default: "0",
		sources: []source{{"log.roll.jitter.ms", 1}, {"log.roll.jitter.hours", hour}}, Doc: docJitter},
	{Name: "unclean.leader.election.enable", Type: Boolean, Default: "false",
		sources: []source{{"unclean.leader.election.enable", 1}}, Doc: docReplication},
}

// InertBrokerProperties are the broker-level synonyms of topic configs that
// kaasd accepts but does not act on, sorted by name.
var InertBrokerProperties = withSynonyms(inertTopicProperties, []*Property{
	{Name: "log.flush.scheduler.interval.ms", Type: Long, Default: maxLong, Doc: "Read at startup as an alias of log.flush.interval.ms."},
	{Name: "log.roll.jitter.hours", Type: Int, Default: "0", Doc: docJitter},
	{Name: "log.roll.jitter.ms", Type: Long, NoDefault: true, Dynamic: true, Doc: docJitter},
})

// withSynonyms returns broker plus a dynamic property for each synonym of topic
// that it lacks, with the topic config's type, default and range.
func withSynonyms(topic, broker []*Property) []*Property {
	for _, p := range topic {
		for _, s := range p.sources {
			if !slices.ContainsFunc(broker, func(b *Property) bool { return b.Name == s.property }) {
				synonym := *p
				synonym.Name, synonym.Dynamic, synonym.sources = s.property, true, nil
				broker = append(broker, &synonym)
			}
		}
	}
	return sortedTable(broker)
}

// only returns a check that accepts a single value.
func only(allowed, reason string) func(string) error {
	return func(value string) error {
		if value != allowed {
			return errors.New(reason + " (only " + allowed + " is accepted)")
		}
		return nil
	}
}

func checkGzipLevel(value string) error {
	if value == "0" {
		return errors.New("the level must be between 1 and 9, or -1")
	}
	return nil
}

// maxReplicaList is the longest config value that Kafka's controller stores.
const maxReplicaList = 32767

var replicaList = regexp.MustCompile(`^(\*|(\d+:\d+)?(,(\d+:\d+)?)*)$`)

func checkReplicaList(value string) error {
	if len(value) > maxReplicaList || !replicaList.MatchString(value) {
		return errors.New("expected * or a list of partition:broker pairs, at most 32767 bytes long")
	}
	return nil
}
