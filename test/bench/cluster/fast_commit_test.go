//go:build e2e

package cluster

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
)

const (
	fastCommits = "--cluster-fast-commit-rate=1MiB"

	quietPeriod = 20 * time.Millisecond
	warmUpTime  = time.Second
	measureTime = 8 * time.Second
)

// neighbor is the load of the busy tenant.
type neighbor struct {
	topics, batchBytes int
	byteRate           int // 0 sends as fast as inFlight allows
	inFlight           int
}

// fastCommitCase is what runs beside the quiet tenant's stream.
type fastCommitCase struct {
	name         string
	neighbor     neighbor
	coordinators bool // the quiet tenant also commits offsets and transactions
}

var fastCommitCases = []fastCommitCase{
	{name: "alone"},
	{name: "large", neighbor: neighbor{topics: 1, batchBytes: 256 * kib, byteRate: 8e6, inFlight: 64}},
	{name: "small", neighbor: neighbor{topics: 1, batchBytes: 8 * kib, byteRate: 1.6e6, inFlight: 256}},
	{name: "spread", neighbor: neighbor{topics: 100, batchBytes: 8 * kib, byteRate: 1.6e6, inFlight: 256}},
	{name: "unpaced", neighbor: neighbor{topics: 1, batchBytes: 256 * kib, inFlight: 5}},
	{name: "coordinators", coordinators: true},
}

// BenchmarkFastCommits runs one broker on the modeled store, without and then with
// cluster.fast.commit.rate. A quiet tenant produces and consumes 50 records of 200 bytes a second,
// with franz-go and no linger. A round measures 8 s of each case.
//
// docs/performance.md has the case "alone". Measured with 0.7.0 on 2 cores of a Xeon at 2 GHz, Linux 6.18, in three rounds:
//
//	another tenant sends              p50; p99 without  with
//	8 MB/s in batches of 256 KiB      72; 163 ms        3.8; 11 ms
//	1.6 MB/s in batches of 8 KiB      55; 139 ms        3.7; 8.6 ms
//
// A tenant that sends all it can gets 12.9 MB/s without, and 13.3 MB/s with. With four clients of each, the
// medians of offset commits and transactions change by 2% or less (one round, beside other work).
func BenchmarkFastCommits(b *testing.B) {
	stores := runModeledStores(b)
	for _, tc := range fastCommitCases {
		b.Run(tc.name, func(b *testing.B) {
			reportMedians(b, func() figures {
				off := tc.run(b, stores.newCluster(b))
				on := tc.run(b, stores.newCluster(b, fastCommits))
				all := figures{}
				for unit := range on {
					all[unit+"-off"] = off[unit]
					all[unit+"-on"] = on[unit]
					all[unit+"-on/off"] = on[unit] / off[unit]
				}
				return all
			})
		})
	}
}

func (tc fastCommitCase) run(b *testing.B, c *harness.Cluster) figures {
	defer c.Close()
	c.Users = []string{harness.Operator, "quiet"}
	harness.Must(b, c.Grow(1))
	broker := c.Nodes[0]
	broker.StoreNamespace(b, "quiet", "users=quiet", "admins=quiet")
	broker.StoreNamespace(b, "busy", "users=ANONYMOUS", "admins=ANONYMOUS")
	quiet := []kgo.Opt{kgo.SeedBrokers(broker.LoginAddress), kgo.SASL(plain.Auth{User: "quiet", Pass: harness.Password}.AsMechanism())}

	l := newLoad(b)
	l.createTopics(1, []string{dataTopic, "results"}, quiet...)
	if tc.neighbor.topics > 0 {
		tc.neighbor.start(l, broker.Address)
	}
	if tc.coordinators {
		useCoordinators(l, "results", quiet)
	}
	l.stream(dataTopic, quietPeriod, quiet...)
	time.Sleep(warmUpTime)

	const objects = "kaasd_cluster_wal_objects_total"
	start, before := time.Now(), c.Metrics(b)[objects]
	l.measure(measureTime)
	f := figures{
		"ack-p50-ms": l.percentile("ack", 50), "ack-p99-ms": l.percentile("ack", 99), "delivery-p50-ms": l.percentile("delivery", 50),
		"PUTs/s": (c.Metrics(b)[objects] - before) / time.Since(start).Seconds(),
	}
	if tc.neighbor.topics > 0 {
		f["busy-MB/s"] = float64(len(l.millis["batch"])*tc.neighbor.batchBytes) / 1e6 / measureTime.Seconds()
		f["busy-p50-ms"] = l.percentile("batch", 50)
	}
	if tc.coordinators {
		f["offset-p50-ms"] = l.percentile("offset", 50)
		f["transaction-p50-ms"] = l.percentile("transaction", 50)
	}
	return f
}

