package metadata

import (
	"math"
	"slices"
	"strings"

	"kaasd/internal/kafka"
)

const (
	second = 1000
	minute = 60 * second
	hour   = 60 * minute
)

var (
	cleanupPolicies = []string{"compact", "delete"}
	compressions    = []string{"uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"}
	timestampTypes  = []string{"CreateTime", "LogAppendTime"}
	maxLong         = "9223372036854775807"
	maxDouble       = "1.7976931348623157E308"
)

// TopicProperties are all topic configs of Apache Kafka 4.4, sorted by name.
var TopicProperties = sortedTable(effectiveTopicProperties, compactionProperties, inertTopicProperties)

// effectiveTopicProperties are the topic configs that kaasd acts on.
var effectiveTopicProperties = []*Property{
	{Name: "cleanup.policy", Type: List, Default: "delete", oneOf: cleanupPolicies,
		sources: []source{{"log.cleanup.policy", 1}},
		Doc:     "Cleanup policy for old segments: delete, compact, both, or empty to keep all records."},
	{Name: "compression.type", Type: String, Default: "producer", oneOf: compressions,
		sources: []source{{"compression.type", 1}},
		Doc:     "Compression codec of stored batches; producer keeps the codec that the producer used."},
	{Name: DeadLetterEnableConfig, Type: Boolean, Default: "false",
		Doc: "Whether share groups can use the topic as their dead-letter topic."},
	{Name: "flush.messages", Type: Long, Default: maxLong, min: 1,
		sources: []source{{"log.flush.interval.messages", 1}},
		Doc:     "Number of records after which the log is fsynced; no effect on a single node with log.flush=always."},
	{Name: "flush.ms", Type: Long, Default: maxLong, min: 0,
		Doc: "Maximum time in ms before a batch is fsynced; below log.flush.interval.ms, " +
			"every batch is fsynced before it is acknowledged, as all are with log.flush=always."},
	{Name: "index.interval.bytes", Type: Int, Default: "4096",
		sources: []source{{"log.index.interval.bytes", 1}},
		Doc:     "Number of log bytes between index entries."},
	{Name: "max.message.bytes", Type: Int, Default: "1048588",
		sources: []source{{"message.max.bytes", 1}},
		Doc:     "Maximum size of a record batch in bytes, after compression."},
	{Name: "message.timestamp.after.max.ms", Type: Long, Default: "3600000",
		sources: []source{{"log.message.timestamp.after.max.ms", 1}},
		Doc:     "Maximum time in ms that a CreateTime timestamp may be ahead of the broker's clock."},
	{Name: "message.timestamp.before.max.ms", Type: Long, Default: maxLong,
		sources: []source{{"log.message.timestamp.before.max.ms", 1}},
		Doc:     "Maximum time in ms that a CreateTime timestamp may be behind the broker's clock."},
	{Name: "message.timestamp.type", Type: String, Default: "CreateTime", oneOf: timestampTypes,
		sources: []source{{"log.message.timestamp.type", 1}},
		Doc:     "Source of record timestamps: the producer (CreateTime) or the broker (LogAppendTime)."},
	{Name: "min.insync.replicas", Type: Int, Default: "1", min: 1,
		sources: []source{{"min.insync.replicas", 1}},
		Doc:     "Minimum number of replicas that must store a batch for acks=all, capped at the replication factor."},
	{Name: "retention.bytes", Type: Long, Default: "-1", min: math.MinInt64,
		sources: []source{{"log.retention.bytes", 1}},
		Doc:     "Partition size in bytes above which old segments are deleted; negative for no limit."},
	{Name: "retention.ms", Type: Long, Default: "604800000", min: -1,
		sources: []source{{"log.retention.ms", 1}, {"log.retention.minutes", minute}, {"log.retention.hours", hour}},
		Doc:     "Time in ms to keep records before their segment can be deleted; -1 for no limit."},
	{Name: "segment.bytes", Type: Int, Default: "1073741824", min: 1 << 20,
		sources: []source{{"log.segment.bytes", 1}},
		Doc:     "Segment size in bytes at which the log rolls."},
	{Name: "segment.ms", Type: Long, Default: "604800000", min: 1,
		sources: []source{{"log.roll.ms", 1}, {"log.roll.hours", hour}},
		Doc:     "Segment age in ms at which the log rolls."},
}

