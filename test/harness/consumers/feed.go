package consumers

import (
	"bytes"
	"context"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// Feed is an idempotent producer that sends records of 200 bytes to the partitions of a topic in turn.
type Feed struct {
	// Stop returns once all records are acknowledged. It may be called repeatedly.
	Stop func()

	mu     sync.Mutex
	sentAt map[Position]time.Time
}

// StartFeed sends a record at a random point of each period, until Stop or the end of the test.
func StartFeed(t testing.TB, servers []string, topic string, partitions int32, period time.Duration) *Feed {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond), kgo.DisableClientMetrics(),
		kgo.UnknownTopicRetries(-1))
	harness.Must(t, err)
	f := &Feed{sentAt: map[Position]time.Time{}}
	send := func(partition int32) {
		sent := time.Now()
		r := &kgo.Record{Topic: topic, Partition: partition, Value: bytes.Repeat([]byte("v"), 200)}
		client.Produce(context.Background(), r, func(r *kgo.Record, err error) {
			if err != nil {
				t.Errorf("produce to %s-%d: %v", topic, partition, err)
				return
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			f.sentAt[Position{partition, r.Offset}] = sent
		})
	}
	ctx, cancel := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		for n, next := int32(0), time.Now(); ctx.Err() == nil; n++ {
			time.Sleep(time.Until(next.Add(rand.N(period))))
			next = next.Add(period)
			send(n % partitions)
		}
	})
	f.Stop = sync.OnceFunc(func() {
		cancel()
		sending.Wait()
		flushing, cancel := context.WithTimeout(context.Background(), harness.Timeout)
		defer cancel()
		_ = client.Flush(flushing) // Close fails the records that are left
		client.Close()
	})
	t.Cleanup(f.Stop)
	return f
}

// SentBetween returns when the acknowledged records of a period were sent.
func (f *Feed) SentBetween(from, to time.Time) map[Position]time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	sentAt := maps.Clone(f.sentAt)
	maps.DeleteFunc(sentAt, func(_ Position, at time.Time) bool { return at.Before(from) || at.After(to) })
	return sentAt
}
