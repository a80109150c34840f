package records

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
)

const (
	// These apply if the client may not read the topic's configs.
	defaultBatchBytes = 1_000_000
	defaultRetention  = 7 * 24 * time.Hour

	// As seconds, these timestamps are in 1973 and 2286. As milliseconds, both are in 1970.
	minSeconds, maxSeconds = 1e8, 1e10

	// These exceed the bytes that a batch adds to its only record, and to each header.
	batchOverhead, headerOverhead = 128, 10
)

// destination is what a producer knows about its topic.
type destination struct {
	topic      string
	partitions int32
	hasConfigs bool // a producer's ACLs do not allow reading them
	batchBytes int
	retention  time.Duration // negative if age deletes nothing
	appendTime bool          // the broker replaces timestamps
}

func describeDestination(ctx context.Context, cluster *client.Cluster, topic string) (destination, error) {
	partitions, err := cluster.PartitionCount(ctx, topic)
	if err != nil {
		err = client.WithRemedy(err, "create it with kaasd topic create", kerr.UnknownTopicOrPartition)
		return destination{}, client.NeedsWrite(err, topic)
	}
	d := destination{topic: topic, partitions: partitions, batchBytes: defaultBatchBytes, retention: defaultRetention}
	if configs, err := cluster.TopicConfigs(ctx, topic); err == nil {
		d.configure(configs)
	}
	return d, nil
}

func (d *destination) configure(configs []client.TopicConfig) {
	value := func(key string) string { return client.FindConfig(configs, key).Value }
	d.hasConfigs = true
	d.appendTime = value("message.timestamp.type") == "LogAppendTime"
	if limit, err := strconv.Atoi(value("max.message.bytes")); err == nil {
		d.batchBytes = min(max(limit, 512), maxRecordBytes)
	}
	d.retention = -1
	millis, err := strconv.ParseInt(value("retention.ms"), 10, 64)
	if err == nil && millis >= 0 && millis <= maxTimestamp && strings.Contains(value("cleanup.policy"), "delete") {
		d.retention = time.Duration(millis) * time.Millisecond
	}
}

// isExpired reports whether retention can delete a record with the timestamp that a line gives.
func (d destination) isExpired(at, now time.Time) bool {
	isKept := !at.IsZero() && at.UnixMilli() >= 0 && !d.appendTime
	return isKept && d.retention >= 0 && now.Sub(at) > d.retention
}

func looksLikeSeconds(at time.Time) bool {
	return at.UnixMilli() >= minSeconds && at.UnixMilli() < maxSeconds
}

// checkAge refuses a record that the topic is known to delete at its next retention check.
func (d destination) checkAge(at, now time.Time) error {
	if !d.hasConfigs || !d.isExpired(at, now) {
		return nil
	}
	remedy := "raise retention.ms with kaasd topic alter, or leave out the timestamp"
	if looksLikeSeconds(at) {
		remedy = "the timestamp looks like seconds; give it in milliseconds"
	}
	return fmt.Errorf("the record dates from %s, and topic %s keeps records for %s, so the next retention check could delete it (%s)",
		at.UTC().Format(time.RFC3339), d.topic, duration.Format(d.retention), remedy)
}

// noteTimestamp says what the topic does with the timestamp that a line gives.
func (d destination) noteTimestamp(n *notes, line int, at, now time.Time) {
	millis := at.UnixMilli()
	if at.IsZero() || millis < 0 {
		return
	}
	if d.appendTime {
		n.once("note: topic %s replaces the timestamps of the input with the time of arrival (message.timestamp.type is LogAppendTime)", d.topic)
		return
	}
	if looksLikeSeconds(at) {
		n.once("warning: line %d: the timestamp %d looks like seconds, so such records date from 1970 (timestamps are in milliseconds)",
			line, millis)
	}
	if !d.hasConfigs && d.isExpired(at, now) {
		n.once("warning: line %d: the record dates from %s, so with Kafka's default retention of %s the next check can delete such "+
			"records (reading the retention of topic %s requires DescribeConfigs)",
			line, at.UTC().Format(time.RFC3339), duration.Format(d.retention), d.topic)
	}
}

// keyPartitioner keeps no state for records that have a key.
var keyPartitioner = kgo.StickyKeyPartitioner(nil).ForTopic("")

// notePartition warns if a record asks for another partition than producers choose for its key.
func (d destination) notePartition(n *notes, line int, r *kgo.Record, remedy string) {
	if r.Key == nil || r.Partition == anyPartition {
		return
	}
	if hashed := keyPartitioner.Partition(r, int(d.partitions)); hashed != int(r.Partition) {
		n.once("warning: line %d goes to partition %d, but Kafka's default partitioner sends its key to partition %d; "+
			"a key in two partitions loses its order, and compaction keeps its old value (%s)", line, r.Partition, hashed, remedy)
	}
}

// mayBeTooLarge is false if the client certainly accepts the record.
func (d destination) mayBeTooLarge(r *kgo.Record) bool {
	return recordSize(r)+batchOverhead+headerOverhead*len(r.Headers) > d.batchBytes
}

func recordSize(r *kgo.Record) int {
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

// tooLarge names the limit that a record exceeds.
func (d destination) tooLarge(line, size int) error {
	limit := fmt.Sprintf("max.message.bytes of topic %s is %d (raise it with kaasd topic alter)", d.topic, d.batchBytes)
	switch {
	case !d.hasConfigs:
		limit = fmt.Sprintf("the limit is %d unless the user may read max.message.bytes (allow DescribeConfigs on topic %s)",
			d.batchBytes, d.topic)
	case d.batchBytes == maxRecordBytes:
		limit = "this command sends at most " + bytesize.Format(maxRecordBytes)
	}
	return exit.Errorf(exit.Rejected, "the record of line %d is too large: MESSAGE_TOO_LARGE: it has %d bytes before compression "+
		"and without the batch header, and %s", line, size, limit)
}
