// Package cluster measures cluster mode on real etcd and MinIO, each figure beside its
// baseline in the same run. "make bench-cluster" runs the benchmarks.
//
// Each iteration is one round, and the results are medians.
//
// ARGS='-bench Outage -benchtime 5x' selects a benchmark, and reports the medians of five rounds. A run needs
// up to 30 GB of temporary disk space. The modeled store is MinIO behind a proxy that adds the delays of S3
// Standard. Package model runs whole brokers on that model in virtual time:
//
//	make bench-model ARGS='-run Workloads/bulk -seed 2 -settings cluster.wal.interval=100ms'
package cluster
