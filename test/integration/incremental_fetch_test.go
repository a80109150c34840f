package integration

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
)

// fetchSizes is a franz-go hook that records the sizes of Fetch responses.
type fetchSizes struct{ last, largest, count atomic.Int64 }

func (f *fetchSizes) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, err error) {
	if err != nil || kafka.APIKey(key) != kafka.KeyFetch {
		return
	}
	f.last.Store(int64(bytes))
	f.largest.Store(max(f.largest.Load(), int64(bytes)))
	f.count.Add(1)
}

// discardBuffered polls without blocking, so that the client sends its next fetch.
func discardBuffered(c *kgo.Client) {
	var noWait context.Context // a nil context makes PollFetches non-blocking
	c.PollFetches(noWait)
}

// The size of an incremental Fetch response does not depend on the number of partitions
// in the session (KIP-227).
func TestIncrementalFetchReturnsOnlyChanges(t *testing.T) {
	t.Parallel()
	const partitions = 200
	b := brokertest.Start(t)
	admin := kadm.NewClient(newClient(t, b.Plain))
	if _, err := admin.CreateTopic(t.Context(), partitions, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	producer := newClient(t, b.Plain, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce := func(partition int32) {
		r := &kgo.Record{Topic: "t", Partition: partition, Value: fmt.Append(nil, partition)}
		if err := producer.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	sizes := new(fetchSizes)
	consumer := newClient(t, b.Plain, kgo.ConsumeTopics("t"), kgo.FetchMaxWait(50*ms), kgo.WithHooks(sizes), kgo.MaxConcurrentFetches(1),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	seen := map[int32]int{}
	consume := func(n int) {
		for got := 0; got < n; {
			consumer.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { seen[r.Partition]++; got++ })
		}
	}
	for i := range int32(partitions) {
		produce(i)
	}
	consume(partitions)
	const small = 250
	eventually(t, "a Fetch response is empty", func() bool {
		discardBuffered(consumer)
		return sizes.last.Load() < small
	})
	for i := range int32(10) {
		sizes.largest.Store(0)
		produce(7 * i)
		consume(1)
		before := sizes.count.Load()
		eventually(t, "two more fetches complete", func() bool {
			discardBuffered(consumer)
			return sizes.count.Load() > before+1
		})
		if got := sizes.largest.Load(); got > 2*small {
			t.Errorf("the response for partition %d alone has %d bytes", 7*i, got)
		}
	}
	for partition, n := range seen {
		if want := 1 + map[bool]int{true: 1}[partition%7 == 0 && partition < 70]; n != want {
			t.Errorf("partition %d: %d records, want %d", partition, n, want)
		}
	}
}
