// Package tools runs Kafka's admin tools and kaasd's topic and perf commands against a
// cluster on real etcd and MinIO servers.
package tools
