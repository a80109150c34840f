package configapi

import (
	"golang.org/x/sync/semaphore"

	"kaasd/internal/handlers/request"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant"
	"kaasd/internal/tenantconfig"
)

// API serves the requests that describe or alter configs. It is safe for concurrent use.
type API struct {
	// Tenants administers the stored tenants.
	Tenants *tenantconfig.Service

	broker                          *request.Broker
	groupConfigs                    groupConfigHoldings
	operatorPlanSlot, adminPlanSlot *semaphore.Weighted // see awaitPlanSlot
}

// New returns the API, which from then on counts the configs of groups for their tenants.
func New(b *request.Broker) *API {
	api := &API{
		Tenants:          tenantconfig.New(b.Metadata, tenantBroker{b}, b.Audit),
		broker:           b,
		groupConfigs:     groupConfigHoldings{byGroup: map[string]*tenant.Holding{}},
		operatorPlanSlot: semaphore.NewWeighted(1),
		adminPlanSlot:    semaphore.NewWeighted(1),
	}
	b.Metadata.Subscribe(func(_, _ *metadata.Image) { api.groupConfigs.count(b) })
	api.groupConfigs.count(b)
	return api
}