// BrokerProperties are the broker configs that components read from an Image, sorted by
// name. Package config makes a setting of each.
var BrokerProperties = sortedTable(cleanerProperties, []*Property{
	{Name: "auto.create.topics.enable", Type: Boolean, Default: "true", Doc: "Whether a Metadata request for an unknown topic creates the topic."},
	{Name: "compression.type", Type: String, Default: "producer", oneOf: compressions, Dynamic: true,
		Doc: "Default for the topic config compression.type."},
	{Name: "default.replication.factor", Type: Int, Default: "1", min: 1, Doc: "Default replication factor of new topics."},
	{Name: "delete.topic.enable", Type: Boolean, Default: "true", Doc: "Whether topics can be deleted."},
	{Name: "fetch.max.bytes", Type: Int, Default: "57671680", min: 1024, Doc: "Maximum number of record bytes in a Fetch response."},
	{Name: "group.initial.rebalance.delay.ms", Type: Int, Default: "3000",
		Doc: "Time in ms that the first rebalance of an empty group waits for more members."},
	{Name: "group.max.session.timeout.ms", Type: Int, Default: "1800000", min: 1,
		Doc: "Maximum session timeout of a group member in ms."},
	{Name: "group.max.size", Type: Int, Default: "2147483647", min: 1, Doc: "Maximum number of members in a group."},
	{Name: "group.min.session.timeout.ms", Type: Int, Default: "6000", min: 1,
		Doc: "Minimum session timeout of a group member in ms."},
	{Name: "log.cleanup.policy", Type: List, Default: "delete", oneOf: cleanupPolicies, Dynamic: true,
		Doc: "Default for the topic config cleanup.policy."},
	{Name: "log.flush.interval.messages", Type: Long, Default: maxLong, min: 1, Dynamic: true,
		Doc: "Default for the topic config flush.messages; no effect with log.flush=always."},
	{Name: "log.index.interval.bytes", Type: Int, Default: "4096", Dynamic: true, Doc: "Default for the topic config index.interval.bytes."},
	{Name: "log.message.timestamp.after.max.ms", Type: Long, Default: "3600000", Dynamic: true,
		Doc: "Default for the topic config message.timestamp.after.max.ms."},
	{Name: "log.message.timestamp.before.max.ms", Type: Long, Default: maxLong, Dynamic: true,
		Doc: "Default for the topic config message.timestamp.before.max.ms."},
	{Name: "log.message.timestamp.type", Type: String, Default: "CreateTime", oneOf: timestampTypes, Dynamic: true,
		Doc: "Default for the topic config message.timestamp.type."},
	{Name: "log.retention.bytes", Type: Long, Default: "-1", min: math.MinInt64, Dynamic: true, Doc: "Default for the topic config retention.bytes."},
	{Name: "log.retention.hours", Type: Int, Default: "168", min: math.MinInt32,
		Doc: "Retention time in hours, used if neither log.retention.ms nor log.retention.minutes is set."},
	{Name: "log.retention.minutes", Type: Int, NoDefault: true, min: math.MinInt32,
		Doc: "Retention time in minutes, used if log.retention.ms is not set."},
	{Name: "log.retention.ms", Type: Long, NoDefault: true, min: math.MinInt64, Dynamic: true,
		Doc: "Default for the topic config retention.ms; negative for no limit."},
	{Name: "log.roll.hours", Type: Int, Default: "168", min: 1, Doc: "Segment age in hours at which a log rolls, used if log.roll.ms is not set."},
	{Name: "log.roll.ms", Type: Long, NoDefault: true, min: 1, Dynamic: true, Doc: "Default for the topic config segment.ms."},
	{Name: "log.segment.bytes", Type: Int, Default: "1073741824", min: 1 << 20, Dynamic: true, Doc: "Default for the topic config segment.bytes."},
	{Name: "log.validate.records", Type: Boolean, Default: "true",
		Doc: "Whether compressed batches are decompressed and validated before they are appended."},
	connectionRate("max.connection.creation.rate", "Maximum number of new connections per second; further connections are delayed."),
	{Name: "max.connections", Type: Int, Default: "2147483647", min: 1, Dynamic: true,
		Doc: "Maximum number of client connections; capped by the file descriptor limit and, by default, by memory.limit."},
	{Name: "max.connections.per.ip", Type: Int, Default: "2147483647", min: 1, Dynamic: true,
		Doc: "Maximum number of client connections from one IP address."},
	{Name: "message.max.bytes", Type: Int, Default: "1048588", Dynamic: true, Doc: "Default for the topic config max.message.bytes."},
	{Name: "min.insync.replicas", Type: Int, Default: "1", min: 1, Dynamic: true, Doc: "Default for the topic config min.insync.replicas."},
	{Name: "num.partitions", Type: Int, Default: "1", min: 1, Doc: "Default number of partitions of new topics."},
	{Name: "offset.metadata.max.bytes", Type: Int, Default: "4096", Doc: "Maximum size in bytes of the metadata of a committed offset."},
	{Name: "offsets.retention.check.interval.ms", Type: Long, Default: "600000", min: 1, Doc: "Time in ms between checks for expired committed offsets."},
	{Name: "offsets.retention.minutes", Type: Int, Default: "10080", min: 1,
		Doc: "Time in minutes to keep committed offsets that their group no longer uses."},
	{Name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", Type: Int, Default: "10000", min: 1,
		Doc: "Time in ms between checks for transactions that have timed out."},
	{Name: "transaction.max.timeout.ms", Type: Int, Default: "900000", min: 1,
		Doc: "Longest transaction timeout in ms that a producer may request."},
	{Name: "transaction.remove.expired.transaction.cleanup.interval.ms", Type: Int, Default: "3600000", min: 1,
		Doc: "Time in ms between checks for expired transactional IDs."},
	{Name: "transactional.id.expiration.ms", Type: Int, Default: "604800000", min: 1,
		Doc: "Time in ms to keep an unused transactional ID."},
})

