package metadata

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/tenant/stored"
)

// TopicSettings holds a topic's effective configs, parsed for the data path.
type TopicSettings struct {
	MaxMessageBytes int    // per batch, after compression
	Compression     string // producer, uncompressed, gzip, snappy, lz4, zstd
	AppendTime      bool   // message.timestamp.type=LogAppendTime
	// TimestampBefore and TimestampAfter limit how far a CreateTime may be behind or
	// ahead of the broker's clock, in ms. -1 means no limit.
	TimestampBefore, TimestampAfter int64
	CompactOnly                     bool   // cleanup.policy includes compact but not delete
	ExemptBy                        string // what exempts the topic from a total retention, or ""
	DeadLetters                     bool   // errors.deadletterqueue.group.enable
	Log                             storage.Config
}

// BrokerSettings holds the broker's effective configs in parsed form.
type BrokerSettings struct {
	NumPartitions       int32
	ReplicationFactor   int16
	AutoCreateTopics    bool
	DeleteTopics        bool
	FetchMaxBytes       int
	ValidateRecords     bool // log.validate.records
	MaxConnections      int  // max.connections
	MaxConnectionsPerIP int  // max.connections.per.ip
	// ConnectionRate is max.connection.creation.rate. ConnectionRates holds the same
	// limit by listener name.
	ConnectionRate  int64
	ConnectionRates map[string]int64
	Groups          GroupSettings
	Transactions    TransactionSettings
}

// TransactionSettings holds the configs of the transaction coordinator.
type TransactionSettings struct {
	TimeoutInterval    time.Duration // transaction.abort.timed.out.transaction.cleanup.interval.ms
	MaxTimeout         time.Duration // transaction.max.timeout.ms
	ExpirationInterval time.Duration // transaction.remove.expired.transaction.cleanup.interval.ms
	Expiration         time.Duration // transactional.id.expiration.ms
}

// GroupSettings holds the configs of the group coordinator.
type GroupSettings struct {
	MinSession        time.Duration // group.min.session.timeout.ms
	MaxSession        time.Duration // group.max.session.timeout.ms
	InitialDelay      time.Duration // group.initial.rebalance.delay.ms
	MaxSize           int           // group.max.size
	Retention         time.Duration // offsets.retention.minutes
	RetentionInterval time.Duration // offsets.retention.check.interval.ms
	MaxMetadata       int           // offset.metadata.max.bytes
}

func (m *Image) topicSettings(overrides map[string]string) TopicSettings {
	text := func(name string) string { return m.TopicValue(name, overrides) }
	number := func(name string) int64 { return parseLong(text(name)) }
	limits := func(name string) bool { return overrides[name] != "" && number(name) != math.MaxInt64 }
	s := TopicSettings{
		MaxMessageBytes: int(number("max.message.bytes")),
		Compression:     text("compression.type"),
		AppendTime:      text("message.timestamp.type") == "LogAppendTime",
		TimestampBefore: noLimit(number("message.timestamp.before.max.ms")),
		TimestampAfter:  noLimit(number("message.timestamp.after.max.ms")),
		DeadLetters:     text(DeadLetterEnableConfig) == "true",
		ExemptBy:        stored.ExemptingConfig(text("cleanup.policy"), overrides),
	}
	s.Log = storage.Config{
		Flush:              m.flush(number("flush.messages"), number("flush.ms")),
		OwnFlush:           limits("flush.messages") || limits("flush.ms"),
		SegmentBytes:       number("segment.bytes"),
		SegmentAge:         milliseconds(number("segment.ms")),
		IndexIntervalBytes: int(number("index.interval.bytes")),
		RetentionAge:       milliseconds(number("retention.ms")),
		RetentionBytes:     number("retention.bytes"),
		AppendTime:         s.AppendTime,
	}
	policies := splitList(text("cleanup.policy"))
	if slices.Contains(policies, "compact") {
		s.Log.Compact, s.Log.Compaction = true, m.compaction(overrides)
	}
	if !slices.Contains(policies, "delete") {
		s.Log.RetentionAge, s.Log.RetentionBytes, s.CompactOnly = -1, -1, s.Log.Compact
	}
	// FlushAlways already covers every record, with batched fsyncs.
	if n := number("flush.messages"); n != math.MaxInt64 && s.Log.Flush != storage.FlushAlways {
		s.Log.FlushMessages = n
	}
	return s
}

