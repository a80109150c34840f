package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// withRestarts runs test twice: with clean restarts, and with restarts on a copy of the
// running broker's data directory, which simulates SIGKILL.
func withRestarts(t *testing.T, test func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker), options ...func(*broker.Config)) {
	start := func(t *testing.T, dataDir func(*broker.Config)) *brokertest.Broker {
		t.Helper()
		return brokertest.Start(t, append([]func(*broker.Config){dataDir}, options...)...)
	}
	t.Run("after a stop", func(t *testing.T) {
		dataDir := withTempDataDir(t)
		b := start(t, dataDir)
		test(t, b, func() *brokertest.Broker {
			b.Stop()
			b = start(t, dataDir)
			return b
		})
	})
	t.Run("after a kill", func(t *testing.T) {
		dir := t.TempDir()
		b := start(t, withDataDir(dir))
		test(t, b, func() *brokertest.Broker {
			next := copyRunning(t, dir)
			b.Stop()
			dir, b = next, start(t, withDataDir(next))
			return b
		})
	})
}

// Topic IDs, partition counts, configs and the cluster ID are persistent.
func TestTopicsSurviveRestart(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		describe := func(b *brokertest.Broker) (any, any, string) {
			admin := kadm.NewClient(newClient(t, b.Plain))
			topics, err := admin.ListTopics(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			layout := map[string]any{}
			for _, topic := range topics {
				layout[topic.Topic] = []any{topic.ID, len(topic.Partitions)}
			}
			configs := map[string]string{}
			for _, describe := range []func() (kadm.ResourceConfigs, error){
				func() (kadm.ResourceConfigs, error) { return admin.DescribeTopicConfigs(t.Context(), "a", "b") },
				func() (kadm.ResourceConfigs, error) { return admin.DescribeBrokerConfigs(t.Context(), 1) },
			} {
				all, err := describe()
				if err != nil {
					t.Fatal(err)
				}
				for _, resource := range all {
					for _, c := range resource.Configs {
						if c.Key == "log.dirs" || c.Key == "log.dir" || c.Key == "http.listen" {
							continue // a restart copies the directory and binds another port
						}
						configs[resource.Name+" "+c.Key] = c.MaybeValue() + " " + c.Source.String()
					}
				}
			}
			return layout, configs, b.ClusterID()
		}
		admin := kadm.NewClient(newClient(t, b.Plain))
		for _, topic := range []string{"a", "b", "gone"} {
			if _, err := admin.CreateTopic(t.Context(), 2, 1, map[string]*string{"retention.ms": new("86400000")}, topic); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := admin.CreatePartitions(t.Context(), 3, "a"); err != nil {
			t.Fatal(err)
		}
		if _, err := admin.DeleteTopic(t.Context(), "gone"); err != nil {
			t.Fatal(err)
		}
		alter := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "max.message.bytes", Value: new("12345")}, {Op: kadm.DeleteConfig, Name: "retention.ms"}}
		if got, err := admin.AlterTopicConfigs(t.Context(), alter, "b"); err != nil || got[0].Err != nil {
			t.Fatal(err, got)
		}
		broker := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: "log.retention.ms", Value: new("7200000")}}
		if got, err := admin.AlterBrokerConfigs(t.Context(), broker, 1); err != nil || got[0].Err != nil {
			t.Fatal(err, got)
		}
		topics, configs, cluster := describe(b)
		for range 2 {
			gotTopics, gotConfigs, gotCluster := describe(restart())
			if diff := cmp.Diff(topics, gotTopics); diff != "" {
				t.Error("topics:", diff)
			}
			if diff := cmp.Diff(configs, gotConfigs); diff != "" {
				t.Error("configs:", diff)
			}
			if gotCluster != cluster {
				t.Errorf("cluster ID changed from %s to %s", cluster, gotCluster)
			}
		}
	})
}

