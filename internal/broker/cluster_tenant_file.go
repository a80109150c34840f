//go:build !nocluster

package broker

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

var (
	reportTenantFile = peer.Method[struct{}, tenantfile.Report]{Name: "tenant/file"}
	// planTenants takes a tenantplan.Request as JSON, because gob cannot encode its nil values.
	planTenants = peer.Method[[]byte, tenantplan.Plan]{Name: "tenant/plan"}
)

var _ tenantFilePeers = (*clusterBackend)(nil)

// serveTenantFile responds to the other brokers, also if this one has no file.
func (c *clusterBackend) serveTenantFile() {
	b := c.b
	reportTenantFile.Handle(c.peers, func(context.Context, struct{}) (tenantfile.Report, error) {
		r := tenantfile.Report{Broker: b.cfg.NodeID, Checksum: b.tenantFile.Checksum()}
		if b.tenantApplier != nil && c.IsController() {
			r.Pending = b.tenantApplier.Pending()
		}
		return r, nil
	})
	planTenants.Handle(c.peers, func(ctx context.Context, text []byte) (tenantplan.Plan, error) {
		var req tenantplan.Request
		if err := json.Unmarshal(text, &req); err != nil {
			return tenantplan.Plan{}, err
		}
		return b.handlers.TenantPlan(ctx, req)
	})
}

func (c *clusterBackend) IsController() bool { return c.member.Controller().Leader == c.member.Self() }

func (c *clusterBackend) Reports(ctx context.Context) ([]tenantfile.Report, error) {
	return callOthers(ctx, c, reportTenantFile, struct{}{})
}

func (c *clusterBackend) planOnOthers(ctx context.Context, req tenantplan.Request) ([]tenantplan.Plan, error) {
	text, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}
	return callOthers(ctx, c, planTenants, text)
}

// callOthers calls each other broker that is registered in etcd now. It fails unless all respond.
func callOthers[Req, Resp any](ctx context.Context, c *clusterBackend, m peer.Method[Req, Resp], req Req) ([]Resp, error) {
	if !c.member.Serving() {
		return nil, errors.New("this broker is not registered")
	}
	ctx, cancel := context.WithTimeout(ctx, storeWait)
	defer cancel()
	brokers, err := registry.LiveBrokers(ctx, c.kv)
	if err != nil {
		return nil, err
	}
	brokers = slices.DeleteFunc(brokers, func(b *registry.Broker) bool { return b.ID == c.member.Self() })
	responses := make([]Resp, len(brokers))
	var calls errgroup.Group
	for i, b := range brokers {
		calls.Go(func() (err error) {
			responses[i], err = m.Call(ctx, c.peers, b.ID, req)
			return err
		})
	}
	return responses, calls.Wait()
}
