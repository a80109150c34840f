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

const eventPartitions = 2

// load writes until the broker is killed, and notes what was acknowledged. A producer writes to
// "events", and the group "follower" commits its offsets. Another producer writes the same
// value to "left" and "right" in each transaction.
type load struct {
	batches, transactions atomic.Int64
	stop                  func()

	// Valid after stop.
	events    [eventPartitions]map[int64]string // by offset
	offsets   [eventPartitions]int64            // of the group
	committed []string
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
	ctx, cancel := context.WithCancel(t.Context())
	plain := newClient(t, address)
	transactional := newClient(t, address, kgo.TransactionalID("load"))
	var wg sync.WaitGroup
	wg.Go(func() { l.writeEvents(ctx, plain, round) })
	wg.Go(func() { l.writeTransactions(ctx, transactional, round) })
	l.stop = func() {
		cancel()
		plain.Close()
		transactional.Close()
		wg.Wait()
	}
	t.Cleanup(l.stop)
	return l
}

func (l *load) writeEvents(ctx context.Context, client *kgo.Client, round int) {
	for partition := range l.events {
		l.events[partition] = map[int64]string{}
	}
	for n := 0; ctxtime.Sleep(ctx, time.Millisecond); n++ {
		partition := int32(n % eventPartitions)
		value := fmt.Sprintf("%d-%d %s", round, n, strings.Repeat("x", 10_000))
		r, err := client.ProduceSync(ctx, &kgo.Record{Topic: "events", Partition: partition, Value: []byte(value)}).First()
		if err != nil {
			return
		}
		l.events[partition][r.Offset] = value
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
