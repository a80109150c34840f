package quota

import (
	"time"

	"kaasd/internal/limit"
)

// Options configures an Enforcer. Start from DefaultOptions. No option can be
// changed at run time.
type Options struct {
	// Idle (quota.idle) is how long an account without its own quota may go
	// uncharged before it is evicted.
	Idle time.Duration
	// MaxEntities (metrics.max.entities) is the number of accounts with their
	// own metric series.
	MaxEntities int
	// MaxPools (metrics.max.pools) is the number of pools with their own metric
	// series. -1 means all.
	MaxPools int
	// KafkaNames (metrics.kafka.names) also exports rates under the metric
	// names that Kafka dashboards use.
	KafkaNames bool
	// OverrideMemory is the budget in bytes for quotas set through Alter.
	OverrideMemory int64
	// Overdraft extends OverrideMemory while memory is free.
	Overdraft limit.Overdraft
	// ClientMemory is the budget in bytes for accounts without their own quota.
	// Beyond it, new clients share the bucket of the default that limits them.
	ClientMemory int64
	// UsageMemory is the budget in bytes for the usage of disconnected clients, and PeakMemory
	// that for peak rates. Beyond them, the least busy clients are evicted.
	UsageMemory, PeakMemory int64
	// Clustered is set if other brokers serve the same clients.
	Clustered bool
}

// DefaultOptions returns the defaults for a broker without a memory limit.
func DefaultOptions() Options {
	budgets := limit.NewBudgets(0)
	return Options{
		Idle: time.Hour, MaxEntities: 500, MaxPools: -1, KafkaNames: true,
		OverrideMemory: budgets.QuotaOverrides, ClientMemory: budgets.QuotaClients, UsageMemory: budgets.ClientUsage,
		PeakMemory: budgets.Peaks,
	}
}

// maxUnconfigured is the number of accounts that fit in ClientMemory.
func (o *Options) maxUnconfigured() int { return int(o.ClientMemory / limit.QuotaClientBytes) }