// connectionRate returns a connection rate property (KIP-612). Kafka accepts 0 for the
// broker-wide rate, which blocks all connections; kaasd requires at least 1.
func connectionRate(name, doc string) *Property {
	return &Property{Name: name, Type: Int, Default: "2147483647", min: 1, Dynamic: true, Doc: doc}
}

// ListenerConnectionRate returns the connection rate property of a listener.
func ListenerConnectionRate(listener string) *Property {
	return connectionRate("listener.name."+strings.ToLower(listener)+".max.connection.creation.rate",
		"Maximum number of new connections per second on listener "+listener+"; further connections are delayed.")
}

// allBrokerProperties is every broker property except the per-listener ones.
var allBrokerProperties = sortedTable(BrokerProperties, GroupBrokerProperties, InertBrokerProperties)

// propertiesWith returns the property table of a broker with these listeners.
func propertiesWith(listeners []string) []*Property {
	var perListener []*Property
	for _, l := range listeners {
		perListener = append(perListener, ListenerConnectionRate(l))
	}
	return sortedTable(allBrokerProperties, perListener)
}

// sortedTable merges tables into a new one that is sorted by name, as find requires.
func sortedTable(tables ...[]*Property) []*Property {
	all := slices.Concat(tables...)
	slices.SortFunc(all, func(a, b *Property) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// TopicProperty finds a topic property by name.
func TopicProperty(name string) (*Property, bool) { return find(TopicProperties, name) }

// BrokerProperty finds a broker property by name. Use Image.BrokerProperty to include
// per-listener properties.
func BrokerProperty(name string) (*Property, bool) { return find(allBrokerProperties, name) }

// ParseTopicConfig validates and normalizes a topic config. Errors have the code
// InvalidConfig.
func ParseTopicConfig(name, value string) (string, error) {
	p, ok := TopicProperty(name)
	if !ok {
		return "", kafka.Errorf(kafka.InvalidConfig, "%q is not a topic config of this broker", name)
	}
	return p.Parse(value)
}

func find(table []*Property, name string) (*Property, bool) {
	i, ok := slices.BinarySearchFunc(table, name, func(p *Property, name string) int { return strings.Compare(p.Name, name) })
	if !ok {
		return nil, false
	}
	return table[i], true
}
