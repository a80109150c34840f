package txn

import (
	"context"
	"errors"
	"time"

	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/storage"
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
	MaxTimeout         time.Duration // transaction.max.timeout.ms
	TimeoutInterval    time.Duration // transaction.abort.timed.out.transaction.cleanup.interval.ms
	Expiration         time.Duration // transactional.id.expiration.ms
	ExpirationInterval time.Duration // transaction.remove.expired.transaction.cleanup.interval.ms

	// ClusterExpiration, if set, returns a value that replaces Expiration and can change.
	ClusterExpiration func() time.Duration

	// Sync keeps transactions atomic across a power failure. It is off for
	// log.flush=os, and in a cluster, where every commit is durable.
	Sync bool

	// SnapshotSlack is how many bytes the log may hold beyond twice its last
	// snapshot.
	SnapshotSlack int64

	Lease  coordinator.Lease
	Remote Remote // nil on a single node; Shards takes Participants from it

	Participants Participants
	// NewProducerID returns an unused producer ID.
	NewProducerID func(context.Context) (int64, error)

	// Coordinators in one process can share these.
	Memory  *Memory
	Metrics *Metrics
}

// DefaultOptions returns Kafka's defaults, a new Memory and unregistered Metrics.
// The caller must set Participants and NewProducerID.
func DefaultOptions() Options {
	memory := NewMemory(limit.NewBudgets(0).Transactions)
	return Options{
		MaxTimeout: 15 * time.Minute, TimeoutInterval: 10 * time.Second, Expiration: 7 * 24 * time.Hour, ExpirationInterval: time.Hour,
		Sync: true, SnapshotSlack: 8 << 20, Lease: coordinator.Permanent{}, Memory: memory, Metrics: NewMetrics(memory, nil),
	}
}

// Validate reports every invalid option.
func (o Options) Validate() error {
	var errs []error
	if min(o.MaxTimeout, o.TimeoutInterval, o.Expiration, o.ExpirationInterval) <= 0 {
		errs = append(errs, errors.New("transaction timeouts and intervals must be positive"))
	}
	if o.Participants == nil || o.NewProducerID == nil || o.Memory == nil || o.Metrics == nil {
		errs = append(errs, errors.New("the transaction coordinator requires Participants, NewProducerID, Memory and Metrics"))
	}
	return errors.Join(errs...)
}
