//go:build e2e && linux

package powercut

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/ctxtime"
	"kaasd/test/harness"
)

// The partitions of "events".
const (
	followedPartitions = 2 // the first ones, with acks=all
	acksOnePartition   = 2
	acksZeroPartition  = 3 // only a consumer's reads promise anything here
	eventPartitions    = 4
)

// load writes until the broker is killed, and notes what was acknowledged or read. Producers write to
// "events", a consumer reads it, and the group "follower" commits offsets. Another producer writes the
// same value to "left" and "right" in each transaction.
type load struct {
	batches, transactions atomic.Int64
	reads                 [eventPartitions]atomic.Int64
	stop                  func()

	// Valid after stop.
	acked, read [eventPartitions]map[int64]string // by offset
	offsets     [followedPartitions]int64         // of the group
	committed   []string
}

// hasBegun reports whether every client has had a success.
func (l *load) hasBegun() bool {
	for partition := range l.reads {
		if l.reads[partition].Load() == 0 {
			return false
		}
	}
	return l.transactions.Load() > 0
}

func newClient(t *testing.T, address string, options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.MetadataMinAge(50*time.Millisecond))
	client, err := kgo.NewClient(options...)
	harness.Must(t, err)
	t.Cleanup(client.Close)
	return client
}

func startLoad(t *testing.T, address string, round int) *load {
	l := &load{}
	for partition := range eventPartitions {
		l.acked[partition] = map[int64]string{}
		l.read[partition] = map[int64]string{}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var clients []*kgo.Client
	var wg sync.WaitGroup
	run := func(work func(*kgo.Client), options ...kgo.Opt) {
		client := newClient(t, address, options...)
		clients = append(clients, client)
		wg.Go(func() { work(client) })
	}
	run(func(c *kgo.Client) { l.writeEvents(ctx, c, round) })
	run(func(c *kgo.Client) { l.writeTransactions(ctx, c, round) }, kgo.TransactionalID("load"))
	run(func(c *kgo.Client) { l.writePartition(ctx, c, round, acksOnePartition) }, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	run(func(c *kgo.Client) { l.writePartition(ctx, c, round, acksZeroPartition) }, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
	run(func(c *kgo.Client) { l.readEvents(ctx, c) }, kgo.ConsumeTopics("events"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	l.stop = func() {
		cancel()
		for _, client := range clients {
			client.Close()
		}
		wg.Wait()
	}
	t.Cleanup(l.stop)
	return l
}

// eventValue is mostly small enough for the write-ahead log, and now and then needs the log's own sync.
func eventValue(round, n int) string {
	size := 10_000
	if n%31 == 30 {
		size = 100_000
	}
	return fmt.Sprintf("%d-%d %s", round, n, strings.Repeat("x", size))
}

func (l *load) writePartition(ctx context.Context, client *kgo.Client, round int, partition int32) {
	for n := 0; ctxtime.Sleep(ctx, 5*time.Millisecond); n++ {
		value := eventValue(round, n)
		r, err := client.ProduceSync(ctx, &kgo.Record{Topic: "events", Partition: partition, Value: []byte(value)}).First()
		if err != nil {
			return
		}
		if partition != acksZeroPartition {
			l.acked[partition][r.Offset] = value
		}
	}
}

func (l *load) readEvents(ctx context.Context, client *kgo.Client) {
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			l.read[r.Partition][r.Offset] = string(r.Value)
			l.reads[r.Partition].Add(1)
		})
	}
}

func (l *load) writeEvents(ctx context.Context, client *kgo.Client, round int) {
	for n := 0; ctxtime.Sleep(ctx, time.Millisecond); n++ {
		partition := int32(n % followedPartitions)
		value := eventValue(round, n)
		r, err := client.ProduceSync(ctx, &kgo.Record{Topic: "events", Partition: partition, Value: []byte(value)}).First()
		if err != nil {
			return
		}
		l.acked[partition][r.Offset] = value
		if err := commitAfter(ctx, client, "follower", r); err != nil {
			return
		}
		l.offsets[partition] = r.Offset + 1
		l.batches.Add(1)
	}
}

func commitAfter(ctx context.Context, client *kgo.Client, group string, r *kgo.Record) error {
	offsets := kadm.OffsetsList{{Topic: r.Topic, Partition: r.Partition, At: r.Offset + 1, LeaderEpoch: -1}}
	return kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets.Offsets())
}

func (l *load) writeTransactions(ctx context.Context, client *kgo.Client, round int) {
	for n := 0; ctx.Err() == nil; n++ {
		value := fmt.Sprintf("%d-%d", round, n)
		if _, err := beginTransaction(ctx, client, value, "left", "right"); err != nil {
			return
		}
		if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
			return
		}
		l.committed = append(l.committed, value)
		l.transactions.Add(1)
	}
}

// beginTransaction writes value to each topic in turn, and returns the last record.
func beginTransaction(ctx context.Context, client *kgo.Client, value string, topics ...string) (last *kgo.Record, err error) {
	if err := client.BeginTransaction(); err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if last, err = client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).First(); err != nil {
			return nil, err
		}
	}
	return last, nil
}
