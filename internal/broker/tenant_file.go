package broker

import (
	"context"
	"fmt"

	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

// openTenantFile loads tenants.file, if it is set.
func (b *Broker) openTenantFile() error {
	if b.cfg.TenantsFile == "" {
		return nil
	}
	source, err := tenantfile.Open(tenantfile.Options{
		Path: b.cfg.TenantsFile, SuperUsers: b.superUsers(), HasAuthorizer: b.cfg.Access.Enabled, MemoryLimit: b.cfg.MemoryLimit,
	}, b.log, b.reg)
	if err != nil {
		return &BadFile{err}
	}
	peers, isCluster := b.backend.(tenantFilePeers)
	if !isCluster {
		peers = noPeers{b}
	}
	b.tenantFile = source
	b.tenantApplier = tenantfile.NewApplier(source, tenantFileBroker{peers, b}, b.reg)
	return nil
}

// startTenantFile gives a single node its tenants before any client connects.
func (b *Broker) startTenantFile(ctx context.Context) {
	if b.tenantApplier == nil {
		return
	}
	b.metadata.Subscribe(func(old, next *metadata.Image) {
		if old.Tenants() != next.Tenants() {
			b.tenantApplier.TenantsChanged()
		}
	})
	b.tenantFile.OnLoad(b.handlers.CloseRemovedMembers)
	if !b.cfg.Cluster.Enabled() {
		b.tenantApplier.Apply(ctx)
	}
}

func (b *Broker) tenantFileService() []service {
	if b.tenantApplier == nil {
		return nil
	}
	return []service{{"tenant file", b.tenantApplier.Run}}
}

// tenantFileStatus returns nil without a tenant file.
func (b *Broker) tenantFileStatus() *tenantfile.Status {
	if b.tenantApplier == nil {
		return nil
	}
	return new(b.tenantApplier.Status())
}

// tenantFileProblem names no tenant, because probes need no login.
func (b *Broker) tenantFileProblem() string {
	switch s := b.tenantApplier.Status(); {
	case s.Error != "":
		return "not reloaded (see kaasd tenant list)"
	case len(s.Pending) > 0:
		return fmt.Sprintf("%d pending (see kaasd tenant list)", len(s.Pending))
	}
	return ""
}

// tenantFilePeers is the part of a tenantfile.Broker that differs in a cluster.
type tenantFilePeers interface {
	IsController() bool
	Reports(context.Context) ([]tenantfile.Report, error)
	// planTenants is a tenantconfig.ClusterPlan.
	planTenants(context.Context, tenantplan.Request) (tenantplan.Plan, error)
}

type noPeers struct{ b *Broker }

func (noPeers) IsController() bool { return true }

func (noPeers) Reports(context.Context) ([]tenantfile.Report, error) { return nil, nil }

func (n noPeers) planTenants(ctx context.Context, req tenantplan.Request) (tenantplan.Plan, error) {
	return n.b.handlers.Configs.TenantPlan(ctx, req)
}

// tenantFileBroker implements tenantfile.Broker.
type tenantFileBroker struct {
	tenantFilePeers
	b *Broker
}

func (t tenantFileBroker) Tenants() *stored.Set { return t.b.metadata.Image().Tenants() }

func (t tenantFileBroker) Store(ctx context.Context, updates tenantfile.Updates) error {
	return t.b.handlers.Configs.Tenants.StoreFile(ctx, t.b.cfg.TenantsFile, updates, t.planTenants)
}
