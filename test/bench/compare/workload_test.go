//go:build e2e

package compare

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	kib         = 1 << 10
	recordBytes = kib
)

// load drives a broker for about the given time.
type load func(ctx context.Context, t *target, length time.Duration) (sample, error)

// sample is the result of one round.
type sample struct {
	round    int
	bytes    int64 // before compression
	elapsed  time.Duration
	p50      time.Duration // 0 if the client reports none
	p99      time.Duration // 0 if the client reports no latency
	cpu      time.Duration // of the broker, without compiler
	compiler time.Duration // CPU time of the JIT compiler
	clients  time.Duration // CPU time of the clients; only of the shared broker
	requests [2]int64      // of each busy tenant; only of a bystander
	stolen   int           // percent of the cores' time that a virtual machine's host has taken; only of a bystander
	writes   int64         // requests to the disk; only of BenchmarkDurable
	flushes  int64         // likewise
	fetches  int64         // only of readers
}

func p99(latencies []time.Duration) time.Duration {
	if len(latencies) == 0 {
		return 0
	}
	slices.Sort(latencies)
	return latencies[len(latencies)*99/100]
}

type workload struct {
	name       string
	run        load
	partitions int32
	width      int32 // partitions in each raw request; 0 means 1
	rate       int   // MB/s, or 0 if the client sends as fast as it can
	fillBatch  int   // if set, the topic is filled with batches of this size first
	keepTopic  bool  // all rounds use one topic
	light      bool  // stores little data
	secure     bool  // TLS and SCRAM-SHA-512
	quotas     bool  // quotas are checked but not reached
	authorizer bool  // ACLs and user quotas are enforced

	deleteBytes int64 // of another topic, during each measured round
}

// length returns the length of a measured round.
func (w workload) length() time.Duration {
	if w.rate > 0 {
		return *rateLength
	}
	return *length
}

// The quota workload is last, because a quota slows down all later requests to Kafka.
var workloads = []workload{
	{name: "raw-produce-16k", run: rawProduce(16*kib, 4, 5), partitions: 8},
	{name: "raw-produce-64k", run: rawProduce(64*kib, 4, 5), partitions: 8},
	{name: "raw-produce-1000k", run: rawProduce(1000*kib, 4, 5), partitions: 8},
	{name: "sustained-1000k", run: untilSynced(rawProduce(1000*kib, 4, 5)), partitions: 8},
	{name: "raw-fetch-16k", run: rawFetch, partitions: 4, fillBatch: 16 * kib, keepTopic: true},
	{name: "raw-fetch-64k", run: rawFetch, partitions: 4, fillBatch: 64 * kib, keepTopic: true},
	{name: "raw-fetch-1000k", run: rawFetch, partitions: 4, fillBatch: 1000 * kib, keepTopic: true},
	{name: "franz-produce-64k", run: franzProduce(recordBytes, kgo.ProducerBatchMaxBytes(64*kib)), partitions: 8},
	{name: "franz-produce-1000k", run: franzProduce(recordBytes, kgo.ProducerBatchMaxBytes(1000*kib)), partitions: 8},
	{name: "100-byte-records", run: franzProduce(100), partitions: 8},
	{name: "lz4", run: franzProduce(recordBytes, kgo.ProducerBatchCompression(kgo.Lz4Compression())), partitions: 8, light: true},
	{name: "zstd", run: franzProduce(recordBytes, kgo.ProducerBatchCompression(kgo.ZstdCompression())), partitions: 8, light: true},
	{name: "codec-none", run: codecProduce(kgo.NoCompression()), partitions: 1},
	{name: "codec-gzip", run: codecProduce(kgo.GzipCompression()), partitions: 1},
	{name: "codec-snappy", run: codecProduce(kgo.SnappyCompression()), partitions: 1},
	{name: "codec-lz4", run: codecProduce(kgo.Lz4Compression()), partitions: 1},
	{name: "codec-zstd", run: codecProduce(kgo.ZstdCompression()), partitions: 1},
	{name: "tls-scram", run: franzProduce(recordBytes), partitions: 8, secure: true},
	{name: "end-to-end", run: endToEnd, partitions: 1, light: true},
	fixedRate(10),
	fixedRate(50),
	fixedRate(150),
	besideDeletion(),
	{name: "java-produce", run: javaProduce, partitions: 8, light: true},
	{name: "java-consume", run: javaConsume, partitions: 8, fillBatch: 16 * kib, keepTopic: true},
	{name: "librdkafka-produce", run: kcatProduce, partitions: 8},
	{name: "librdkafka-consume", run: kcatConsume, partitions: 8, fillBatch: 16 * kib, keepTopic: true},
	{name: "librdkafka-group", run: kcatGroup, partitions: 4, fillBatch: 1000 * kib, keepTopic: true},
	{name: "1000-connections", run: rawProduce(16*kib, 1000, 1), partitions: 8},
	{name: "1000-partitions", run: franzProduce(recordBytes, kgo.RecordPartitioner(kgo.RoundRobinPartitioner())), partitions: 1000, keepTopic: true},
	{name: "quotas-and-pools", run: rawProduce(16*kib, 4, 5), partitions: 8, quotas: true},
}
