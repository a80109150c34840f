//go:build e2e

package cluster

import (
	"fmt"
	"testing"

	"kaasd/test/bench/cluster/model"
	"kaasd/test/harness"
)

// modeledStores is three real members of etcd, and MinIO with the delays of package model.
type modeledStores struct {
	etcd     *harness.Etcd
	minio    *harness.MinIO
	clusters uint64
}

func runModeledStores(b *testing.B) *modeledStores {
	return &modeledStores{etcd: harness.RunEtcd(b, 3), minio: harness.RunMinIO(b)}
}

// newCluster returns a cluster without brokers under a new prefix. Closing it after each
// measurement keeps its checkpoints out of the next one.
func (s *modeledStores) newCluster(b *testing.B, flags ...string) *harness.Cluster {
	s.clusters++
	// Cluster.Proxied would also put a proxy before etcd, whose latency is being measured.
	proxy := harness.NewStoreProxy(s.minio.Address)
	b.Cleanup(proxy.Close)
	proxy.Intercept(model.NewDelays(1, s.clusters).Intercept)
	c := harness.NewCluster(b, s.etcd, s.minio, append(flags, "--cluster-s3-endpoint="+proxy.URL)...)
	c.Prefix = fmt.Sprint("cluster-", s.clusters)
	return c
}
