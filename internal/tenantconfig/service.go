package tenantconfig

import (
	"context"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/tenantplan"
)

// Broker gives the facts about this broker that are not in the metadata. No method changes anything.
type Broker interface {
	Authorizer() auth.Authorizer
	// State returns the state for a plan. It may wait for a coordinator.
	State(context.Context, *metadata.Image) (tenantplan.State, error)
	// DeclaredUsers returns the users of the credentials file and the settings, some of them twice.
	// Of the file's users, it takes only those that match a pattern.
	DeclaredUsers(patterns ...string) []string
	// HasPool reports whether the quota policy file has a pool of this name.
	HasPool(name string) bool
	// File returns nil without tenants.file.
	File() *tenantfile.Applier
	// Status returns a stored tenant's use of this broker.
	Status(name string) stored.Status
	// FindSubscriber returns a group with the prefix that subscribes to one of the topics, or "".
	// It fails unless every coordinator of the cluster responds.
	FindSubscriber(ctx context.Context, prefix string, topics []string) (group, topic string, err error)
}

// Service validates, logs and describes the changes of stored tenants. It is safe for concurrent use.
type Service struct {
	metadata *metadata.Store
	broker   Broker
	audit    *zap.Logger
}

// New returns a Service that writes its audit log to audit.
func New(store *metadata.Store, broker Broker, audit *zap.Logger) *Service {
	return &Service{metadata: store, broker: broker, audit: audit}
}
