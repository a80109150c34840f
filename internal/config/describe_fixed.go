package config

import (
	"strconv"

	"kaasd/internal/metadata"
)

// fixedProperties are Kafka settings that have only one true value in kaasd. A setting of a
// part that kaasd lacks, such as a thread pool or a replica fetcher, has none and is left out.
var fixedProperties = []metadata.Property{
	fixed("auto.leader.rebalance.enable", metadata.Boolean, "true", "A cluster always balances its leaders."),
	fixed("connection.failed.authentication.delay.ms", metadata.Int, "100", "Delay in ms after a failed login."),
	fixed("controlled.shutdown.enable", metadata.Boolean, "true", "A broker hands over its partitions when it stops."),
	fixed("max.request.partition.size.limit", metadata.Int, "2000",
		"Maximum number of partitions in a DescribeTopicPartitions response."),
	fixed("process.roles", metadata.List, "broker,controller", "Every broker can also be the controller."),
	fixed("sasl.server.max.receive.size", metadata.Int, "524288", "Maximum request size in bytes before authentication."),
	fixed("transaction.partition.verification.enable", metadata.Boolean, "true",
		"Transactional writes are always verified."),

	// Some tools choose the replication factor of their own topics by these.
	fixed("offsets.topic.replication.factor", metadata.Short, "1", "The group log has no followers."),
	fixed("share.coordinator.state.topic.min.isr", metadata.Short, "1", "Delivery state is in the group log."),
	fixed("share.coordinator.state.topic.replication.factor", metadata.Short, "1", "Delivery state is in the group log."),
	fixed("transaction.state.log.min.isr", metadata.Int, "1", "The transaction log has no followers."),
	fixed("transaction.state.log.replication.factor", metadata.Short, "1", "The transaction log has no followers."),

	fixed("config.providers", metadata.List, "", "Config providers are not supported."),
	fixed("cordoned.log.dirs", metadata.List, "", "The data directory cannot be cordoned."),
	fixed("errors.deadletterqueue.auto.create.topics.enable", metadata.Boolean, "false",
		"Dead-letter topics are not created automatically."),
	fixed("errors.deadletterqueue.topic.name.prefix", metadata.String, "", "A dead-letter topic needs no prefix."),
	fixed("max.connections.per.ip.overrides", metadata.String, "", "Limits for single addresses are not supported."),
	fixed("remote.log.storage.system.enable", metadata.Boolean, "false", "Kafka's tiered storage is not supported."),
	fixed("transaction.two.phase.commit.enable", metadata.Boolean, "false", "Two-phase commit is not supported."),
}

func fixed(name string, typ metadata.Type, value, doc string) metadata.Property {
	return metadata.Property{Name: name, Type: typ, Default: value, Doc: doc}
}

// absentPlugins are Kafka settings that name a Java class. They are described as null.
var absentPlugins = []string{
	"alter.config.policy.class.name",
	"client.quota.callback.class",
	"create.topic.policy.class.name",
	"sasl.server.callback.handler.class",
}

// shardProperties are Kafka's names for the number of coordinator shards.
var shardProperties = []metadata.Property{
	{Name: "offsets.topic.num.partitions", Type: metadata.Int, Default: "1", Doc: "Partitions of __consumer_offsets."},
	{Name: "transaction.state.log.num.partitions", Type: metadata.Int, Default: "1", Doc: "Shards of the transaction log."},
}

// DescribeShards adds a cluster's number of shards to the values of Describe. The number is
// stored in etcd, and can differ from this broker's cluster.shards.
func DescribeShards(values map[string]string, shards int) {
	for _, p := range shardProperties {
		values[p.Name] = strconv.Itoa(shards)
	}
}