// Records and the log start and end offsets are persistent.
func TestRecordsSurviveRestart(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		producer := newClient(t, b.Plain)
		produceN(t, producer, "t", 500, 100)
		consumeN(t, b.Plain, "t", 500)
		p := dial(t, b.Plain)
		p.newTopic("cut")
		appendMany(t, p, "cut", 5, 100)
		deleted := call[message.DeleteRecordsResponse](p, 2, &message.DeleteRecordsRequest{TimeoutMs: 30_000, Topics: []message.DeleteRecordsTopic{{
			Name: "cut", Partitions: []message.DeleteRecordsPartition{{Offset: 2}},
		}}})
		if got := deleted.Topics[0].Partitions[0]; got.ErrorCode != 0 || got.LowWatermark != 2 {
			t.Fatalf("got %+v", got)
		}
		for run := range int64(2) {
			b = restart()
			consumeN(t, b.Plain, "t", 500)
			p = dial(t, b.Plain)
			if start, end := offsetAt(p, "cut", -2).Offset, endOffset(p, "cut"); start != 2 || end != 5+run {
				t.Errorf("offset range = %d to %d, want 2 to %d", start, end, 5+run)
			}
			below := call[message.FetchResponse](p, 11, fetchRequest("cut", 1))
			if got := below.Responses[0].Partitions[0].ErrorCode; got != kafka.OffsetOutOfRange {
				t.Errorf("fetch below the log start: got %s, want OFFSET_OUT_OF_RANGE", got)
			}
			if result, _ := p.produce("cut", batch(10)); result.BaseOffset != 5+run || result.LogStartOffset != 2 {
				t.Errorf("got offset %d, start %d", result.BaseOffset, result.LogStartOffset)
			}
		}
	})
}

func (p *rawClient) newProducer() int64 {
	p.t.Helper()
	resp := call[message.InitProducerIdResponse](p, 4, &message.InitProducerIdRequest{ProducerID: -1, ProducerEpoch: -1})
	if resp.ErrorCode != kafka.NoError || resp.ProducerEpoch != 0 {
		p.t.Fatalf("new producer: %s, epoch %d", resp.ErrorCode, resp.ProducerEpoch)
	}
	return resp.ProducerID
}

// Across restarts, producer IDs are never reused and a duplicate batch gets its original
// offset.
func TestProducerStateSurvivesRestart(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		p := dial(t, b.Plain)
		p.newTopic("t")
		allocated := map[int64]bool{}
		id := p.newProducer()
		allocated[id] = true
		want := func(sequence int32, offset int64, code kafka.Code) {
			t.Helper()
			result, _ := p.produce("t", idempotentBatch(id, 0, sequence))
			if result.BaseOffset != offset || result.ErrorCode != code {
				t.Errorf("sequence %d: got offset %d, %s; want %d, %s", sequence, result.BaseOffset, result.ErrorCode, offset, code)
			}
		}
		for i := range int64(6) {
			want(int32(2*i), 2*i, kafka.NoError)
		}
		for run := range int64(2) {
			b = restart()
			p = dial(t, b.Plain)
			for range 3 {
				if next := p.newProducer(); allocated[next] {
					t.Errorf("producer ID %d was allocated twice", next)
				} else {
					allocated[next] = true
				}
			}
			last := 10 + 2*run
			for s := last - 8; s <= last; s += 2 { // the last five batches are deduplicated
				want(int32(s), s, kafka.NoError)
			}
			want(int32(last-10), -1, kafka.OutOfOrderSequenceNumber)
			want(int32(last+4), -1, kafka.OutOfOrderSequenceNumber)
			want(int32(last+2), last+2, kafka.NoError)
			if got := endOffset(p, "t"); got != last+4 {
				t.Errorf("log end offset = %d, want %d", got, last+4)
			}
		}
		if result, _ := p.produce("t", idempotentBatch(id, 1, 0)); result.ErrorCode != kafka.NoError {
			t.Errorf("a new epoch: %s", result.ErrorCode)
		}
		if result, _ := p.produce("t", idempotentBatch(id, 0, 16)); result.ErrorCode != kafka.InvalidProducerEpoch {
			t.Errorf("the old epoch: %s", result.ErrorCode)
		}
		p.newTopic("new")
		if result, _ := p.produce("new", idempotentBatch(id, 0, 77)); result.ErrorCode != kafka.NoError {
			t.Errorf("first batch in a new partition: %s", result.ErrorCode)
		}
	})
}

