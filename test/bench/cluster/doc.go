// Package cluster measures cluster mode on real etcd and MinIO, each figure beside its
// baseline in the same run. "make bench-cluster" runs the benchmarks.
//
// Each iteration is one round, and the results are medians.
package cluster
