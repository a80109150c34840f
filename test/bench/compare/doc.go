// Package compare runs the same workloads against kaasd, Apache Kafka and kfake, and
// writes the tables of docs/reference/benchmarks.md and the chart of
// docs/performance.md. It needs Linux:
//
//	make bench-compare ARGS='-workloads raw -brokers kaasd,kafka -rounds 3'
package compare
