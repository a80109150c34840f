package integration

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/released"
	"kaasd/test/soak"

	"github.com/twmb/franz-go/pkg/kgo"
)

// runKillable runs this test binary as a broker process.
func runKillable(t *testing.T, quotaModel, flush string) *harness.Broker {
	t.Helper()
	self := newProgram(t, released.Current)
	b := harness.NewBroker(self.binary, t.TempDir(), "--log-flush", flush,
		"--num-partitions", strconv.Itoa(killPartitions), "--quota-model", quotaModel)
	b.Launcher = append([]string{"env"}, self.env...)
	b.Run(t)
	return b
}

// ackTracker records what one producer sent and which records were acknowledged.
type ackTracker struct {
	sent  atomic.Uint64
	mu    sync.Mutex
	acked []uint64
}

func (l *ackTracker) ack(n uint64) {
	l.mu.Lock()
	l.acked = append(l.acked, n)
	l.mu.Unlock()
}

const killTopic, killPartitions = "killed", 4

// killCount returns how many times a test kills the broker in one flush mode.
func killCount() int {
	if soak.Long {
		return 100
	}
	return repetitions(2, 20)
}

func TestKill(t *testing.T) {
	soak.RacedInSoak(t)
	for _, flush := range []string{"os", "interval", "always"} {
		t.Run(flush, func(t *testing.T) { killUnderLoad(t, runKillable(t, "user", flush), killCount()) })
	}
}

func killUnderLoad(t *testing.T, k *harness.Broker, kills int) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	trackers := make([]*ackTracker, killPartitions)
	stop := make(chan struct{})
	var producers sync.WaitGroup
	defer producers.Wait() // the producers use t, so wait even after a failure
	defer cancel()
	for p := range trackers {
		trackers[p] = &ackTracker{}
		producers.Go(func() { produceUntil(ctx, t, k.Address, int32(p), trackers[p], stop) })
	}
	for range kills {
		waitForAcks(ctx, t, trackers)
		<-time.After(time.Duration(rand.IntN(200)) * time.Millisecond)
		k.KillAndRestart(t)
	}
	waitForAcks(ctx, t, trackers)
	close(stop)
	producers.Wait()

	total := 0
	for p, l := range trackers {
		checkAcknowledged(t, p, l, consumeAll(ctx, t, k.Address, int32(p), l.acked[len(l.acked)-1]))
		total += len(l.acked)
	}
	t.Logf("%d kills, %d acknowledged records, none lost, duplicated or reordered", kills, total)
}

// produceUntil sends numbered records with an idempotent producer until stop is closed,
// then flushes.
func produceUntil(ctx context.Context, t *testing.T, address string, partition int32, l *ackTracker, stop <-chan struct{}) {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.AllowAutoTopicCreation(),
		kgo.RecordRetries(1<<30), kgo.UnknownTopicRetries(-1), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(50*time.Millisecond), kgo.MaxBufferedRecords(500), kgo.RetryTimeout(4*time.Minute), kgo.ConnIdleTimeout(time.Minute),
		kgo.AlwaysRetryEOF()) // otherwise franz-go treats an early EOF as missing SASL
	if err != nil {
		t.Errorf("producer: %v", err)
		return
	}
	defer client.Close()
	for {
		select {
		case <-stop:
			if err := client.Flush(ctx); err != nil {
				t.Errorf("flush: %v", err)
			}
			return
		case <-ctx.Done():
			return
		default:
		}
		n := l.sent.Add(1)
		client.Produce(ctx, numbered(partition, n), func(_ *kgo.Record, err error) {
			switch {
			case err == nil:
				l.ack(n)
			case ctx.Err() == nil:
				t.Errorf("partition %d: record %d: %v", partition, n, err)
			}
		})
	}
}

func numbered(partition int32, n uint64) *kgo.Record {
	value := binary.BigEndian.AppendUint64(nil, n)
	return &kgo.Record{Topic: killTopic, Partition: partition, Value: append(value, make([]byte, 200)...)}
}

// waitForAcks waits for 50 more acknowledgements per producer.
func waitForAcks(ctx context.Context, t *testing.T, trackers []*ackTracker) {
	t.Helper()
	for _, l := range trackers {
		had := l.count()
		for tick := time.NewTicker(5 * time.Millisecond); l.count() < had+50; {
			select {
			case <-tick.C:
			case <-ctx.Done():
				t.Fatal("timed out waiting for acknowledgements")
			}
		}
	}
}

func (l *ackTracker) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

// consumeAll reads a partition from its start until record last is seen.
func consumeAll(ctx context.Context, t *testing.T, address string, partition int32, last uint64) []uint64 {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
		killTopic: {partition: kgo.NewOffset().AtStart()}}))
	if err != nil {
		t.Fatalf("consumer: %v", err)
	}
	defer client.Close()
	var got []uint64
	for len(got) == 0 || got[len(got)-1] < last {
		fetches := client.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("partition %d: read %d records, not up to %d: %v", partition, len(got), last, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, binary.BigEndian.Uint64(r.Value)) })
	}
	return got
}

func checkAcknowledged(t *testing.T, partition int, l *ackTracker, got []uint64) {
	t.Helper()
	seen := make(map[uint64]bool, len(got))
	for i, n := range got {
		if seen[n] {
			t.Fatalf("partition %d: record %d is duplicated", partition, n)
		}
		if i > 0 && n < got[i-1] {
			t.Fatalf("partition %d: record %d follows record %d", partition, n, got[i-1])
		}
		seen[n] = true
	}
	for _, n := range l.acked {
		if !seen[n] {
			t.Fatalf("partition %d: record %d was acknowledged and is lost", partition, n)
		}
	}
}
