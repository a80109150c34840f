//go:build e2e

package model

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/remote/wal"
)

var (
	seed     = flag.Uint64("seed", 1, "seed of the delays and of the clients' schedules")
	settings = flag.String("settings", "", "broker settings for all workloads, as KEY=VALUE,KEY=VALUE")
	linger   = flag.Duration("linger", 5*time.Millisecond, "linger of the producers that do not wait for each record")
)

const (
	smallRecord       = 200
	bulkRecord        = 1000
	bulkPartitions    = 25
	tricklePartitions = 1000
)

var auto = []string{"cluster.wal.interval=auto"}

var workloads = []struct {
	name     string
	run      func(*cluster) result
	settings []string
	targets  figures
}{
	{"send", synchronousSend, nil, figures{p50: 55, p99: 200}},
	{"send-auto", synchronousSend, auto, nil},
	{"transaction", transaction, nil, figures{p50: 280, p99: 600}},
	{"transaction-auto", transaction, auto, nil},
	{"bulk", bulk, nil, figures{p50: 85, p99: 220}},
	{"bulk-auto", bulk, auto, figures{p50: 160, p99: 350, dollars: 480}},
	{"trickle", trickle, nil, nil},
	{"trickle-auto", trickle, auto, figures{dollars: 800}},
	{"kill", kill, nil, figures{seconds: 1.5}},
	{"kill-auto", kill, auto, figures{seconds: 1.5}},
	{"idle-groups", idleGroups, nil, figures{dollars: 25}},
	{"batches-1", smallBatches(1), nil, figures{rate: 1.7}},
	{"batches-1-auto", smallBatches(1), auto, nil},
	{"batches-12", smallBatches(12), nil, figures{rate: 13}},
	{"batches-12-auto", smallBatches(12), auto, nil},
	{"cold-read", coldRead, nil, figures{rate: 220}},
	{"neighbor", neighbor(0, 20*time.Second), nil, nil},
	{"neighbor-link", neighbor(40e6, time.Minute), nil, nil},
}

// TestWorkloads is a test because a benchmark cannot run in virtual time. It prints the
// results, and fails on an error but not on a missed target.
func TestWorkloads(t *testing.T) {
	for _, w := range workloads {
		t.Run(w.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				extra := strings.FieldsFunc(*settings, func(r rune) bool { return r == ',' })
				r := w.run(startCluster(t, slices.Concat(w.settings, extra)))
				fmt.Print(r.format(w.name, w.targets))
			})
		})
	}
}

// startBulk starts two producers, which together write bytesPerSecond to all partitions.
func (c *cluster) startBulk(bytesPerSecond int) *load {
	const producers = 2
	c.createTopic("bulk", bulkPartitions)
	l := c.newLoad()
	for range producers {
		l.produce("bulk", bulkPartitions, bulkRecord, producers*bulkRecord*time.Second/time.Duration(bytesPerSecond))
	}
	return l
}

// bulk writes 10 MB/s for three checkpoint periods.
func bulk(c *cluster) result {
	return c.startBulk(10e6).measureCheckpoints(bulkPartitions, 3)
}

// synchronousSend has 30 producers that each wait for one small record every 3 s, beside
// 1 MB/s of bulk. A single producer would mostly measure the queue behind a stall.
func synchronousSend(c *cluster) result {
	c.startBulk(1e6)
	c.createTopic("small", brokerCount)
	l := c.newLoad()
	for i := range 30 {
		client := c.client(kgo.ProducerLinger(0))
		l.every(3*time.Second, func(_ int, due time.Time) {
			l.done(due, client.ProduceSync(context.Background(), newRecord("small", i%brokerCount, smallRecord)).FirstErr())
		})
	}
	return l.measureFor(10*time.Second, 5*time.Minute).latencyOnly()
}

// transaction has 30 processors that each commit a transaction every 5 s, beside 1 MB/s of
// bulk. It takes one record of input and writes one to a partition on each broker.
func transaction(c *cluster) result {
	c.startBulk(1e6)
	c.createTopic("input", 1)
	c.createTopic("output", brokerCount)
	c.fill("input", 1000)
	l := c.newLoad()
	for i := range 30 {
		name := fmt.Sprint("processor-", i)
		session, err := kgo.NewGroupTransactSession(c.clientOptions(
			kgo.TransactionalID(name), kgo.ConsumerGroup(name), kgo.ConsumeTopics("input"), kgo.ProducerLinger(0),
		)...)
		c.must(err)
		c.Cleanup(session.Close)
		l.every(5*time.Second, func(_ int, due time.Time) { l.done(due, transact(session)) })
	}
	return l.measureFor(20*time.Second, 5*time.Minute).latencyOnly()
}

func transact(session *kgo.GroupTransactSession) error {
	ctx := context.Background()
	if err := errors.Join(session.PollRecords(ctx, 1).Err(), session.Begin()); err != nil {
		return err
	}
	var records []*kgo.Record
	for p := range brokerCount {
		records = append(records, newRecord("output", p, smallRecord))
	}
	if err := session.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	committed, err := session.End(ctx, kgo.TryCommit)
	if err == nil && !committed {
		return errors.New("the transaction was aborted")
	}
	return err
}

func (r result) latencyOnly() result {
	return result{figures: figures{p50: r.figures[p50], p99: r.figures[p99]}}
}

// fill writes bulk records to partition 0 as fast as it can.
func (c *cluster) fill(topic string, records int) {
	client := c.client()
	promise := kgo.AbortingFirstErrPromise(client)
	for range records {
		client.Produce(c.Context(), newRecord(topic, 0, bulkRecord), promise.Promise())
	}
	c.must(promise.Err())
}