// flush returns the weakest flush mode that satisfies both the broker's mode and a
// topic's flush.messages and flush.ms.
func (m *Image) flush(messages, ms int64) storage.Flush {
	switch {
	case messages == 1 || ms < m.opts.FlushInterval.Milliseconds():
		return storage.FlushAlways
	case ms != math.MaxInt64:
		return max(m.opts.Flush, storage.FlushInterval)
	}
	return m.opts.Flush
}

func (m *Image) brokerSettings() BrokerSettings {
	text := m.BrokerValue
	return BrokerSettings{
		NumPartitions:       int32(parseLong(text("num.partitions"))),
		ReplicationFactor:   int16(parseLong(text("default.replication.factor"))),
		AutoCreateTopics:    text("auto.create.topics.enable") == "true",
		DeleteTopics:        text("delete.topic.enable") == "true",
		FetchMaxBytes:       int(parseLong(text("fetch.max.bytes"))),
		ValidateRecords:     text("log.validate.records") == "true",
		MaxConnections:      int(parseLong(text("max.connections"))),
		MaxConnectionsPerIP: int(parseLong(text("max.connections.per.ip"))),
		ConnectionRate:      parseLong(text("max.connection.creation.rate")),
		ConnectionRates:     m.connectionRates(),
		Groups:              m.groupSettings(),
		Transactions:        m.transactionSettings(),
	}
}

// DefaultBrokerSettings returns the settings of a broker without any config.
func DefaultBrokerSettings() BrokerSettings { return defaultBrokerSettings() }

var defaultBrokerSettings = sync.OnceValue(func() BrokerSettings { return newImage(&Options{}).Broker })

func (m *Image) groupSettings() GroupSettings {
	number := func(name string) int64 { return parseLong(m.BrokerValue(name)) }
	return GroupSettings{
		MinSession:        milliseconds(number("group.min.session.timeout.ms")),
		MaxSession:        milliseconds(number("group.max.session.timeout.ms")),
		InitialDelay:      milliseconds(number("group.initial.rebalance.delay.ms")),
		MaxSize:           int(number("group.max.size")),
		Retention:         time.Duration(number("offsets.retention.minutes")) * time.Minute,
		RetentionInterval: milliseconds(number("offsets.retention.check.interval.ms")),
		MaxMetadata:       int(number("offset.metadata.max.bytes")),
	}
}

func (m *Image) transactionSettings() TransactionSettings {
	duration := func(name string) time.Duration { return milliseconds(parseLong(m.BrokerValue(name))) }
	return TransactionSettings{
		TimeoutInterval:    duration("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
		MaxTimeout:         duration("transaction.max.timeout.ms"),
		ExpirationInterval: duration("transaction.remove.expired.transaction.cleanup.interval.ms"),
		Expiration:         duration("transactional.id.expiration.ms"),
	}
}

// SameConnectionRates reports whether two images have equal connection rate limits.
func (m *Image) SameConnectionRates(other *Image) bool {
	return m.Broker.ConnectionRate == other.Broker.ConnectionRate && maps.Equal(m.Broker.ConnectionRates, other.Broker.ConnectionRates)
}

func (m *Image) connectionRates() map[string]int64 {
	rates := make(map[string]int64, len(m.opts.Listeners))
	for _, l := range m.opts.Listeners {
		rates[l] = parseLong(m.BrokerValue(ListenerConnectionRate(l).Name))
	}
	return rates
}

// parseLong parses a number that Property.Parse has validated.
func parseLong(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// milliseconds converts ms to a Duration. Negative and overflowing values become -1,
// which means no limit.
func milliseconds(ms int64) time.Duration {
	if ms < 0 || ms > math.MaxInt64/int64(time.Millisecond) {
		return -1
	}
	return time.Duration(ms) * time.Millisecond
}

func noLimit(ms int64) int64 {
	if ms == math.MaxInt64 {
		return -1
	}
	return ms
}
