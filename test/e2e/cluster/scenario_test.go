//go:build e2e

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/stress/workload"
)

const (
	brokers = 3
	// shortLease makes failovers quick. A slow machine may fence a healthy broker, so
	// tests that forbid this use longLease.
	shortLease = 3 * time.Second
	longLease  = 15 * time.Second
)

// busyFlags make background work so frequent that faults interrupt it.
var busyFlags = []string{
	"--cluster-gc-delay=3s", "--cluster-gc-scan-interval=5s",
	"--log-cleaner-backoff-ms=1000", "--log-retention-check-interval-ms=1000",
	"--cluster-shards=4",
}

// scenario is a cluster under load.
type scenario struct {
	*harness.Cluster
	t     *testing.T
	lease time.Duration
	rand  *rand.Rand
	load  *workload.Workload
	fence fenceAudit

	defaultClients bool // the load's clients have franz-go's own timeouts and backoffs
}

func newScenario(t *testing.T, etcdMembers int, lease time.Duration, flags ...string) *scenario {
	s := prepareScenario(t, harness.RunEtcd(t, etcdMembers), lease, flags...)
	s.must(s.Grow(brokers))
	s.startLoad()
	s.awaitHealthy()
	return s
}

// prepareScenario returns a scenario without brokers.
func prepareScenario(t *testing.T, etcd *harness.Etcd, lease time.Duration, flags ...string) *scenario {
	s := scenarioOn(t, etcd, harness.RunMinIO(t), lease, flags...)
	s.Proxied = true
	return s
}

// scenarioOn is prepareScenario without proxies.
func scenarioOn(t *testing.T, etcd *harness.Etcd, store *harness.MinIO, lease time.Duration, flags ...string) *scenario {
	flags = slices.Concat(busyFlags, []string{"--cluster-lease=" + lease.String()}, flags)
	s := &scenario{t: t, lease: lease, rand: newRand(t)}
	s.Cluster = harness.NewCluster(t, etcd, store, flags...)
	s.selectSettings()
	return s
}

// startLoad also starts the brokers that are not running.
func (s *scenario) startLoad() {
	s.must(s.Start())
	harness.CreateTopic(s.t, s.Addresses(), probeTopic, brokers, nil)
	if s.defaultClients {
		s.load = workload.StartWithDefaults(s.t, s.Addresses())
	} else {
		s.load = workload.Start(s.t, s.Addresses())
	}
	s.awaitServing(s.Nodes)
}

// newRand returns the source that picks faults and victims. SEED repeats its choices.
func newRand(t *testing.T) *rand.Rand {
	seed := rand.Uint64()
	if text := os.Getenv("SEED"); text != "" {
		_, err := fmt.Sscan(text, &seed)
		harness.Must(t, err)
	}
	t.Logf("SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

func (s *scenario) must(err error) {
	s.t.Helper()
	harness.Must(s.t, err)
}

func (s *scenario) eventually(check func() error) {
	s.t.Helper()
	harness.Eventually(s.t, check)
}

// receive waits for a value from a channel.
func receive[T any](s *scenario, c <-chan T, what string) (value T) {
	s.t.Helper()
	select {
	case value = <-c:
	case <-time.After(harness.Timeout):
		s.t.Fatalf("timed out waiting for %s", what)
	}
	return value
}

// connect returns a client, which the caller closes.
func (s *scenario) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Addresses()...), kgo.DisableClientMetrics(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	s.must(err)
	return client
}

// pick returns a random broker and the other ones.
func (s *scenario) pick() (victim *harness.Node, others []*harness.Node) {
	victim = s.Nodes[s.rand.IntN(len(s.Nodes))]
	s.t.Logf("%s: broker %d", time.Now().Format(time.StampMilli), victim.ID)
	return victim, s.except(victim)
}

func (s *scenario) except(nodes ...*harness.Node) []*harness.Node {
	return slices.DeleteFunc(slices.Clone(s.Nodes), func(n *harness.Node) bool { return slices.Contains(nodes, n) })
}

// awaitLeaders waits until these brokers share the partitions of each topic evenly, and
// returns the leaders.
func (s *scenario) awaitLeaders(nodes []*harness.Node) (leaders map[string][]harness.Leader) {
	s.t.Helper()
	s.eventually(func() (err error) {
		for _, n := range nodes {
			if n.Exited() {
				s.t.Fatalf("broker %d exited", n.ID)
			}
			if leaders, err = harness.Leaders(n.Address); err != nil {
				return fmt.Errorf("metadata of broker %d: %w", n.ID, err)
			}
			for topic := range leaders {
				if !isBalanced(leaders[topic], nodes) {
					return fmt.Errorf("broker %d reports the leaders %v for %s, want them spread over %d brokers", n.ID, leaders[topic], topic, len(nodes))
				}
			}
		}
		return nil
	})
	return leaders
}

func isBalanced(leaders []harness.Leader, nodes []*harness.Node) bool {
	counts := make([]int, len(nodes))
	for _, leader := range leaders {
		i := slices.IndexFunc(nodes, func(n *harness.Node) bool { return n.ID == leader.ID })
		if i < 0 {
			return false
		}
		counts[i]++
	}
	return slices.Max(counts)-slices.Min(counts) <= 1
}

// awaitServing waits until these brokers alone carry the load.
func (s *scenario) awaitServing(nodes []*harness.Node) {
	s.t.Helper()
	s.awaitLeaders(nodes)
	s.load.AwaitProgress(s.t)
}

func (s *scenario) awaitHealthy() {
	s.t.Helper()
	s.awaitServing(s.Nodes)
	s.eventually(func() error { return s.fence.catchUp(s.t.Context(), s.Cluster) })
	s.must(errors.Join(s.fence.violations...))
	if s.hasFastCommits() {
		s.awaitCopies(s.Nodes...)
	}
}

// awaitMetric waits until the sum of a series over the brokers is at least 1.
func (s *scenario) awaitMetric(series string) {
	s.t.Helper()
	s.eventually(func() error {
		if s.Metrics(s.t)[series] < 1 {
			return fmt.Errorf("%s is zero", series)
		}
		return nil
	})
}

// verify ends the load, and checks its history and the brokers' logs.
func (s *scenario) verify() {
	s.t.Helper()
	s.load.Finish(s.t)
	s.load.Verify(s.t)
	for _, n := range s.Nodes {
		log, err := os.ReadFile(n.LogFile)
		s.must(err)
		for _, text := range []string{"panic", "DATA RACE", s.MinIO.SecretKey} {
			if i := strings.Index(string(log), text); i >= 0 {
				s.t.Errorf("broker %d logged: %.3000s", n.ID, log[i:])
			}
		}
	}
}