// startTrickle writes a small record to each partition every 5 s, spread over that time.
func (c *cluster) startTrickle() *load {
	c.createTopic("trickle", tricklePartitions)
	l := c.newLoad()
	l.produce("trickle", tricklePartitions, smallRecord, 5*time.Second/tricklePartitions)
	return l
}

// trickle covers 16 checkpoints of each partition and the merge that follows them.
func trickle(c *cluster) result {
	return c.startTrickle().measureCheckpoints(tricklePartitions, 17)
}

// kill ends a broker during the trickle, while it uploads a segment and its WAL
// is at its longest. The result is the time until every partition has acknowledged a
// record that was sent after the kill.
func kill(c *cluster) result {
	c.startTrickle()
	probe := c.client()
	c.writeToAll(probe, "trickle", tricklePartitions)
	victim := c.nodes[*seed%brokerCount]
	incarnation := victim.Member().State().Broker(victim.Member().Self()).Incarnation
	for deadline := time.Now().Add(10 * time.Minute); c.walLength(incarnation) < 2400 && time.Now().Before(deadline); {
		time.Sleep(25 * time.Millisecond)
	}
	victim.doomed.Store(true)
	select {
	case <-victim.host.alive.Done():
	case <-time.After(time.Hour):
		c.Fatal("no checkpoint began")
	}
	c.Logf("the WAL has %d objects", c.walLength(incarnation))
	start := time.Now()
	c.writeToAll(probe, "trickle", tricklePartitions)
	outage := time.Since(start)
	_ = victim.TryStop() // it cannot reach the stores
	return result{figures: figures{seconds: outage.Seconds()}}
}

// walLength returns the number of objects that a successor would replay.
func (c *cluster) walLength(incarnation string) int64 {
	read := func(prefix string) int64 {
		entry, err := kv.Read(c.Context(), c.etcd, prefix+incarnation)
		c.must(err)
		number, err := wal.DecodeNumber(entry.Value)
		c.must(err)
		return number
	}
	return read(wal.HeadPrefix) - read(wal.FloorPrefix) + 1
}

// idleGroups has 50 groups of one member, which commits the same offset every 5 s.
func idleGroups(c *cluster) result {
	c.createTopic("idle", 1)
	l := c.newLoad()
	for i := range 50 {
		client := c.client(kgo.ConsumerGroup(fmt.Sprint("group-", i)), kgo.ConsumeTopics("idle"), kgo.DisableAutoCommit())
		first := sync.OnceValue(func() kgo.Fetches { return client.PollRecords(context.Background(), 1) })
		l.every(5*time.Second, func(_ int, due time.Time) {
			l.done(due, errors.Join(first().Err(), client.CommitRecords(context.Background(), first().Records()...)))
		})
	}
	r := l.measureFor(11*time.Minute, 30*time.Minute)
	return result{figures{dollars: r.figures[dollars]}, r.bill}
}

// smallBatches saturates a producer with batches of 16 KiB, as with Java's defaults. It has
// five requests in flight to each broker.
func smallBatches(partitions int) func(*cluster) result {
	return func(c *cluster) result {
		const length = time.Minute
		c.createTopic("batches", partitions)
		client := c.client(kgo.ProducerBatchMaxBytes(16 << 10))
		var acknowledged atomic.Int64
		start := time.Now().Add(10 * time.Second)
		count := func(r *kgo.Record, err error) {
			if err != nil {
				c.Error(err)
			}
			if since := time.Since(start); since >= 0 && since < length {
				acknowledged.Add(int64(len(r.Value)))
			}
		}
		for n := 0; time.Since(start) < length && !c.Failed(); n++ {
			client.Produce(c.Context(), newRecord("batches", n%partitions, bulkRecord), count)
		}
		c.must(client.Flush(c.Context()))
		return result{figures: figures{rate: float64(acknowledged.Load()) / 1e6 / length.Seconds()}}
	}
}

// coldRead consumes 1 GB from one partition, after all brokers have lost their disks.
func coldRead(c *cluster) result {
	const records = 1e9 / bulkRecord
	c.createTopic("cold", 1)
	c.fill("cold", records-1)
	time.Sleep(11 * time.Minute) // for the last checkpoint
	for _, n := range c.nodes {
		n.Stop()
	}
	c.startBrokers()
	client := c.client(kgo.ConsumeTopics("cold"))
	start := time.Now()
	for left := int(records); left > 0; {
		fetches := client.PollFetches(c.Context())
		c.must(fetches.Err())
		left -= fetches.NumRecords()
	}
	return result{figures: figures{rate: records * bulkRecord / 1e6 / time.Since(start).Seconds()}}
}

// neighbor measures the latency of a quiet producer, and the rate of eight others that keep 40 MB in
// flight to the same broker. link is that broker's bytes per second to the bucket, or 0 for no limit.
func neighbor(link float64, length time.Duration) func(*cluster) result {
	return func(c *cluster) result {
		for _, n := range c.nodes {
			n.link.SetSpeed(link)
		}
		c.createTopic("shared", 1)
		l := c.newLoad()
		l.produce("shared", 1, smallRecord, 20*time.Millisecond)
		var acknowledged atomic.Int64
		value := make([]byte, 990_000)
		for range 8 {
			client := c.client(kgo.ClientID("neighbor"))
			for range 5 {
				l.workers.Go(func() {
					for l.running.Err() == nil {
						c.must(client.ProduceSync(c.Context(), &kgo.Record{Topic: "shared", Value: value}).FirstErr())
						acknowledged.Add(int64(len(value)))
					}
				})
			}
		}
		time.Sleep(10 * time.Second)
		var bytes int64
		r := l.measure(func() {
			acknowledged.Store(0)
			time.Sleep(length)
			bytes = acknowledged.Load()
		})
		r.figures[rate] = float64(bytes) / 1e6 / length.Seconds()
		return r
	}
}
