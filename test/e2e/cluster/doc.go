// Package cluster injects faults into clusters of the kaasd binary on real etcd and MinIO,
// while package workload checks what clients see. With SOAK=1 it runs every fault, and
// then random ones. docs/internals/testing.md lists them.
package cluster
