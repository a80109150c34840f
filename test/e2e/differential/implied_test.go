//go:build e2e

package differential

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The functions in this file derive a response from the history so far, for the cases in
// which Kafka's is no guide. They may read the log, which Fetch responses compare.

// retryWindow is the number of a producer's batches whose retries a broker recognizes.
const retryWindow = 5

// impliedBySequence returns the result of a write to a log that ends at end and forgets no
// producer.
func (s *session) impliedBySequence(p *partition, b batch, end int64) fields {
	own := slices.DeleteFunc(slices.Clone(p.appended), func(earlier batch) bool { return earlier.id != b.id })
	known := p.atStop["Producer "+s.names[b.id]] != "" // perhaps only by a marker
	var next int32
	if len(own) > 0 {
		known = true
		last := own[len(own)-1]
		if b.epoch < last.epoch {
			return fields{"ErrorCode": "INVALID_PRODUCER_EPOCH"}
		}
		if b.epoch == last.epoch {
			next = last.sequence + int32(len(last.records))
		}
	}
	recent := own[max(0, len(own)-retryWindow):]
	if i := slices.IndexFunc(recent, b.repeats); i >= 0 {
		return fields{"BaseOffset": fmt.Sprint(recent[i].offset)}
	}
	if known && b.sequence != next {
		return fields{"ErrorCode": outOfOrderError}
	}
	return fields{"BaseOffset": fmt.Sprint(end)}
}

// impliedByConfigs returns the error with which a topic's configs reject a batch, if any.
func (s *session) impliedByConfigs(t *topic, b batch) string {
	configs := s.configs(ownerHost, kmsg.ConfigResourceTypeTopic, t.name, topicConfigs)
	config := func(key string) string {
		value, _, _ := strings.Cut(configs[key], "/")
		return value
	}
	needsKeys := strings.Contains(config("cleanup.policy"), "compact")
	lacksKey := func(r kmsg.Record) bool { return needsKeys && r.Key == nil }
	// Generated records are older than every limit but the default. A record without a key is not checked further.
	limited := config("message.timestamp.before.max.ms") != topicDefaults["message.timestamp.before.max.ms"]
	checked := slices.ContainsFunc(b.records, func(r kmsg.Record) bool { return !lacksKey(r) })
	switch {
	case len(b.encode()) > number(config("max.message.bytes")):
		return "MESSAGE_TOO_LARGE"
	case limited && checked && config("message.timestamp.type") == "CreateTime":
		return "INVALID_TIMESTAMP"
	case slices.ContainsFunc(b.records, lacksKey):
		return "INVALID_RECORD"
	}
	return ""
}

// impliedPartitions returns the partitions that DescribeTransactions lists for an open transaction.
func (s *session) impliedPartitions(p *producer) fields {
	f := fields{}
	for _, t := range s.topics {
		var indexes []int32
		for _, to := range t.partitions {
			if p.added[to] {
				indexes = append(indexes, to.index)
			}
		}
		name := "Topic " + strings.TrimPrefix(t.name, s.prefix)
		f[name] = ""
		if len(indexes) > 0 {
			f[name] = fmt.Sprint(indexes)
		}
	}
	return f
}

// impliedLookup returns the result of ListOffsets by time, or for a last stable offset that
// is held back by deleted records.
func (s *session) impliedLookup(p *partition, timestamp int64, isolation int8) fields {
	b := s.bounds(p)
	if timestamp < 0 && timestamp != maxTimestamp {
		return fields{"Offset": fmt.Sprint(b.start)}
	}
	var found *kgo.Record
	for _, r := range s.readAll(p) {
		if found == nil && r.Timestamp.UnixMilli() >= timestamp {
			found = r
		}
		if timestamp == maxTimestamp && r.Timestamp.After(found.Timestamp) {
			found = r
		}
	}
	visible := b.end
	if isolation == readCommitted {
		visible = b.stable
	}
	if found == nil || found.Offset >= visible {
		return fields{"Offset": "-1", "Timestamp": "-1"}
	}
	return fields{"Offset": fmt.Sprint(found.Offset), "Timestamp": timestampName(found.Timestamp.UnixMilli())}
}

// impliedEpochEnd returns where a leader epoch ends: after its last record, and not after the
// first record of a later one.
func (s *session) impliedEpochEnd(p *partition, epoch int32) fields {
	s.readAll(p) // completes leaderEpochs
	b := s.bounds(p)
	var lowest int64
	highest := b.end
	for offset, recordEpoch := range p.leaderEpochs {
		if recordEpoch <= epoch {
			lowest = max(lowest, offset+1)
		} else {
			highest = min(highest, offset)
		}
	}
	// As in Kafka, an epoch whose records are all deleted ends at the log start offset.
	return fields{"LowestEndOffset": fmt.Sprint(max(lowest, b.start)), "HighestEndOffset": fmt.Sprint(max(highest, b.start))}
}

// impliedDelivery returns the records that are available to the share group.
func (s *session) impliedDelivery(p *partition) fields {
	f := fields{}
	for _, r := range s.readAll(p) {
		attempts := p.share.attempts[r.Offset]
		if r.Offset >= p.share.start && attempts < deliveryLimit && !r.Attrs.IsControl() {
			f.add("Delivered", deliveryName(r, attempts+1))
		}
	}
	return f
}
