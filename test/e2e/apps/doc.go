// Package apps tests kaasd with applications that depend on compaction and
// transactions: Kafka Streams, Connect, MirrorMaker and transactional clients. The
// tests need the build tag e2e.
package apps
