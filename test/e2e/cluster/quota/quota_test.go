//go:build e2e

package quota

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

const (
	limit      = 200_000 // bytes per second
	recordSize = 8000
	// tolerance separates one budget from two or three. The benchmarks measure accuracy.
	tolerance = 0.25
)

// startCluster starts three brokers whose quotas have a burst of two seconds. Each
// broker leads one partition of each topic.
func startCluster(t *testing.T, topics []string, flags ...string) *harness.Cluster {
	c := harness.RunCluster(t, 3, append(flags, "--quota-model=kafka", "--quota-window-num=3", "--cluster-lease=30s")...)
	for _, topic := range topics {
		harness.CreateTopic(t, c.Addresses(), topic, 3, nil)
		harness.Eventually(t, func() error {
			leaders, err := harness.Leaders(c.Node(1).Address)
			for _, n := range c.Nodes {
				if !slices.ContainsFunc(leaders[topic], func(l harness.Leader) bool { return l.ID == n.ID }) {
					return fmt.Errorf("leaders of %s = %v (error %v), want all brokers", topic, leaders[topic], err)
				}
			}
			return nil
		})
	}
	return c
}

// flow is the traffic of a client ID on the topic of the same name.
type flow struct {
	name      string
	bytes     atomic.Int64
	throttled sync.Map // by broker ID
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (f *flow) OnBrokerThrottle(broker kgo.BrokerMetadata, _ time.Duration, _ bool) {
	f.throttled.Store(broker.NodeID, true)
}

// produce saturates a partition until the test ends or stop is called.
func (f *flow) produce(t *testing.T, c *harness.Cluster, partition int32) (stop func()) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...), kgo.ClientID(f.name), kgo.WithHooks(f), kgo.DisableClientMetrics(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(4*recordSize), kgo.MaxBufferedRecords(20), kgo.MetadataMinAge(100*time.Millisecond))
	harness.Must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer client.Close()
		for value := make([]byte, recordSize); ctx.Err() == nil; {
			client.Produce(ctx, &kgo.Record{Topic: f.name, Partition: partition, Value: value}, func(_ *kgo.Record, err error) {
				if err == nil {
					f.bytes.Add(recordSize)
				}
			})
		}
	})
	return cancel
}

func (f *flow) awaitThrottles(t *testing.T, c *harness.Cluster) {
	t.Helper()
	harness.Eventually(t, func() error {
		for _, n := range c.Nodes {
			if _, ok := f.throttled.Load(n.ID); !ok {
				return fmt.Errorf("broker %d has not throttled %s", n.ID, f.name)
			}
		}
		return nil
	})
}

// awaitRate waits for a period of two seconds in which each flow has the rate want.
func awaitRate(t *testing.T, want float64, flows ...*flow) {
	t.Helper()
	harness.Eventually(t, func() error {
		start := time.Now()
		for _, f := range flows {
			f.bytes.Store(0)
		}
		time.Sleep(2 * time.Second)
		for _, f := range flows {
			if got := float64(f.bytes.Load()) / time.Since(start).Seconds(); math.Abs(got/want-1) > tolerance {
				return fmt.Errorf("%s: got %.0f bytes/s, want %.0f", f.name, got, want)
			}
		}
		return nil
	})
}

func TestQuotaFromKafkaConfigsThrottlesOnEveryBroker(t *testing.T) {
	t.Parallel()
	f := &flow{name: "billing"}
	c := startCluster(t, []string{f.name})
	harness.RunTool(t, "ConfigCommand", "--bootstrap-server", c.Node(2).Address, "--alter",
		"--entity-type", "clients", "--entity-name", f.name, "--add-config", fmt.Sprint("producer_byte_rate=", limit))
	for partition := range int32(3) {
		f.produce(t, c, partition)
	}
	f.awaitThrottles(t, c)
	awaitRate(t, 3*limit, f)
}

func TestClusterScopeSharesOneBudget(t *testing.T) {
	t.Parallel()
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	harness.Must(t, os.WriteFile(policy, fmt.Appendf(nil, `version: 1
pools: [{name: batch, client_ids: [pool], produce: %d}]
topics: [{name: rule, produce: %[1]d}]
`, limit), 0o600))
	c := startCluster(t, []string{"quota", "pool", "rule"}, "--quota-scope=cluster", "--quota-policy-file="+policy)
	harness.Run(t, harness.Command(c.Binary, "quota", "set", "--bootstrap-server", c.Node(1).Address, "--client-id", "quota", fmt.Sprint("produce=", limit)))

	flows := []*flow{{name: "quota"}, {name: "pool"}, {name: "rule"}}
	var others []func()
	for _, f := range flows {
		f.produce(t, c, 0)
		others = append(others, f.produce(t, c, 1), f.produce(t, c, 2))
	}
	for _, f := range flows {
		f.awaitThrottles(t, c)
	}
	awaitRate(t, limit, flows...)

	t.Log("one broker gets the whole budget")
	for _, stop := range others {
		stop()
	}
	awaitRate(t, limit, flows...)

	t.Log("the budgets move with their coordinator")
	const coordinated = "kaasd_cluster_quota_coordinated_shares"
	harness.Eventually(t, func() error {
		for _, n := range c.Nodes {
			if harness.Metrics(t, n.HTTP)[coordinated] > 0 {
				harness.Must(t, n.Stop())
				return nil
			}
		}
		return fmt.Errorf("%s is 0 on all brokers", coordinated)
	})
	for range 2 { // the previous shares stay valid during the first period
		awaitRate(t, limit, flows...)
	}
}
