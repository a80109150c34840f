// Package compare runs the same workloads against kaasd and Apache Kafka, and
// writes the tables of docs/reference/benchmarks.md and the chart of
// docs/performance.md. It needs Linux:
//
//	make bench-compare ARGS='-workloads raw -rounds 3'
//
// "make bench-durable" runs BenchmarkDurable, which measures what a sync before each acknowledgement costs.
//
// kaasd's build uses no profile-guided optimization, which cannot speed up the kernel or the assembly
// of checksums and codecs.
package compare
