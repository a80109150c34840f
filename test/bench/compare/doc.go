// Package compare runs the same workloads against kaasd and Apache Kafka, and
// writes the tables and charts of docs/performance.md to dist/bench. It needs Linux, and for
// the workloads on a loop device also root:
//
//	make bench-compare ARGS='-workloads raw -rounds 3'
//
// "make bench-durable" runs BenchmarkDurable, which measures what a sync before each acknowledgement costs.
//
// kaasd's build uses no profile-guided optimization, which cannot speed up the kernel or the assembly
// of checksums and codecs.
//
// # Method
//
//   - Each round starts with a different broker. Kafka has a 1 GiB heap and runs each workload unmeasured
//     until its JIT compiler uses under 5% of a core, or for the time of -warmup. Rounds with errors are
//     discarded.
//   - Validation settings are the defaults.
//   - Both brokers get Kafka's default socket buffers of 100 KiB. By default, kaasd sizes them as needed.
//   - CPU is the broker process's user and system time during a round, per GB before compression. It excludes
//     Kafka's JIT compiler, kernel threads and any fsync after the round.
//   - For quota accuracy, four connections per direction saturate a client ID quota. Measurement starts after
//     the initial burst, and lasts for -quota-window.
//
// Records have 1 KiB unless the name says otherwise.
//
//   - sustained-1000k: pre-encoded batches of that size; 4 connections with 5 requests in flight; a round
//     lasts until its records are on the disk.
//   - raw-fetch-*: one batch per request; 4 connections.
//   - franz-produce-*, 100-byte-records, lz4, zstd, tls-scram, 1000-partitions: one saturated idempotent
//     franz-go producer of JSON text; p99 includes its queue of 20,000 records.
//   - end-to-end: one record at a time from producer to consumer, without linger.
//   - java-*: Kafka's perf tools with default client settings, in a new JVM with only the C1 compiler.
//   - librdkafka-*: kcat with default settings, including its startup; librdkafka-group joins a consumer group
//     and reads batches of 1,000 KiB.
//   - readers-*: consumers that have caught up poll all partitions of a topic, and wait up to 500 ms. A producer
//     writes single records of 512 bytes to each partition in turn. The broker's CPU includes the producer's part.
//   - quotas-and-pools: the connections of sustained-1000k with batches of 16 KiB, below a client ID quota,
//     and on kaasd also a pool and a broker total.
//   - bystander-*, slow-disk-*, shared-broker: see the types bystander, slowDisk and sharedBroker.
//
// In -brokers, kaasd-os is kaasd with log.flush=os, kaasd-cpu-turns has tenants.turns=cpu, and kaasd-no-turns
// has tenants.turns=none. compare_test.go describes each flag and its default.
package compare
