//go:build !nocluster

package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant"
)

var (
	alicesPool = tenant.Name{Pool: "a"}
	aliceAlone = tenant.Name{User: alice.name}
)

func poolWith(limit string) string { return "pools: [{name: a, users: [alice], " + limit + "}]" }

// tryCreate creates a topic with configs of the form name=value.
func (p *rawClient) tryCreate(name string, partitions int32, configs ...string) message.CreateTopicsResponseTopic {
	topic := message.CreateTopicsTopic{Name: name, NumPartitions: partitions, ReplicationFactor: -1}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		topic.Configs = append(topic.Configs, message.CreateTopicsConfig{Name: key, Value: &value})
	}
	return call[message.CreateTopicsResponse](p, 7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{topic}, TimeoutMs: 60_000}).Topics[0]
}

// fillTopic produces records of a size until one gets POLICY_VIOLATION.
func fillTopic(t *testing.T, client *kgo.Client, size int) {
	t.Helper()
	for i := range 1000 {
		r := &kgo.Record{Topic: "big", Value: make([]byte, size), Timestamp: time.Now().Add(time.Duration(i) * time.Second)}
		if err := client.ProduceSync(t.Context(), r).FirstErr(); errors.Is(err, kerr.PolicyViolation) {
			return
		} else if err != nil {
			t.Fatal(err)
		}
	}
	t.Fatal("no record was rejected")
}

func TestFillingTheDiskHarmsNoOtherTenant(t *testing.T) {
	t.Parallel()
	for config, size := range map[string]int{"retention.ms=-1": 100_000, "compression.type=uncompressed": 100_000, "segment.ms=1": 10} {
		t.Run(config, func(t *testing.T) {
			t.Parallel()
			disk := vfs.BoundedMemory(4 << 20)
			policy := ""
			name := aliceAlone
			if size == 10 { // files in memory have no blocks to waste
				policy, name = poolWith("max_storage: 1MiB"), alicesPool
			}
			f := startTwoTenants(t, 1, policy, func(c *broker.Config) { c.Storage.FS = disk })
			codec := kgo.NoCompression()
			if strings.HasPrefix(config, "compression") {
				codec = kgo.ZstdCompression()
			}
			noErrors(t, f.write(bob, "bob", 10)) // an empty topic keeps no part of the disk
			expectEqual(t, "creation", f.dial(alice).tryCreate("big", 1, config).ErrorCode, kafka.NoError)
			fillTopic(t, f.client(alice, kgo.ProducerBatchCompression(codec)), size)
			f.expectBobUnharmed()
			f.expectMetricsName(name, tenant.Storage)

			before := f.metric("usage", name, tenant.Storage)
			f.restart()
			expectEqual(t, "storage after a restart", f.metric("usage", name, tenant.Storage), before)
			fillTopic(t, f.client(alice, kgo.ProducerBatchCompression(codec)), size)
			f.expectBobUnharmed()
		})
	}
}

