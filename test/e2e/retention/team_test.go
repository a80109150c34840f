//go:build e2e

package retention

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

const (
	total       = 64 << 20
	recordBytes = 32 << 10
	records     = 6 * total / recordBytes
	recordPause = 5 * time.Millisecond // 6.5 MB/s

	smallTopic = "shop.orders"
	smallEvery = 128 // records
	maxUnread  = 128 // records; the producer waits for the consumer, which thus keeps up
)

var partitions = map[string]int32{smallTopic: 3, "shop.clicks": 6, "shop.debug": 3}

// team writes six times its total to default topics, and reads each record.
type team struct {
	t         *testing.T
	addresses []string
	unread    chan struct{}

	mu    sync.Mutex
	read  map[string]bool  // by key
	sizes map[string]int64 // by partition; the last known one while it has no leader
	peak  int64
}

func newTeam(t *testing.T, addresses ...string) *team {
	for topic, count := range partitions {
		harness.CreateTopic(t, addresses, topic, count, nil)
	}
	return &team{t: t, addresses: addresses, unread: make(chan struct{}, maxUnread), read: map[string]bool{}, sizes: map[string]int64{}}
}

func (tm *team) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(tm.addresses...), kgo.DisableClientMetrics())...)
	harness.Must(tm.t, err)
	tm.t.Cleanup(client.Close)
	return client
}

// run calls disturb during the load, and checks the outcome.
func (tm *team) run(disturb func()) {
	ctx, stop := context.WithCancel(tm.t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	producer, admin := tm.connect(), kadm.NewClient(tm.connect())
	consumer := tm.connect(kgo.ConsumeRegex(), kgo.ConsumeTopics(`shop\..*`))
	clients.Go(func() { tm.produce(ctx, producer) })
	clients.Go(func() { tm.consume(ctx, consumer) })
	clients.Go(func() { tm.measure(ctx, admin) })
	disturb()
	tm.awaitTotals(6)
	harness.Must(tm.t, producer.Flush(ctx))

	tm.mu.Lock()
	peak := float64(tm.peak) / total
	tm.mu.Unlock()
	tm.t.Logf("peak size: %.2f times the total", peak)
	if peak >= 1.5 {
		tm.t.Errorf("the topics held %.2f times the total, want less than 1.5", peak)
	}
	tm.checkKept(total)
}

func (tm *team) produce(ctx context.Context, client *kgo.Client) {
	tick := time.Tick(recordPause)
	for i := range records {
		<-tick
		select {
		case tm.unread <- struct{}{}:
		case <-ctx.Done():
			return
		}
		r := &kgo.Record{Topic: "shop.clicks", Key: []byte(strconv.Itoa(i)), Value: make([]byte, recordBytes)}
		_, _ = rand.Read(r.Value) // never fails, and defeats compression
		if i%smallEvery == 0 {
			r.Topic = smallTopic
		} else if i%3 == 0 {
			r.Topic = "shop.debug"
		}
		client.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil && ctx.Err() == nil {
				tm.t.Errorf("record %d was rejected: %v", i, err)
			}
		})
	}
}

func (tm *team) consume(ctx context.Context, client *kgo.Client) {
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			tm.mu.Lock()
			defer tm.mu.Unlock()
			if !tm.read[string(r.Key)] {
				tm.read[string(r.Key)] = true
				<-tm.unread
			}
		})
	}
}

func (tm *team) measure(ctx context.Context, admin *kadm.Client) {
	for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		attempt, cancel := context.WithTimeout(ctx, time.Second)
		brokers, _ := admin.DescribeAllLogDirs(attempt, nil) // one may be down
		cancel()
		tm.mu.Lock()
		for _, dirs := range brokers {
			dirs.EachPartition(func(p kadm.DescribedLogDirPartition) { tm.sizes[fmt.Sprint(p.Topic, "-", p.Partition)] = p.Size })
		}
		var size int64
		for _, bytes := range tm.sizes {
			size += bytes
		}
		tm.peak = max(tm.peak, size)
		tm.mu.Unlock()
	}
}

// awaitTotals waits until the distinct records that the consumer has read are n times the total.
func (tm *team) awaitTotals(n int) {
	for step := 1; step <= n; step++ { // each has its own timeout
		harness.Eventually(tm.t, func() error {
			tm.mu.Lock()
			defer tm.mu.Unlock()
			if want := step * total / recordBytes; len(tm.read) < want {
				return fmt.Errorf("the consumer has read %d records, want %d", len(tm.read), want)
			}
			return nil
		})
	}
}

// checkKept waits until the small topic is whole, and each other partition has about its share of a total.
func (tm *team) checkKept(limit int64) {
	const smallRecords = records / smallEvery
	ofTopic := (limit/recordBytes - smallRecords) / 2
	admin := kadm.NewClient(tm.connect())
	harness.Eventually(tm.t, func() error {
		starts, startsErr := admin.ListStartOffsets(tm.t.Context())
		ends, endsErr := admin.ListEndOffsets(tm.t.Context())
		err := errors.Join(startsErr, endsErr, starts.Error(), ends.Error())
		var small, all int64
		for topic, count := range partitions {
			for index := range count {
				kept := ends[topic][index].Offset - starts[topic][index].Offset
				share := ofTopic * 99 / 100 / int64(count) // batches have headers too
				all += kept
				if topic == smallTopic {
					small += kept
				} else if kept < share {
					err = errors.Join(err, fmt.Errorf("%s-%d has %d records, want at least %d", topic, index, kept, share))
				}
			}
		}
		if most := limit * 3 / 2 / recordBytes; small != smallRecords || all > most {
			return fmt.Errorf("got %d records in the small topic and %d in all, want %d and at most %d", small, all, smallRecords, most)
		}
		return err
	})
}
