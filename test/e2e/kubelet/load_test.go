//go:build e2e && linux

package kubelet

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/test/harness"
)

const partitions = 6

// load is an idempotent producer and a consumer in a group. Each record's value is its position in
// its partition, so a lost, repeated or moved record has a value that differs from its offset.
// Apart from that choice of partitions, the clients have their defaults.
type load struct {
	s       *site
	t       *testing.T // of the whole test, because the clients outlast its steps
	java    *javaProducer
	options []kgo.Opt
	stop    func() // ends the clients once the consumer has committed every record

	mu              sync.Mutex
	acked, consumed [partitions]int64
	longestWait     time.Duration // for an acknowledgement, since the last awaitProgress
}

func (s *site) startLoad() *load {
	field := func(key string) string {
		return s.Run(`kubectl -n kafka get secret shop -o json | jq -r '.data["` + key + `"]' | base64 -d`)
	}
	s.Await(asShop("topic create orders --if-not-exists --partitions " + strconv.Itoa(partitions)))
	l := &load{s: s, t: s.t, java: s.startJavaProducer(), options: []kgo.Opt{
		kgo.SeedBrokers(field("bootstrap.servers")),
		kgo.SASL(scram.Auth{User: "shop", Pass: field("password")}.AsSha512Mechanism()),
	}}
	producer := l.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	consumer := l.client(kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"))
	producing, stopProducing := context.WithCancel(s.t.Context())
	consuming, stopConsuming := context.WithCancel(s.t.Context())
	var producers, consumers sync.WaitGroup
	for partition := range int32(partitions) {
		producers.Go(func() { l.produce(producing, producer, partition) })
	}
	consumers.Go(func() {
		for consuming.Err() == nil {
			consumer.PollFetches(consuming).EachRecord(l.consume)
		}
	})
	s.t.Cleanup(func() {
		producer.Close()
		producers.Wait()
		consumers.Wait()
	})
	l.stop = func() {
		l.java.stop()
		stopProducing()
		producers.Wait()
		l.awaitConsumed(l.acked)
		stopConsuming()
		consumers.Wait()
		harness.Eventually(s.t, func() error { return consumer.CommitUncommittedOffsets(s.t.Context()) })
		consumer.Close()
		s.t.Logf("acknowledged and consumed: %v", l.acked)
	}
	l.awaitProgress("the start")
	return l
}

func (l *load) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(slices.Concat(l.options, options)...)
	harness.Must(l.s.t, err)
	l.t.Cleanup(client.Close)
	return client
}

func (l *load) produce(ctx context.Context, producer *kgo.Client, partition int32) {
	for position := int64(0); ctx.Err() == nil; position++ {
		record := &kgo.Record{Topic: "orders", Partition: partition, Value: strconv.AppendInt(nil, position, 10)}
		start := time.Now()
		if err := producer.ProduceSync(l.t.Context(), record).FirstErr(); err != nil {
			l.t.Errorf("partition %d, record %d: %v", partition, position, err)
			return
		}
		l.mu.Lock()
		l.acked[partition]++
		l.longestWait = max(l.longestWait, time.Since(start))
		l.mu.Unlock()
		time.Sleep(200 * time.Millisecond)
	}
}

// consume allows repeats, because a group that rebalances goes back to its committed offsets.
func (l *load) consume(record *kgo.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.check(record, l.consumed[record.Partition])
	l.consumed[record.Partition] = max(l.consumed[record.Partition], record.Offset+1)
}

func (l *load) check(record *kgo.Record, next int64) {
	if record.Offset > next || string(record.Value) != strconv.FormatInt(record.Offset, 10) {
		l.t.Errorf("partition %d: got record %s at offset %d, want no gap after %d", record.Partition, record.Value, record.Offset, next-1)
	}
}

// awaitProgress waits until each partition has delivered ten more records. It returns the longest wait
// for an acknowledgement since the previous call.
func (l *load) awaitProgress(after string) time.Duration {
	l.s.t.Helper()
	java := l.java.awaitProgress()
	l.mu.Lock()
	want := l.acked
	l.mu.Unlock()
	for partition := range want {
		want[partition] += 10
	}
	l.awaitConsumed(want)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.s.t.Logf("records flow after %s; the slowest acknowledgement took %v for franz-go and %v for Java",
		after, l.longestWait.Round(time.Millisecond), java)
	longest := max(l.longestWait, java)
	l.longestWait = 0
	return longest
}

func (l *load) awaitConsumed(want [partitions]int64) {
	l.s.t.Helper()
	harness.Eventually(l.s.t, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for partition := range want {
			if l.consumed[partition] < want[partition] {
				return fmt.Errorf("consumed %v of %v acknowledged records, want %v", l.consumed, l.acked, want)
			}
		}
		return nil
	})
}

// expectStored reads all records and the group's offsets with a new outside client, and writes to another topic.
func (l *load) expectStored(after string) {
	t := l.s.t
	t.Helper()
	l.s.Await("echo record | " + asShop("topic produce probe") + " || { " + asShop("topic create probe") + "; false; }")
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	reader := l.client(append(l.s.outside.options(), kgo.ConsumeTopics("orders"))...)
	defer reader.Close()
	var read [partitions]int64
	for read != l.acked && ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			l.check(record, read[record.Partition])
			read[record.Partition]++
		})
	}
	if read != l.acked {
		t.Fatalf("after %s: got %v records, want %v", after, read, l.acked)
	}
	ends, err := kadm.NewClient(reader).ListEndOffsets(ctx, javaTopic)
	harness.Must(t, err)
	for partition, want := range l.java.acked {
		if got, _ := ends.Lookup(javaTopic, int32(partition)); got.Offset != want {
			t.Errorf("after %s: partition %d of the Java producer ends at %d, want %d", after, partition, got.Offset, want)
		}
	}
	offsets, err := kadm.NewClient(reader).FetchOffsets(ctx, "billing")
	harness.Must(t, err)
	for partition, want := range l.acked {
		if got, _ := offsets.Lookup("orders", int32(partition)); got.At != want {
			t.Errorf("after %s: partition %d: got the committed offset %d, want %d", after, partition, got.At, want)
		}
	}
	t.Logf("all records and offsets are there after %s", after)
}