func TestRunawayDoesNotStopASteadyTenant(t *testing.T) {
	t.Parallel()
	const size = 40 << 20
	disk := vfs.BoundedMemory(size)
	f := startTwoTenants(t, 1, "", func(c *broker.Config) {
		c.Storage.FS, c.Storage.Flush = disk, storage.FlushOS // a write-ahead log would fill so small a disk
	})
	steady := f.client(bob, kgo.ProducerBatchCompression(kgo.NoCompression()))
	write := func(bytes int) {
		t.Helper()
		for ; bytes > 0; bytes -= 100_000 {
			if err := steady.ProduceSync(t.Context(), &kgo.Record{Topic: "bob", Value: make([]byte, 100_000)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	write(size / 2)
	f.restart() // the limits are then kept from the start, however slow the machine is
	steady = f.client(bob, kgo.ProducerBatchCompression(kgo.NoCompression()))
	expectEqual(t, "creation", f.dial(alice).tryCreate("big", 1).ErrorCode, kafka.NoError)
	fillTopic(t, f.client(alice, kgo.ProducerBatchCompression(kgo.NoCompression())), 100_000)
	write(size / 200)
}

func TestStorageLimitIsATotalAndProducersResume(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("max_storage: 1MiB"))
		expectEqual(t, "creation", f.dial(alice).tryCreate("big", 3).ErrorCode, kafka.NoError)
		produce := func(client *kgo.Client, partition int32) error {
			return client.ProduceSync(t.Context(), &kgo.Record{Topic: "big", Partition: partition, Value: make([]byte, 300_000)}).FirstErr()
		}
		connect := func() *kgo.Client {
			return f.client(alice, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
		}
		client := connect()
		noErrors(t, produce(client, 0), produce(client, 1), produce(client, 2))
		if brokers > 1 { // no request shows the totals without changing them
			f.awaitReports()
		}
		if err := produce(client, 0); !errors.Is(err, kerr.PolicyViolation) {
			t.Fatalf("above the limit: got %v, want POLICY_VIOLATION", err)
		}
		f.expectBobUnharmed()
		f.expectMetricsName(alicesPool, tenant.Storage)

		f.setPolicy(poolWith("max_storage: 1400kB"))
		noErrors(t, produce(client, 0))
		client.Close()

		f.restart()
		if used := f.metric("usage", alicesPool, tenant.Storage); used < 1_200_000 || used > 1_300_000 {
			t.Errorf("after a restart: got %g bytes, want four records and their segments", used)
		}
		if brokers > 1 {
			f.awaitReports()
		}
		if err := produce(connect(), 1); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("after a restart: got %v, want POLICY_VIOLATION", err)
		}
	})
}

// awaitReports waits until each broker has completed a whole round of reports.
func (f *twoTenants) awaitReports() {
	calls := func() (counts []float64) {
		for _, b := range f.brokers() {
			counts = append(counts, scrape(f.t, b).sum("kaasd_cluster_peer_requests_total", "method", "tenant/report"))
		}
		return counts
	}
	before := calls()
	eventually(f.t, "the brokers have exchanged reports", func() bool {
		for i, n := range calls() {
			if n <= before[i]+float64(2*(len(before)-1)) {
				return false
			}
		}
		return true
	})
}

func TestTenantAtItsStorageLimitRecovers(t *testing.T) {
	t.Parallel()
	f := startTwoTenants(t, 1, poolWith("max_storage: 500kB"))
	p := f.dial(alice)
	expectEqual(t, "creation", p.tryCreate("table", 1, "cleanup.policy=compact").ErrorCode, kafka.NoError)
	id := p.newProducer()
	write := func(sequence int32, key string, value []byte) kafka.Code {
		b := record.NewBuilder(record.None).Producer(id, 0, sequence).Add(time.Now().UnixMilli(), []byte(key), value).Batch()
		result, _ := p.produce("table", b)
		return result.ErrorCode
	}
	large := make([]byte, 480_000)
	expectEqual(t, "first value", write(0, "a", large), kafka.NoError)
	expectEqual(t, "retry of the stored batch", write(0, "a", large), kafka.NoError)
	expectEqual(t, "small value", write(1, "b", large[:5000]), kafka.PolicyViolation)
	expectEqual(t, "tombstone above 105%", write(1, strings.Repeat("k", 30_000), nil), kafka.PolicyViolation)
	expectEqual(t, "tombstone below 105%", write(1, strings.Repeat("k", 5000), nil), kafka.NoError)
	expectEqual(t, "tombstone", write(2, "a", nil), kafka.NoError)
	eventually(t, "compaction has freed storage", func() bool { return write(3, "b", large[:300_000]) == kafka.NoError })
}

func TestPartitionLimitIsExact(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, poolWith("topics: [a.*], max_partitions: 5"))
		last := dialAs(t, f.brokers()[brokers-1].SASL, alice.name, alice.password)
		expectEqual(t, "own topic", f.dial(alice).tryCreate("x", 2).ErrorCode, kafka.NoError)
		expectEqual(t, "topic created for the pool", f.dial(bob).tryCreate("a.y", 1).ErrorCode, kafka.NoError)
		two := []message.CreateTopicsTopic{{Name: "p", NumPartitions: 2, ReplicationFactor: -1}, {Name: "q", NumPartitions: 1, ReplicationFactor: -1}}
		got := call[message.CreateTopicsResponse](last, 7, &message.CreateTopicsRequest{Topics: two, TimeoutMs: 60_000}).Topics
		expectEqual(t, "two topics", fmt.Sprint(got[0].ErrorCode, got[1].ErrorCode), fmt.Sprint(kafka.NoError, kafka.PolicyViolation))

		f.restart()
		p := f.dial(alice)
		grow := &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "x", Count: 3}}}
		expectEqual(t, "more partitions", call[message.CreatePartitionsResponse](p, 3, grow).Results[0].ErrorCode, kafka.PolicyViolation)
		auto := &message.MetadataRequest{Topics: []message.MetadataRequestTopic{{Name: new("auto")}}, AllowAutoTopicCreation: true}
		expectEqual(t, "auto-creation", call[message.MetadataResponse](p, 12, auto).Topics[0].ErrorCode, kafka.UnknownTopicOrPartition)
		expectEqual(t, "partitions", f.metric("usage", alicesPool, tenant.Partitions), 5)
		f.expectBobUnharmed()
		f.expectMetricsName(alicesPool, tenant.Partitions)
	})
}

func TestTakingAllPartitionsHarmsNoOtherTenant(t *testing.T) {
	t.Parallel()
	f := startTwoTenants(t, 1, "")
	p := f.dial(alice)
	expectEqual(t, "all partitions", p.tryCreate("all", 99_999).ErrorCode, kafka.PolicyViolation)
	expectEqual(t, "the fair part", p.tryCreate("most", 89_999).ErrorCode, kafka.NoError)
	expectEqual(t, "one more", p.tryCreate("more", 1).ErrorCode, kafka.PolicyViolation)
	f.expectBobUnharmed()
	f.expectMetricsName(aliceAlone, tenant.Partitions)
}

func TestMutationQuotaBoundsOneRequest(t *testing.T) {
	t.Parallel()
	f := startTwoTenants(t, 1, "quotas: [{user: alice, mutation: 5}]", func(c *broker.Config) { c.Quota.Model = "kafka" })
	expectEqual(t, "with a quota", f.dial(alice).tryCreate("a", 10_001).ErrorCode, kafka.PolicyViolation)
	expectEqual(t, "without a quota", f.dial(bob).tryCreate("b", 10_001).ErrorCode, kafka.NoError)
}
