//go:build e2e

package bench

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

const shareMembers = 4 // and as many partitions

// BenchmarkShareConsumption reports how fast the members of a share group receive and
// accept a backlog of 100-byte records, and the broker's CPU time for that. The clients
// use the Java defaults: batches of 16 KiB, and fetches of 500 records that wait 500 ms.
// Four franz-go members read a million records from four partitions.
// With -short, it only checks that the benchmark works.
//
// Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, in three rounds:
// 764,000 records/s at 0.56 microseconds of broker CPU each. Kafka 4.4.0 delivers 178,000 at 8.9.
func BenchmarkShareConsumption(b *testing.B) {
	records, warmups := 1_000_000, 5
	if testing.Short() {
		records, warmups = 50_000, 1
	}
	kaasd, kafka := harness.RunBroker(b), harness.RunKafka(b, harness.ServerJVM)
	ours, theirs := newShareRun(b, kaasd.Process, kaasd.Address, records), newShareRun(b, kafka.Process, kafka.Address, records)
	for range warmups {
		ours.round()
		theirs.round()
	}
	compare(b, "records/s", ours.round, theirs.round)
	b.ReportMetric(median(ours.cpu[warmups:]), "kaasd-cpu-ns/record")
	b.ReportMetric(median(theirs.cpu[warmups:]), "kafka-cpu-ns/record")
}

// shareRun is a share group whose members stay connected between rounds.
type shareRun struct {
	b        *testing.B
	broker   *harness.Process
	producer *kgo.Client
	members  []*kgo.Client
	records  int
	rejects  bool      // one record in a hundred
	cpu      []float64 // ns per record in each round
}

func newShareRun(b *testing.B, broker *harness.Process, address string, records int) *shareRun {
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.MetadataMinAge(100*time.Millisecond))...)
		check(b, err)
		b.Cleanup(client.Close)
		return client
	}
	r := &shareRun{b: b, broker: broker, records: records, producer: connect(kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(16<<10), kgo.ProducerBatchCompression(kgo.NoCompression()))}
	_, err := kadm.NewClient(r.producer).CreateTopic(b.Context(), shareMembers, 1, nil, "jobs")
	check(b, err)
	harness.SetGroupConfigs(b, r.producer, "workers", "share.auto.offset.reset=earliest")
	for range shareMembers {
		r.members = append(r.members, connect(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(500), kgo.FetchMaxWait(500*time.Millisecond)))
	}
	check(b, broker.WaitUntil(r.settled))
	return r
}

// settled reports whether every member has one partition.
func (r *shareRun) settled() bool {
	req := kmsg.ShareGroupDescribeRequest{GroupIDs: []string{"workers"}}
	resp, err := req.RequestWith(r.b.Context(), r.producer)
	if err != nil || len(resp.Groups) == 0 {
		return false
	}
	for _, m := range resp.Groups[0].Members {
		if topics := m.Assignment.TopicPartitions; len(topics) != 1 || len(topics[0].Partitions) != 1 {
			return false
		}
	}
	return len(resp.Groups[0].Members) == shareMembers
}

// round produces a backlog, consumes it and returns the records consumed per second.
func (r *shareRun) round() float64 {
	b, value, produced := r.b, make([]byte, 100), kgo.AbortingFirstErrPromise(r.producer)
	for i := range r.records {
		r.producer.Produce(b.Context(), &kgo.Record{Topic: "jobs", Partition: int32(i % shareMembers), Value: value}, produced.Promise())
	}
	check(b, produced.Err())
	before, err := r.broker.Usage()
	check(b, err)
	start := time.Now()
	r.consume()
	elapsed := time.Since(start)
	after, err := r.broker.Usage()
	check(b, err)
	for _, m := range r.members {
		m.MarkAcks(kgo.AckAccept)
		check(b, m.FlushAcks(b.Context()))
	}
	r.cpu = append(r.cpu, float64(after.CPU-before.CPU)/float64(r.records))
	return float64(r.records) / elapsed.Seconds()
}

// consume polls until the backlog is received. Each poll accepts the previous one.
func (r *shareRun) consume() {
	ctx, done := context.WithTimeout(r.b.Context(), harness.Timeout)
	defer done()
	var received atomic.Int64
	var wg sync.WaitGroup
	for _, m := range r.members {
		wg.Go(func() {
			for ctx.Err() == nil {
				fetches := m.PollFetches(ctx)
				if r.rejects {
					fetches.EachRecord(rejectOneInAHundred)
				}
				if received.Add(int64(fetches.NumRecords())) >= int64(r.records) {
					done()
				}
			}
		})
	}
	wg.Wait()
	if got := received.Load(); got != int64(r.records) {
		r.b.Fatalf("received %d records, want %d", got, r.records)
	}
}
