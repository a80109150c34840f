package storage

import "time"

// Expiry holds the options with which every Store expires records and producers.
type Expiry struct {
	RetentionInterval time.Duration // log.retention.check.interval.ms
	ProducerExpiry    time.Duration // producer.id.expiration.ms
}

// DefaultExpiry returns Kafka's defaults.
func DefaultExpiry() Expiry {
	return Expiry{RetentionInterval: 5 * time.Minute, ProducerExpiry: 24 * time.Hour}
}
