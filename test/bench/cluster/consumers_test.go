//go:build e2e

package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/test/harness"
	"kaasd/test/harness/consumers"
)

const (
	withOffsets = "--cluster-fast-commit-for=records,offsets"
	noJoinDelay = "--group-initial-rebalance-delay-ms=0"
	walObjects  = "kaasd_cluster_wal_objects_total"
)

// BenchmarkDefaultConsumers times 50 records a second from a producer to a consumer of each library,
// on three brokers of Kafka with three replicas, and on three of kaasd with fast commits for records
// and for both kinds. One consumer runs at a time.
func BenchmarkDefaultConsumers(b *testing.B) {
	stores := runModeledStores(b)
	kafka := runWarmKafka(b)
	topics := 0
	reportMedians(b, func() figures {
		f := figures{}
		measure := func(name string, servers []string, replicas int16, objects func() float64) {
			for _, library := range []string{consumers.Librdkafka, consumers.Spring, consumers.KafkaJS, consumers.KafkaGo} {
				topics++
				for unit, value := range measureConsumer(b, library, servers, fmt.Sprint("topic-", topics), replicas, objects) {
					f[name+"-"+library+"-"+unit] = value
				}
				f[name+"-"+library+"/librdkafka"] = f[name+"-"+library+"-p50-ms"] / f[name+"-librdkafka-p50-ms"]
			}
		}
		measureKaasd := func(name string, flags ...string) {
			c := stores.newCluster(b, append(flags, fastCommits, noJoinDelay)...)
			defer c.Close()
			harness.Must(b, c.Grow(3))
			measure(name, c.Addresses(), 1, func() float64 { return c.Metrics(b)[walObjects] })
		}
		measureKaasd("records")
		measureKaasd("both", withOffsets)
		measure("kafka", kafka, 3, nil)
		return f
	})
}

// runWarmKafka returns three brokers that have served a minute of single records and offset commits.
func runWarmKafka(b *testing.B) (servers []string) {
	first := harness.RunKafka(b, harness.ServerJVM, "min.insync.replicas=2", "offsets.topic.replication.factor=3")
	servers = []string{first.Address, first.AddBroker(b, harness.ServerJVM, 2).Address, first.AddBroker(b, harness.ServerJVM, 3).Address}
	seeds := kgo.SeedBrokers(first.Address)
	warm := newLoad(b)
	client := warm.client(seeds)
	harness.Eventually(b, func() error {
		// The broker that gets this request creates __consumer_offsets, with its own settings.
		if _, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: "g", CoordinatorKeys: []string{"g"}}).RequestWith(b.Context(), client.SeedBrokers()[0]); err != nil {
			return err
		}
		listed, err := kadm.NewClient(client).ListTopicsWithInternal(b.Context())
		if replicas := listed["__consumer_offsets"].Partitions.NumReplicas(); err != nil || replicas != 3 {
			return fmt.Errorf("got %d replicas of __consumer_offsets and error %v, want 3", replicas, err)
		}
		return nil
	})
	warm.createTopics(3, []string{dataTopic}, seeds)
	warm.stream(dataTopic, 2*time.Millisecond, seeds)
	for i := range 6 { // enough to reach each broker
		commitInALoop(warm, fmt.Sprint("warm-", i), dataTopic, 10*time.Millisecond, seeds)
	}
	warm.measure(time.Minute)
	return servers
}

