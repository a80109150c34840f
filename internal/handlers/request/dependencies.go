package request

import (
	"iter"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/auth"
	"kaasd/internal/credstore"
	"kaasd/internal/group"
	"kaasd/internal/metadata"
	"kaasd/internal/metadata/delegation"
	"kaasd/internal/partition"
	"kaasd/internal/quota"
	"kaasd/internal/quota/policy"
	"kaasd/internal/server"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
	"kaasd/internal/txn"
)

// Dependencies are the components that the handlers call.
type Dependencies struct {
	Metadata     *metadata.Store
	Cluster      Cluster
	Partitions   *partition.Manager
	ProducerIDs  *txn.ProducerIDs
	Transactions *txn.Shards
	Groups       *group.Shards
	Quotas       *quota.Enforcer
	Tenants      *tenant.Ledger // nil accounts for nothing
	Authorizer   auth.Authorizer
	Secrets      auth.Secrets
	// RemoteStore is nil on a single node.
	RemoteStore RemoteStore
	// Backlog is nil if no tenant waits for the store.
	Backlog Backlog
	// ClusterGroups is nil on a single node.
	ClusterGroups ClusterGroups
	// Tokens is nil if delegation tokens are disabled.
	Tokens *delegation.Tokens
	// Credentials returns the current content of the credentials file.
	Credentials func() *credstore.Snapshot
	// DiskSpace returns the total and free bytes of the volume that holds LogDir.
	DiskSpace func() (total, free int64, err error)
	// LogLevel is the broker's log level, or nil if it is fixed.
	LogLevel *zap.AtomicLevel
	// FilePolicy returns the content of the quota policy file. It may be nil.
	FilePolicy func() *policy.Policy
	// Sessions is server.Server.Sessions. It may be nil.
	Sessions iter.Seq2[server.Session, time.Time]
	// TenantStatus returns the status of a stored tenant on this broker. It may be nil.
	TenantStatus func(name string) stored.Status
	// UserStatus returns the status of one user on this broker. It may be nil.
	UserStatus func(user string) stored.Status
	// TenantFile is nil without tenants.file.
	TenantFile *tenantfile.Applier
	// CloseSessions closes the connections whose sessions match.
	CloseSessions func(match func(server.Session) bool)
}
