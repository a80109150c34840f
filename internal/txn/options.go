package txn

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// LogPartition names the transaction log. Clients cannot create a topic with this name.
var LogPartition = kafka.TopicPartition{Topic: "__kaasd_transactions", Partition: 0}

// LogID is the fixed topic ID of the transaction log.
var LogID = kafka.TopicID{15: 3}

// LogConfig returns the configuration of the transaction log. Retention is
// disabled, and segments are small because a snapshot frees only whole segments.
func LogConfig(flush storage.Flush) storage.Config {
	return storage.Config{Flush: flush, SegmentBytes: 4 << 20, SegmentAge: -1, IndexIntervalBytes: 64 << 10, RetentionAge: -1, RetentionBytes: -1}
}

// Options configures a Coordinator. None of the options can be reloaded.
type Options struct {
	metadata.TransactionSettings

	// ClusterExpiration, if set, returns a value that replaces Expiration and can change.
	ClusterExpiration func() time.Duration

	// Sync keeps transactions atomic across a power failure. It is off for
	// log.flush=os, and in a cluster, where every commit is durable.
	Sync bool

	// FlushAlways says that every log of a single node syncs before it commits. Each wait then
	// takes a sync, so a regular producer's transactions need fewer; see the package comment.
	FlushAlways bool

	// SnapshotSlack is how many bytes the log may hold beyond twice its last
	// snapshot.
	SnapshotSlack int64

	Lease  coordinator.Lease
	Remote Remote // nil on a single node; Shards takes Participants from it

	Participants Participants
	// NewProducerID returns an unused producer ID.
	NewProducerID func(context.Context) (int64, error)

	// Coordinators in one process can share these.
	Tenants *tenant.Ledger // see SetBudget
	Metrics *Metrics
	idle    *idleIDs
}

// DefaultOptions returns Kafka's defaults, a new Ledger and unregistered Metrics.
// The caller must set Participants and NewProducerID.
func DefaultOptions() Options {
	tenants := tenant.New(zap.NewNop())
	SetBudget(tenants, limit.NewBudgets(0).Transactions)
	return Options{
		TransactionSettings: metadata.DefaultBrokerSettings().Transactions,
		Sync:                true, SnapshotSlack: 8 << 20, Lease: coordinator.Permanent{},
		Tenants: tenants, Metrics: NewMetrics(tenants, nil), idle: &idleIDs{shards: map[*shard]struct{}{}},
	}
}
