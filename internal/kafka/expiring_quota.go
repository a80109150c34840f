package kafka

import "time"

// kaasd extends the quota APIs with values that expire. It uses only a key and an entity type that
// other brokers reject, so a request can never be misread as a lasting quota.
const (
	// QuotaLifetime is a key in an entry of AlterClientQuotas. The entry's other values end after
	// that many seconds.
	QuotaLifetime = "kaasd.lifetime.seconds"

	// QuotaRestore is a key that an entry of AlterClientQuotas removes. In the user model, the entry's other
	// removals then return their keys to the values of the files. The kafka model ignores it, as any unknown key.
	QuotaRestore = "kaasd.restore"
	// EntitySetBy is an entity type in a filter of DescribeClientQuotas. The response then has the
	// lasting values as usual, and one more entry for each expiring value. Such an entry has a component
	// of this type, which names the user who set the value, and the key QuotaEnd.
	EntitySetBy = "kaasd-set-by"
	// QuotaEnd is the end of an expiring value in Unix milliseconds.
	QuotaEnd = "kaasd.end.ms"
)

// The range of QuotaLifetime.
const (
	MinQuotaLifetime = time.Second
	MaxQuotaLifetime = 30 * 24 * time.Hour
)
