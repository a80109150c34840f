package group

import (
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/group/classic"
	"kaasd/internal/group/deadletter"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// LogPartition names the group log. Clients cannot create a topic with this name.
var LogPartition = kafka.TopicPartition{Topic: "__kaasd_groups", Partition: 0}

// LogID is the fixed topic ID of the group log.
var LogID = kafka.TopicID{15: 2}

// LogConfig returns the configuration of the group log. Retention is disabled.
// Segments are small because a snapshot frees only whole segments.
func LogConfig(flush storage.Flush) storage.Config {
	return storage.Config{
		Flush:              flush,
		SegmentBytes:       2 << 20,
		SegmentAge:         -1,
		IndexIntervalBytes: 64 << 10,
		RetentionAge:       -1,
		RetentionBytes:     -1,
	}
}

// Options configures a Coordinator. None of the options can be reloaded.
type Options struct {
	Classic classic.Options

	Retention         time.Duration // offsets.retention.minutes
	RetentionInterval time.Duration // offsets.retention.check.interval.ms
	MaxMetadata       int           // offset.metadata.max.bytes

	// SnapshotSlack is how many bytes the log may hold beyond twice its last
	// snapshot.
	SnapshotSlack int64

	// ClusterRetention, if set, returns a value that replaces Retention and can change.
	ClusterRetention func() time.Duration

	// Metadata returns the current topics and group configs. Classic groups do not
	// need it.
	Metadata func() *metadata.Image

	// LeaderRacks, if set, returns the racks that assignors prefer. The result may be nil.
	LeaderRacks func() cluster.LeaderRacks

	// LogOffsets is set on a single node, where commits record whether they are ahead of the log.
	LogOffsets PartitionOffsets

	// DeadLetters writes the failed records of share groups. If it is nil, no group has a target.
	DeadLetters *deadletter.Writer

	Lease  coordinator.Lease
	Remote Remote // nil on a single node

	Tenants     *tenant.Ledger // required; see SetBudgets
	MemoryLimit int64          // memory.limit, which is only logged
	Metrics     *Metrics       // nil exports nothing

	offsetsTopic *metadata.Topic // set by NewShards
	idleBytes    *atomic.Int64   // of the idle groups of all shards; set by DefaultOptions
}

// DefaultOptions returns Kafka's defaults and a new Ledger with default budgets.
func DefaultOptions() Options {
	o := Options{SnapshotSlack: 4 << 20, Lease: coordinator.Permanent{}, Tenants: tenant.New(zap.NewNop())}
	o.idleBytes = new(atomic.Int64)
	SetBudgets(o.Tenants, limit.NewBudgets(0))
	o.Apply(metadata.DefaultBrokerSettings().Groups)
	return o
}

func (o *Options) retention() time.Duration {
	if o.ClusterRetention != nil {
		return o.ClusterRetention()
	}
	return o.Retention
}

// Apply sets the options that are broker configs.
func (o *Options) Apply(s metadata.GroupSettings) {
	o.Classic = classic.Options{MinSession: s.MinSession, MaxSession: s.MaxSession, InitialDelay: s.InitialDelay, MaxSize: s.MaxSize}
	o.Retention, o.RetentionInterval, o.MaxMetadata = s.Retention, s.RetentionInterval, s.MaxMetadata
}
