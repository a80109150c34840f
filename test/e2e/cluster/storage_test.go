//go:build e2e

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/kafka"
	"kaasd/test/harness"
)

// write appends one record to partition 0 of a topic.
func (s *scenario) write(topic, value string) {
	s.t.Helper()
	client := s.connect(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	defer time.AfterFunc(harness.Timeout, client.Close).Stop()
	s.must(client.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
}

// createTopic creates a topic with one partition and returns the prefix of its objects.
func (s *scenario) createTopic(topic string, configs map[string]*string) string {
	return fmt.Sprintf("log/%s/", kafka.TopicID(harness.CreateTopic(s.t, s.Addresses(), topic, 1, configs)))
}

// earlyCheckpoints are the configs of a topic whose records soon become segments.
var earlyCheckpoints = map[string]*string{"segment.ms": new("1000")}

// wantRecord waits until a fetch from partition 0 returns the value.
func (s *scenario) wantRecord(topic string, offset int64, value string) {
	s.t.Helper()
	s.atLeader(topic, 0, func(p probe) error {
		fetched, err := p.fetch(offset)
		if err == nil && len(fetched.RecordBatches) == 0 && offset < fetched.HighWatermark {
			s.t.Errorf("fetch offset %d of %s: got the end %d but no records, as for a gap", offset, topic, fetched.HighWatermark)
		}
		if !bytes.Contains(fetched.RecordBatches, []byte(value)) {
			return fmt.Errorf("fetch offset %d of %s: got %q and error %v, want %q", offset, topic, fetched.RecordBatches, err, value)
		}
		return nil
	})
}

// readTopic returns all records of a topic that has no transactions, in order within each partition.
func (s *scenario) readTopic(topic string) (records []*kgo.Record) {
	s.t.Helper()
	client := s.connect(kgo.ConsumeTopics(topic))
	defer client.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), harness.Timeout)
	defer cancel()
	for total := s.countRecords(topic); len(records) < total; {
		fetches := client.PollFetches(ctx)
		s.must(fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

// countRecords returns the sum of a topic's end offsets.
func (s *scenario) countRecords(topic string) (total int) {
	s.t.Helper()
	admin := kadm.NewClient(s.connect())
	defer admin.Close()
	var ends kadm.ListedOffsets
	s.eventually(func() (err error) {
		ends, err = admin.ListEndOffsets(s.t.Context(), topic)
		return errors.Join(err, ends.Error())
	})
	ends.Each(func(end kadm.ListedOffset) { total += int(end.Offset) })
	return total
}

// wantStorageError waits until a fetch from partition 0 fails. None may return records.
func (s *scenario) wantStorageError(topic string, offset int64) {
	s.t.Helper()
	s.atLeader(topic, 0, func(p probe) error {
		fetched, err := p.fetch(offset)
		if err == kerr.KafkaStorageError {
			return nil
		}
		wrong := fmt.Errorf("fetch offset %d of %s: got %q and error %v, want KAFKA_STORAGE_ERROR", offset, topic, fetched.RecordBatches, err)
		if len(fetched.RecordBatches) > 0 || err == kerr.OffsetOutOfRange {
			s.t.Fatal(wrong)
		}
		return wrong
	})
}

// storedObject is a copy of an object.
type storedObject struct {
	name string
	data []byte
}

// awaitObject returns an object that contains text.
func (s *scenario) awaitObject(prefix, text string) (found storedObject) {
	s.t.Helper()
	s.eventually(func() error {
		for _, name := range s.objects(prefix) {
			r, err := s.MinIO.Client.GetObject(s.t.Context(), s.MinIO.Bucket, name, minio.GetObjectOptions{})
			s.must(err)
			data, err := io.ReadAll(r)
			if r.Close(); err == nil && bytes.Contains(data, []byte(text)) {
				found = storedObject{name, data}
				return nil
			}
		}
		return fmt.Errorf("no object under %s contains %q", prefix, text)
	})
	return found
}

func (s *scenario) objects(prefix string) []string { return s.MinIO.Objects(s.t, s.Prefix+"/"+prefix) }

func (s *scenario) put(o storedObject) {
	_, err := s.MinIO.Client.PutObject(s.t.Context(), s.MinIO.Bucket, o.name, bytes.NewReader(o.data), int64(len(o.data)), minio.PutObjectOptions{})
	s.must(err)
}

func (s *scenario) remove(o storedObject) {
	s.must(s.MinIO.Client.RemoveObject(s.t.Context(), s.MinIO.Bucket, o.name, minio.RemoveObjectOptions{}))
}

func TestUnreadableSegments(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 1, 5*time.Minute) // a failover would empty the cache
	values := []string{"before", "missing", "corrupt", "after"}
	segments := map[string]storedObject{}
	prefix := s.createTopic("archived", earlyCheckpoints)
	s.createTopic("cold", nil)
	s.write("cold", "cold")
	for _, value := range values {
		s.write("archived", value)
		segments[value] = s.awaitObject(prefix, value)
	}
	stopAllBrokers(s) // empties the caches
	s.awaitHealthy()

	s.run(fault{name: "object missing or corrupt", inject: func(s *scenario) {
		missing, corrupt := segments["missing"], segments["corrupt"]
		s.remove(missing)
		s.put(storedObject{corrupt.name, bytes.Replace(corrupt.data, []byte("corrupt"), []byte("Corrupt"), 1)})
		s.wantRecord("archived", 0, "before")
		s.wantStorageError("archived", 1)
		s.wantStorageError("archived", 2)
		s.wantRecord("archived", 3, "after")
		s.awaitMetric("kaasd_cluster_damaged_objects_total")
		s.load.AwaitProgress(s.t)
		s.put(missing)
		s.put(corrupt)
		for offset, value := range values {
			s.wantRecord("archived", int64(offset), value)
		}
	}}, fault{name: "store down", inject: func(s *scenario) {
		s.write("archived", "recent")
		p := s.probeOn(s.Nodes[0])
		s.MinIO.Kill()
		s.wantNoAck(p.produce(tooLargeToCopy("while the store is down"), time.Second))
		s.wantRecord("archived", 0, "before")
		s.wantRecord("archived", 4, "recent")
		s.wantStorageError("cold", 0)
		s.must(s.MinIO.Start())
		s.wantRecord("cold", 0, "cold")
	}})
	s.verify()
}

// A successor must not mistake a missing WAL object for the end of the log.
func TestMissingWALObjectNeverTruncates(t *testing.T) {
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.RunCluster(t, 1, "--cluster-checkpoint-interval=1h", "--cluster-shards=1")}
	s.createTopic("events", nil)
	s.write("events", "first")
	s.write("events", tooLargeToCopy("last"))
	s.Kill()
	s.revokeLease(s.Nodes[0])
	last := s.awaitObject("wal/", "last")
	s.remove(last)
	s.must(s.Start())

	s.awaitMetric("kaasd_cluster_damaged_logs")
	s.awaitMetric("kaasd_cluster_leaderless_logs")
	p := probe{node: s.Nodes[0], topic: "events"}
	_, fetchErr := p.fetch(1)
	if produceErr := p.produce("overwrites", time.Minute); !kerr.IsRetriable(fetchErr) || !kerr.IsRetriable(produceErr) {
		t.Errorf("got %v for Fetch and %v for Produce, want retriable errors", fetchErr, produceErr)
	}
	s.put(last)
	s.wantRecord("events", 0, "first")
	s.wantRecord("events", 1, "last")
}

// awaitNoObjects waits until no object under a prefix matches.
func (s *scenario) awaitNoObjects(prefix string, match func(name string) bool) {
	s.t.Helper()
	s.eventually(func() error {
		if left := slices.DeleteFunc(s.objects(prefix), func(name string) bool { return !match(name) }); len(left) > 0 {
			return fmt.Errorf("%d objects remain, such as %s", len(left), left[0])
		}
		return nil
	})
}

func TestRetentionDeletesSegments(t *testing.T) {
	t.Parallel()
	s := prepareScenario(t, harness.RunEtcd(t, 1), 5*time.Minute)
	s.must(s.Grow(1))
	prefix := s.createTopic("events", earlyCheckpoints)
	s.write("events", "old")
	s.awaitObject(prefix, "old")
	admin := kadm.NewClient(s.connect())
	defer admin.Close()
	altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "events")
	s.must(err)
	s.must(altered[0].Err)

	s.awaitNoObjects(prefix, func(name string) bool { return path.Ext(name) == ".segment" })
	s.awaitNoObjects("wal/", func(string) bool { return true })
	stopAllBrokers(s)
	s.atLeader("events", 0, func(p probe) error {
		if fetched, err := p.fetch(1); err != nil || fetched.LogStartOffset != 1 || fetched.HighWatermark != 1 {
			return fmt.Errorf("got offsets %d to %d and error %v, want 1 to 1", fetched.LogStartOffset, fetched.HighWatermark, err)
		}
		return nil
	})
}

// wantNoGarbage deletes all topics, and waits until their objects and all WAL objects
// are gone.
func (s *scenario) wantNoGarbage() {
	admin := kadm.NewClient(s.connect())
	defer admin.Close()
	s.awaitLeaders(s.Nodes)
	topics, err := admin.ListTopics(s.t.Context())
	s.must(err)
	prefixes := []string{"wal/"}
	for _, topic := range topics {
		prefix := fmt.Sprintf("log/%s/", kafka.TopicID(topic.ID))
		if prefixes = append(prefixes, prefix); topic.Topic != probeTopic && len(s.objects(prefix)) == 0 {
			s.t.Fatalf("topic %s has no objects under %s", topic.Topic, prefix)
		}
	}
	deleted, err := admin.DeleteTopics(s.t.Context(), topics.Names()...)
	s.must(err)
	s.must(deleted.Error())
	if !hasFixedSettings(s.t) {
		stopAllBrokers(s) // the coordinators' last records would keep their WAL objects for ten minutes
	}
	for _, prefix := range prefixes {
		s.awaitNoObjects(prefix, func(string) bool { return true })
	}
	s.awaitNoCopies()
}
