//go:build !nocluster

package broker

import (
	"context"
	"sync/atomic"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/metadata"
)

// clusterFormat raises the version of the cluster for storage.Format3.
type clusterFormat struct {
	c      *clusterBackend
	raised atomic.Bool // in etcd and in the bucket
}

var _ metadata.ClusterFormat = (*clusterFormat)(nil)

func (f *clusterFormat) Check(ctx context.Context) error {
	if f.raised.Load() {
		return nil
	}
	brokers, err := registry.LiveBrokers(ctx, f.c.kv)
	if err != nil {
		return err
	}
	return registry.CheckTenants(brokers)
}

func (f *clusterFormat) Raise(ctx context.Context) error {
	if f.raised.Load() {
		return nil
	}
	if err := registry.AllowTenants(ctx, f.c.kv, f.c.bucket, f.c.member.Identity()); err != nil {
		return err
	}
	f.raised.Store(true)
	return nil
}
