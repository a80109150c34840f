//go:build e2e

package cluster

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/bench/cluster/model"
	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

// newDefaultCluster runs brokers with their default settings, on a store with the model's delays.
func newDefaultCluster(t *testing.T) *scenario {
	store := harness.RunMinIO(t)
	modeled := harness.NewStoreProxy(store.Address)
	t.Cleanup(modeled.Close)
	modeled.Intercept(model.NewDelays(1, 0).Intercept)
	s := &scenario{t: t, Cluster: harness.NewCluster(t, harness.RunEtcd(t, 1), store, "--cluster-s3-endpoint="+modeled.URL)}
	s.must(s.Grow(brokers))
	return s
}

// Outside the soak, one broker restarts once. The test runs alone, because a client with few retries
// fails if a busy machine stretches a move beyond two seconds.
func TestDefaultClientsThroughRollingRestarts(t *testing.T) {
	s := newDefaultCluster(t)
	fleet := s.startFleet()
	verifyNewProducers := numbered.StartNewProducers(t, s.Addresses(), time.Second)

	start := time.Now()
	restarts := 1
	if soak.On {
		restarts = 3 * brokers
	}
	for i := range restarts {
		n := s.Nodes[i%brokers]
		s.must(n.Stop())
		s.must(n.Start())
		if i%brokers == brokers-1 {
			fleet.AwaitProgress(t)
		}
	}
	if soak.On {
		added := s.AddNode()
		s.must(added.Start())
		fleet.AwaitProgress(t)
		s.must(added.Stop())
		s.RemoveLast()
	}
	t.Run("new producers", verifyNewProducers)
	s.verifyFleet(fleet, start)
	s.wantEvictions(0, s.Nodes...)
}

// Outside the soak, each broker is killed once. The test runs alone, like that of restarts.
func TestDefaultClientsThroughCrashes(t *testing.T) {
	s := newDefaultCluster(t)
	fleet := s.startFleet()
	verifyNewProducers := numbered.StartNewProducers(t, s.Addresses(), time.Second)

	start := time.Now()
	kills := brokers
	if soak.On {
		kills *= 3
	}
	for i := range kills {
		late := numbered.Options{
			Library: "franz-go", Servers: s.Addresses(), Topic: fmt.Sprint("late-", i), Partitions: numberedPartitions, Rate: 6,
		}
		if i%2 == 1 {
			late.Library = "librdkafka"
			late.Settings = []string{"enable.idempotence=true"}
		}
		harness.CreateTopic(t, s.Addresses(), late.Topic, numberedPartitions, nil)
		fleet = append(fleet, numbered.Start(t, late))

		victim := s.Nodes[i%brokers]
		victim.Kill()
		s.awaitLeaders(s.except(victim))
		fleet.AwaitProgress(t)
		s.must(victim.Start())
		time.Sleep(10 * time.Second) // a connection waits for moves for at most 2 s in this time
	}
	t.Run("new producers", verifyNewProducers)
	s.verifyFleet(fleet, start)
}

// One slow upload keeps a rejection held, while Metadata names the new leaders of the other partitions.
func TestNewProducersThroughSlowHandovers(t *testing.T) {
	soak.Only(t)
	s := &scenario{t: t, Cluster: harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t))}
	s.Proxied = true
	s.must(s.Grow(brokers))
	verify := numbered.StartNewProducers(t, s.Addresses(), 250*time.Millisecond)
	for _, n := range slices.Repeat(s.Nodes, 3) {
		var slowed atomic.Bool
		n.Store.Intercept(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
			time.Sleep(30 * time.Millisecond)
			if isManifestUpload(r) && !slowed.Swap(true) {
				time.Sleep(1500 * time.Millisecond)
			}
			store.ServeHTTP(w, r)
		})
		s.must(n.Stop())
		s.must(n.Start())
		time.Sleep(time.Second)
	}
	verify(t)
}

func (s *scenario) startFleet() numbered.Fleet {
	options := numbered.Options{Servers: s.Addresses(), Partitions: numberedPartitions, Rate: 6}
	return numbered.StartFleet(s.t, numbered.Libraries, options, func(topic string) {
		harness.CreateTopic(s.t, s.Addresses(), topic, numberedPartitions, nil)
	})
}

func (s *scenario) verifyFleet(fleet numbered.Fleet, start time.Time) {
	t := s.t
	fleet.AwaitProgress(t)
	fleet.StopProducing(t)

	for _, c := range fleet {
		t.Run(c.Topic, func(t *testing.T) {
			report := c.Verify(t, numbered.Stored(t, s.Addresses(), c.Topic))
			t.Logf("%d records sent and %d read, %d out of attempts; the longest acknowledgement took %v",
				report.Sent, len(report.Read), report.Exhausted, report.Longest(start))
		})
	}
	if got := s.Metrics(t)["kaasd_cluster_fencings_total"]; got != 0 {
		t.Errorf("got %v fencings, want none", got)
	}
}

func TestKafkaJSConsumersOutlastEtcdOutages(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	s := newDefaultCluster(t)
	var consumers []*numbered.Client
	for i := range 10 {
		topic := fmt.Sprint("topic-", i)
		harness.CreateTopic(t, s.Addresses(), topic, brokers, nil)
		consumers = append(consumers, numbered.Start(t, numbered.Options{Library: "kafkajs", Servers: s.Addresses(), Topic: topic}))
	}
	wantConsuming := func(value string) {
		s.awaitLeaders(s.Nodes)
		producer := s.connect()
		defer producer.Close()
		for _, c := range consumers {
			for partition := range int32(brokers) {
				record := &kgo.Record{Topic: c.Topic, Partition: partition, Value: []byte(value)}
				s.must(producer.ProduceSync(t.Context(), record).FirstErr())
			}
		}
		for _, c := range consumers {
			s.eventually(func() error {
				report, partitions := c.Report(t), map[int32]bool{}
				if len(report.Errors) > 0 {
					t.Fatalf("%s, %s: %s\n%s", c.Topic, value, strings.Join(report.Errors, ""), c.Tail())
				}
				for _, r := range report.Read {
					if r.Value == value {
						partitions[r.Partition] = true
					}
				}
				if len(partitions) < brokers {
					return fmt.Errorf("%s: got %s from %d partitions, want %d\n%s", c.Topic, value, len(partitions), brokers, c.Tail())
				}
				return nil
			})
		}
	}
	wantConsuming("before")
	for _, outage := range []time.Duration{15 * time.Second, 30 * time.Second, 45 * time.Second} {
		etcd := s.Etcd.Members[0]
		etcd.Kill()
		time.Sleep(outage)
		s.must(etcd.Start())
		wantConsuming(fmt.Sprint("after-", outage))
	}
}