// Each start increases the leader epoch. Batches carry it, OffsetForLeaderEpoch returns
// where each epoch ends, and Fetch validates it.
func TestLeaderEpochsSurviveRestart(t *testing.T) {
	t.Parallel()
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		dial(t, b.Plain).newTopic("t")
		var epochs []int32
		for run := range int64(3) {
			if run > 0 {
				b = restart()
			}
			p := dial(t, b.Plain)
			meta := call[message.MetadataResponse](p, 9, &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("t")}}})
			epoch := meta.Topics[0].Partitions[0].LeaderEpoch
			if run > 0 && epoch <= epochs[run-1] {
				t.Errorf("epoch %d follows %d", epoch, epochs[run-1])
			}
			epochs = append(epochs, epoch)
			appendMany(t, p, "t", 2, 10)
			for i, e := range epochs {
				got := call[message.OffsetForLeaderEpochResponse](p, 4, &message.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []message.OffsetForLeaderEpochTopic{{
					Topic: "t", Partitions: []message.OffsetForLeaderEpochPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: e}},
				}}}).Topics[0].Partitions[0]
				if got.ErrorCode != 0 || got.LeaderEpoch != e || got.EndOffset != int64(2*i+2) {
					t.Errorf("run %d, epoch %d: got %+v, want end offset %d", run, e, got, 2*i+2)
				}
			}
			fetched := call[message.FetchResponse](p, 12, fetchRequest("t", 0)).Responses[0].Partitions[0]
			for i, b := range batches(t, fetched.Records.Bytes) {
				if b.LeaderEpoch() != epochs[i/2] {
					t.Errorf("run %d: batch %d has epoch %d, want %d", run, i, b.LeaderEpoch(), epochs[i/2])
				}
			}
			for known, want := range map[int32]kafka.Code{epoch: kafka.NoError, epoch - 1: kafka.FencedLeaderEpoch, epoch + 1: kafka.UnknownLeaderEpoch} {
				if known < 0 {
					continue // -1 disables the check
				}
				req := fetchRequest("t", 0)
				req.Topics[0].Partitions[0].CurrentLeaderEpoch = known
				if got := call[message.FetchResponse](p, 12, req).Responses[0].Partitions[0].ErrorCode; got != want {
					t.Errorf("run %d: fetch with leader epoch %d: got %s, want %s", run, known, got, want)
				}
			}
		}
	})
}

// ListOffsets finds the first record at or after a timestamp, even within a batch.
func TestTimestampLookupSurvivesRestart(t *testing.T) {
	t.Parallel()
	base := time.Now().UnixMilli() - 1000
	all := map[string][]record.Batch{}
	for _, ts := range []int64{2, 4, 6, 8} {
		all["apart"] = append(all["apart"], record.NewBuilder(record.None).Add(base+ts, nil, []byte("v")).Batch())
	}
	for name, codec := range map[string]record.Codec{"together": record.None, "zipped": record.Gzip} {
		b := record.NewBuilder(codec)
		for _, ts := range []int64{2, 4, 6, 8} {
			b.Add(base+ts, nil, []byte("v"))
		}
		all[name] = []record.Batch{b.Batch()}
	}
	withRestarts(t, func(t *testing.T, b *brokertest.Broker, restart func() *brokertest.Broker) {
		p := dial(t, b.Plain)
		for topic, batches := range all {
			p.newTopic(topic)
			for _, b := range batches {
				p.mustProduce(topic, b)
			}
		}
		for run := range 2 {
			for topic := range all {
				for ts, want := range []int64{0, 0, 0, 1, 1, 2, 2, 3, 3, -1} {
					if got := offsetAt(p, topic, base+int64(ts)); got.Offset != want || got.ErrorCode != 0 {
						t.Errorf("run %d, %s, timestamp +%d: offset %d, want %d", run, topic, ts, got.Offset, want)
					}
				}
				for special, want := range map[int64]int64{-1: 4, -2: 0, -3: 3} {
					if got := offsetAt(p, topic, special); got.Offset != want {
						t.Errorf("run %d, %s, timestamp %d: offset %d, want %d", run, topic, special, got.Offset, want)
					}
				}
			}
			p = dial(t, restart().Plain)
		}
	})
}

func TestDataDirIsLocked(t *testing.T) {
	t.Parallel()
	dataDir := withTempDataDir(t)
	b := brokertest.Start(t, dataDir)
	if err := startError(t, dataDir); err == nil {
		t.Error("a second broker started on the same data directory")
	}
	dial(t, b.Plain).versions()
}

// copyRunning copies the directory of a running broker, as a kill would leave it.
func copyRunning(t *testing.T, dir string) string {
	t.Helper()
	for tries := 0; ; tries++ {
		copied := filepath.Join(t.TempDir(), "data")
		err := os.CopyFS(copied, os.DirFS(dir))
		if !errors.Is(err, fs.ErrNotExist) || tries == 10 { // otherwise the broker has renamed or removed a file
			noErrors(t, err)
			return copied
		}
	}
}
