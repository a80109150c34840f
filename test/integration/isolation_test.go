//go:build !nocluster

package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// twoTenants is a single node or a cluster with two users. The tests make alice the
// tenant with the mistake, and check that bob does not notice it.
type twoTenants struct {
	t          *testing.T
	cluster    *brokertest.Cluster // nil for a single node
	single     *brokertest.Broker
	options    []func(*broker.Config)
	policyFile string
	checks     int // calls of expectBobUnharmed, which needs new names each time
}

// startTwoTenants starts a single node on disk if brokers is 1, and otherwise a cluster.
// policy is the policy file without its version line, or "" for no file. Bob owns the
// topic "bob" from the start, so the fair budgets apply.
func startTwoTenants(t *testing.T, brokers int, policy string, options ...func(*broker.Config)) *twoTenants {
	t.Helper()
	f := &twoTenants{t: t}
	f.options = append(f.options, withCredentials(t, credentials(t, alice, bob)), noRebalanceDelay)
	if policy != "" {
		f.policyFile = filepath.Join(t.TempDir(), "policy.yaml")
		replaceFile(t, f.policyFile, "version: 1\n"+policy)
		f.options = append(f.options, func(c *broker.Config) { c.Quota.PolicyFile = f.policyFile })
	}
	if brokers == 1 {
		f.options = append(f.options, withTempDataDir(t))
	}
	f.options = append(f.options, options...)
	if brokers == 1 {
		f.single = brokertest.Start(t, f.options...)
	} else {
		f.cluster = brokertest.StartCluster(t, brokers, f.options...)
	}
	f.createTopic(bob, "bob")
	return f
}

// onOneAndThreeBrokers runs a test for both kinds of deployment.
func onOneAndThreeBrokers(t *testing.T, test func(t *testing.T, brokers int)) {
	t.Parallel()
	for name, brokers := range map[string]int{"single node": 1, "cluster": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, brokers)
		})
	}
}

func (f *twoTenants) brokers() []*brokertest.Broker {
	if f.cluster != nil {
		return f.cluster.Brokers()
	}
	return []*brokertest.Broker{f.single}
}

// restart restarts each broker in turn. Addresses change, so clients must be created again.
func (f *twoTenants) restart() {
	f.t.Helper()
	if f.cluster == nil {
		f.single.Stop()
		f.single = brokertest.Start(f.t, f.options...)
		return
	}
	for id := range kafka.BrokerID(len(f.brokers())) {
		f.cluster.Stop(id + 1)
		f.cluster.Start(id + 1)
	}
}

// setPolicy replaces the policy file and returns when every broker has applied it.
func (f *twoTenants) setPolicy(policy string) {
	f.t.Helper()
	replaceFile(f.t, f.policyFile, "version: 1\n"+policy)
	for _, b := range f.brokers() {
		if _, err := b.ReloadFiles(watch.TriggerSignal); err != nil {
			f.t.Fatal(err)
		}
	}
}

// dial opens a raw connection to the first broker.
func (f *twoTenants) dial(a account) *rawClient {
	f.t.Helper()
	return dialAs(f.t, f.brokers()[0].SASL, a.name, a.password)
}

func (f *twoTenants) client(a account, o ...kgo.Opt) *kgo.Client {
	f.t.Helper()
	login := kgo.SASL(plain.Auth{User: a.name, Pass: a.password}.AsMechanism())
	backoff := kgo.RetryBackoffFn(func(int) time.Duration { return 20 * ms })
	return newClient(f.t, f.brokers()[0].SASL, append([]kgo.Opt{login, backoff}, o...)...)
}

// createTopic creates a topic with one partition.
func (f *twoTenants) createTopic(a account, topic string) {
	f.t.Helper()
	client := f.client(a)
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(f.t.Context(), 1, -1, nil, topic); err != nil {
		f.t.Fatalf("create topic %s as %s: %v", topic, a.name, err)
	}
}

// expectBobUnharmed checks that bob can create a topic, produce, run a transaction with a new
// ID, consume in a new group and commit. It leaves that state behind, but no connection.
func (f *twoTenants) expectBobUnharmed() {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	must := func(step string, err error) {
		f.t.Helper()
		if err != nil {
			f.t.Fatalf("bob cannot %s: %v", step, err)
		}
	}
	f.checks++
	name := fmt.Sprint("bob-", f.checks)
	f.createTopic(bob, name)

	producer := f.client(bob, kgo.DefaultProduceTopic(name))
	defer producer.Close()
	must("produce", producer.ProduceSync(ctx, kgo.StringRecord("plain")).FirstErr())

	transactional := f.client(bob, kgo.DefaultProduceTopic(name), kgo.TransactionalID(name))
	defer transactional.Close()
	must("begin a transaction", transactional.BeginTransaction())
	must("produce in a transaction", transactional.ProduceSync(ctx, kgo.StringRecord("committed")).FirstErr())
	must("commit a transaction", transactional.EndTransaction(ctx, kgo.TryCommit))

	consumer := f.client(bob, kgo.ConsumeTopics(name), kgo.ConsumerGroup(name), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	var values []string
	for len(values) < 2 {
		fetches := consumer.PollFetches(ctx)
		must("consume", fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	if want := []string{"plain", "committed"}; !slices.Equal(values, want) {
		f.t.Errorf("bob consumed %q, want %q", values, want)
	}
	must("commit offsets", consumer.CommitUncommittedOffsets(ctx))
}

// metric sums a kaasd_tenant_ metric of one tenant and resource over all brokers.
func (f *twoTenants) metric(metric string, name tenant.Name, r tenant.Resource) (sum float64) {
	f.t.Helper()
	pool, user := name.Labels()
	for _, b := range f.brokers() {
		sum += scrape(f.t, b).sum("kaasd_tenant_"+metric, "pool", pool, "user", user, "resource", r.String())
	}
	return sum
}

// expectMetricsName checks that /metrics shows the use of r and a rejection for a tenant,
// and no rejection for bob.
func (f *twoTenants) expectMetricsName(name tenant.Name, r tenant.Resource) {
	f.t.Helper()
	used, rejections := f.metric("usage", name, r), f.metric("rejections_total", name, r)
	if used == 0 || rejections == 0 {
		f.t.Errorf("%s of %s: got a usage of %g and %g rejections, want both above 0", r, name, used, rejections)
	}
	if got := f.metric("rejections_total", tenant.Name{User: bob.name}, r); got != 0 {
		f.t.Errorf("%s of bob: got %g rejections, want none", r, got)
	}
}

func TestTenantsWithoutMistakesAreUnharmed(t *testing.T) {
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, "pools: [{name: a, users: [alice]}]")
		f.expectBobUnharmed()
		f.restart()
		f.expectBobUnharmed()
	})
}