// createTopics creates topics with one partition, and returns once each has acknowledged a record.
func (l *load) createTopics(replicas int16, topics []string, options ...kgo.Opt) {
	client := l.client(append(options, kgo.UnknownTopicRetries(-1))...) // Kafka's brokers can take seconds to learn of a topic
	created, err := kadm.NewClient(client).CreateTopics(l.running, 1, replicas, nil, topics...)
	harness.Must(l.b, err)
	harness.Must(l.b, created.Error())
	var records []*kgo.Record
	for _, topic := range topics {
		records = append(records, &kgo.Record{Topic: topic, Value: make([]byte, 200)})
	}
	harness.Must(l.b, client.ProduceSync(l.running, records...).FirstErr())
}

// start writes to the topics in turn over one connection, and times the operation "batch".
// A stock client would make its batches larger while it waits.
func (n neighbor) start(l *load, address string) {
	batch := randomBatch(n.batchBytes)
	var topics []string
	var frames [][]byte
	for i := range n.topics {
		topics = append(topics, fmt.Sprint("topic-", i))
		frames = append(frames, harness.ProduceFrame(harness.Timeout, batch, topics[i], 0))
	}
	l.createTopics(1, topics, kgo.SeedBrokers(address))
	conn, err := harness.Dial(address, harness.Timeout)
	harness.Must(l.b, err)
	l.b.Cleanup(func() { conn.Close() })

	sent := make(chan time.Time, n.inFlight-1) // the reader holds one more
	count := 0
	send := func() error {
		select {
		case sent <- time.Now():
		case <-l.running.Done():
			return nil
		}
		count++
		_, err := conn.Write(frames[count%len(frames)])
		return err
	}
	if n.byteRate == 0 {
		l.repeat(send)
	} else {
		l.every(time.Duration(n.batchBytes)*time.Second/time.Duration(n.byteRate), send)
	}
	l.repeat(func() error {
		select {
		case began := <-sent:
			defer l.done("batch", began)
			return conn.AwaitAck()
		case <-l.running.Done():
			return nil
		}
	})
}

// useCoordinators starts four clients for each of the operations "offset" and "transaction".
// A transaction has one record.
func useCoordinators(l *load, topic string, options []kgo.Opt) {
	timed := func(operation string, call func() error) {
		l.repeat(func() error {
			time.Sleep(rand.N(100 * time.Millisecond))
			defer l.done(operation, time.Now())
			return call()
		})
	}
	for i := range 4 {
		name := fmt.Sprint("client-", i)
		admin := kadm.NewClient(l.client(options...))
		var position int64
		timed("offset", func() error {
			position++ // the commit of an unchanged offset writes nothing
			var offsets kadm.Offsets
			offsets.AddOffset(topic, 0, position, -1)
			return admin.CommitAllOffsets(l.running, name, offsets)
		})

		producer := l.client(append([]kgo.Opt{kgo.TransactionalID(name)}, options...)...)
		timed("transaction", func() error {
			if err := producer.BeginTransaction(); err != nil {
				return err
			}
			if err := producer.ProduceSync(l.running, &kgo.Record{Topic: topic, Value: make([]byte, 200)}).FirstErr(); err != nil {
				return err
			}
			return producer.EndTransaction(l.running, kgo.TryCommit)
		})
	}
}

// BenchmarkDeliveryBesideKafka times 50 records a second from producer to consumer, on three
// brokers of Kafka with three replicas, and on three of kaasd with and without fast commits.
// Kafka first serves a minute of single records, so that the JVMs compile that path.
func BenchmarkDeliveryBesideKafka(b *testing.B) {
	stores := runModeledStores(b)
	kafka := harness.RunKafka(b, harness.ServerJVM, "min.insync.replicas=2")
	kafka.AddBroker(b, harness.ServerJVM, 2)
	kafka.AddBroker(b, harness.ServerJVM, 3)
	toKafka := kgo.SeedBrokers(kafka.Address)
	warm := newLoad(b)
	warm.createTopics(3, []string{dataTopic}, toKafka)
	warm.stream(dataTopic, time.Millisecond, toKafka)
	warm.measure(time.Minute)

	reportMedians(b, func() figures {
		f := figures{}
		measure := func(name string, l *load, seeds kgo.Opt) {
			l.stream(dataTopic, quietPeriod, seeds)
			time.Sleep(warmUpTime)
			l.measure(measureTime)
			f[name+"-p50-ms"] = l.percentile("delivery", 50)
			f[name+"-p99-ms"] = l.percentile("delivery", 99)
		}
		measureKaasd := func(name string, c *harness.Cluster) {
			defer c.Close()
			harness.Must(b, c.Grow(3))
			l, seeds := newLoad(b), kgo.SeedBrokers(c.Addresses()...)
			l.createTopics(1, []string{dataTopic}, seeds)
			measure(name, l, seeds)
		}
		measureKaasd("off", stores.newCluster(b))
		measureKaasd("on", stores.newCluster(b, fastCommits))
		measure("kafka", newLoad(b), toKafka)
		f["on/kafka"] = f["on-p50-ms"] / f["kafka-p50-ms"]
		return f
	})
}
