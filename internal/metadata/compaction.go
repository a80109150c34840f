package metadata

import (
	"errors"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/compact"
)

// compactionProperties are the topic configs that tune compaction.
var compactionProperties = []*Property{
	{Name: "delete.retention.ms", Type: Long, Default: "86400000",
		sources: []source{{"log.cleaner.delete.retention.ms", 1}},
		Doc:     "Time in ms to keep tombstones and transaction markers after compaction has made them obsolete."},
	{Name: "max.compaction.lag.ms", Type: Long, Default: maxLong, min: 1,
		sources: []source{{"log.cleaner.max.compaction.lag.ms", 1}},
		Doc:     "Record age in ms at which a log is compacted regardless of its dirty ratio."},
	{Name: "min.cleanable.dirty.ratio", Type: Double, Default: "0.5", max: 1,
		sources: []source{{"log.cleaner.min.cleanable.ratio", 1}},
		Doc:     "Share of uncompacted bytes above which a log is compacted."},
	{Name: "min.compaction.lag.ms", Type: Long, Default: "0",
		sources: []source{{"log.cleaner.min.compaction.lag.ms", 1}},
		Doc:     "Minimum age in ms of a record before it is compacted."},
}

// cleanerProperties are the log.cleaner.* broker configs.
var cleanerProperties = withSynonyms(compactionProperties, []*Property{
	{Name: "log.cleaner.backoff.ms", Type: Long, Default: "15000", Dynamic: true,
		Doc: "Time in ms that the log cleaner pauses when there is nothing to compact."},
	{Name: "log.cleaner.dedupe.buffer.size", Type: Long, Default: "134217728", min: 1, Dynamic: true,
		Doc: "Memory in bytes for the key maps of all cleaner threads, capped by the cleaner's share of memory.limit."},
	{Name: "log.cleaner.enable", Type: Boolean, Default: "true", Doc: "Whether the log cleaner runs."},
	{Name: "log.cleaner.io.buffer.load.factor", Type: Double, Default: "0.9", max: 1, check: checkPositive, Dynamic: true,
		Doc: "Share of a key map that one compaction pass may fill."},
	{Name: "log.cleaner.io.buffer.size", Type: Int, Default: "524288", Dynamic: true,
		Doc: "Memory in bytes for the I/O buffers of all cleaner threads."},
	{Name: "log.cleaner.io.max.bytes.per.second", Type: Double, Default: maxDouble, check: checkPositive, Dynamic: true,
		Doc: "Maximum number of bytes per second that the log cleaner reads and writes."},
	{Name: "log.cleaner.threads", Type: Int, Default: "1", Dynamic: true,
		Doc: "Number of partitions that are compacted at once, or 0 to pause compaction."},
})

func checkPositive(value string) error {
	if parseFloat(value) <= 0 {
		return errors.New("the value must be greater than 0")
	}
	return nil
}

// parseFloat parses a number that Property.Parse has validated.
func parseFloat(text string) float64 {
	f, _ := strconv.ParseFloat(text, 64)
	return f
}

// saturated converts a non-negative number of ms to a Duration without overflowing.
func saturated(ms string) time.Duration {
	return time.Duration(min(parseLong(ms), math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
}

func (m *Image) compaction(overrides map[string]string) storage.Compaction {
	text := func(name string) string { return m.TopicValue(name, overrides) }
	return storage.Compaction{
		MinDirtyRatio:   parseFloat(text("min.cleanable.dirty.ratio")),
		MinLag:          saturated(text("min.compaction.lag.ms")),
		MaxLag:          milliseconds(parseLong(text("max.compaction.lag.ms"))),
		DeleteRetention: milliseconds(parseLong(text("delete.retention.ms"))),
	}
}

// CleanerOptions returns the log.cleaner.* settings. The caller adds the memory budgets.
func (m *Image) CleanerOptions() compact.Options {
	o := compact.Options{
		Backoff:        saturated(m.BrokerValue("log.cleaner.backoff.ms")),
		KeyMapBytes:    parseLong(m.BrokerValue("log.cleaner.dedupe.buffer.size")),
		LoadFactor:     parseFloat(m.BrokerValue("log.cleaner.io.buffer.load.factor")),
		BufferBytes:    parseLong(m.BrokerValue("log.cleaner.io.buffer.size")),
		BytesPerSecond: parseFloat(m.BrokerValue("log.cleaner.io.max.bytes.per.second")),
	}
	if m.BrokerValue("log.cleaner.enable") == "true" {
		o.Threads = int(parseLong(m.BrokerValue("log.cleaner.threads")))
	}
	return o
}

// checkLags rejects a change that puts the minimum compaction lag above the
// maximum. Replay skips this check, because static defaults can change.
func (m *Image) checkLags(c Change) error {
	var overrides map[string]string
	switch c := c.(type) {
	case TopicCreated:
		overrides = c.Configs
	case TopicConfigsSet:
		overrides = c.Configs
	case BrokerConfigsSet:
		if strings.HasPrefix(c.Broker, recordPrefix) {
			return nil
		}
		after := *m
		after.overruled = nil // is outdated by the change
		after.brokers = map[string]map[string]string{}
		maps.Copy(after.brokers, m.brokers)
		after.brokers[c.Broker], m = c.Configs, &after
	default:
		return nil
	}
	return checkLagOrder("", m.TopicValue("min.compaction.lag.ms", overrides), m.TopicValue("max.compaction.lag.ms", overrides))
}

// CheckCleanerProperties checks the static log.cleaner.* configs against each other.
func CheckCleanerProperties(static map[string]string) error {
	return checkLagOrder("log.cleaner.", static["log.cleaner.min.compaction.lag.ms"], static["log.cleaner.max.compaction.lag.ms"])
}

// checkLagOrder compares two lags whose names have the given prefix. "" is unset.
func checkLagOrder(prefix, minLag, maxLag string) error {
	if maxLag != "" && parseLong(minLag) > parseLong(maxLag) {
		return kafka.Errorf(kafka.InvalidConfig, "%smin.compaction.lag.ms=%s must not exceed %smax.compaction.lag.ms=%s", prefix, minLag, prefix, maxLag)
	}
	return nil
}
