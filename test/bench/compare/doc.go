// Package compare runs the same workloads against kaasd and Apache Kafka, and
// writes the tables of docs/reference/benchmarks.md and the chart of
// docs/performance.md. It needs Linux:
//
//	make bench-compare ARGS='-workloads raw -rounds 3'
package compare
