// Package topicapi serves the APIs that describe and change topics, their partitions and the
// cluster: Metadata, creation and deletion, DeleteRecords, reassignments, elections, log
// directories, the quorum and features.
//
// A topic is created by CreateTopics, by Metadata (auto_create.go), for Kafka Streams (CreateAll)
// or at startup (initial_topics.go). All four check its name (new_topic.go) and the limits on
// partitions (partition_limits.go). A partition has no followers; replicas.go explains the
// replica lists that clients see.
package topicapi
