//go:build !nocluster

package broker

import (
	"context"
	"sync/atomic"

	"go.uber.org/zap"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
)

// clusterFormat raises the version of the cluster for a data format.
type clusterFormat struct {
	c      *clusterBackend
	raised [registry.MaxVersion + 1]atomic.Bool // by version: etcd and the bucket have at least that
}

var _ metadata.ClusterFormat = (*clusterFormat)(nil)

func (f *clusterFormat) Check(ctx context.Context, format storage.Format) error {
	version := registry.VersionFor(format)
	if f.has(version) {
		return nil
	}
	brokers, err := registry.LiveBrokers(ctx, f.c.kv)
	if err != nil {
		return err
	}
	return registry.CheckVersion(brokers, version)
}

func (f *clusterFormat) Raise(ctx context.Context, format storage.Format) error {
	version := registry.VersionFor(format)
	if f.has(version) {
		return nil
	}
	before, err := registry.ReadIdentity(ctx, f.c.kv)
	if err != nil {
		return err
	}
	if err := registry.RaiseVersion(ctx, f.c.kv, f.c.bucket, f.c.member.Identity(), version); err != nil {
		return err
	}
	if before.Version < version {
		f.c.b.log.Info("raised the cluster's version; older releases can no longer join it", zap.Int("version", version))
	}
	f.raised[version].Store(true)
	return nil
}

func (f *clusterFormat) has(version int) bool { return version == 1 || f.raised[version].Load() }