// measureConsumer reports the WAL PUTs of each broker unless objects is nil.
func measureConsumer(b *testing.B, library string, servers []string, topic string, replicas int16, objects func() float64) figures {
	const (
		partitions = 6
		warmUp     = 4 * time.Second
	)
	l := newLoad(b)
	defer l.cancel()
	client := l.client(kgo.SeedBrokers(servers...))
	defer client.Close()
	_, err := kadm.NewClient(client).CreateTopic(b.Context(), partitions, replicas, nil, topic)
	harness.Must(b, err)
	c := consumers.Start(b, library, servers, topic)
	defer c.Kill()
	feed := consumers.StartFeed(b, servers, topic, partitions, quietPeriod)
	defer feed.Stop()
	harness.Must(b, c.WaitUntil(func() bool { return len(c.ReadAt()) > 0 }))
	time.Sleep(warmUp)

	f := figures{}
	start, read := time.Now(), len(c.ReadAt())
	if objects != nil {
		before := objects()
		time.Sleep(measureTime)
		f["PUTs/s"] = (objects() - before) / float64(len(servers)) / measureTime.Seconds()
	} else {
		time.Sleep(measureTime)
	}
	end := time.Now()
	f["records/s"] = float64(len(c.ReadAt())-read) / end.Sub(start).Seconds()
	time.Sleep(time.Second) // for the last records
	sent := feed.SentBetween(start, end)
	// A consumer that falls behind has no meaningful delivery time.
	if times := c.Deliveries(sent); len(times) == len(sent) {
		f["p50-ms"] = 1000 * times[len(times)/2].Seconds()
		f["p99-ms"] = 1000 * times[len(times)*99/100].Seconds()
	}
	return f
}

// commitInALoop starts a group whose member advances its offset, and times the operation "offset".
func commitInALoop(l *load, group, topic string, pause time.Duration, options ...kgo.Opt) {
	m := consumers.Join(l.b, group, options...)
	var offset int64
	l.repeat(func() error {
		time.Sleep(pause)
		offset++
		defer l.done("offset", time.Now())
		return m.Commit(l.running, topic, offset)
	})
}

// BenchmarkTightCommitLoops times a quiet tenant's records on three brokers, while 20 groups of another
// tenant commit as fast as they can. Fast commits are on for records, and then for both kinds.
//
// Measured with a prerelease of 0.8.0 on 2 cores of a Xeon at 2 GHz, in one round:
// the quiet tenant's median acknowledgement is 13 ms with records, and 18 ms with both kinds.
// The groups make 316 and 952 commits per second.
func BenchmarkTightCommitLoops(b *testing.B) {
	stores := runModeledStores(b)
	reportMedians(b, func() figures {
		f := figures{}
		measure := func(name string, flags ...string) {
			c := stores.newCluster(b, append(flags, fastCommits, noJoinDelay)...)
			defer c.Close()
			c.Users = []string{harness.Operator, "quiet"}
			harness.Must(b, c.Grow(3))
			broker := c.Nodes[0]
			broker.StoreNamespace(b, "quiet", "users=quiet", "admins=quiet")
			broker.StoreNamespace(b, "busy", "users=ANONYMOUS", "admins=ANONYMOUS")
			quiet := []kgo.Opt{kgo.SeedBrokers(broker.LoginAddress), kgo.SASL(plain.Auth{User: "quiet", Pass: harness.Password}.AsMechanism())}
			busy := kgo.SeedBrokers(broker.Address)

			l := newLoad(b)
			l.createTopics(1, []string{dataTopic}, quiet...)
			l.createTopics(1, []string{dataTopic}, busy)
			for i := range 20 {
				commitInALoop(l, fmt.Sprint("loop-", i), dataTopic, 0, busy)
			}
			l.stream(dataTopic, quietPeriod, quiet...)
			time.Sleep(warmUpTime)
			l.measure(measureTime)
			f[name+"-ack-p50-ms"] = l.percentile("ack", 50)
			f[name+"-ack-p99-ms"] = l.percentile("ack", 99)
			f[name+"-commits/s"] = float64(len(l.millis["offset"])) / measureTime.Seconds()
			if fencings := c.Metrics(b)["kaasd_cluster_fencings_total"]; fencings > 0 {
				b.Errorf("%s: got %v fencings, want none", name, fencings)
			}
		}
		measure("records")
		measure("both", withOffsets)
		f["both/records"] = f["both-ack-p50-ms"] / f["records-ack-p50-ms"]
		return f
	})
}
