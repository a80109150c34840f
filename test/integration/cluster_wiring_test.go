//go:build !nocluster

package integration

import (
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/txn"
)

// A former leader's end offset would exclude the records of its successor from the commit.
func TestLeaderConfirmsItsLeaseDuringACommit(t *testing.T) {
	t.Parallel()
	c := startSpreadCluster(t)
	p := c.startProducer(txnV2)
	p.writeBoth("a", 1)
	registration := registry.Fence(c.State().Broker(topicBroker).Incarnation).Key
	var reads atomic.Int32
	c.Links(topicBroker).KV.SetHook(func(call kvtest.Call) fault.Fault {
		if slices.ContainsFunc(call.Txn.Then, func(op kv.Op) bool { return op.Key == registration }) {
			reads.Add(1)
		}
		return fault.Fault{}
	})
	p.must(p.at(txn.LogID).end(true))
	if got := reads.Load(); got < 2 {
		t.Errorf("the leader read its registration %d times, want once to prepare and once for the marker", got)
	}
}

func TestOnlyClusterScopeSharesABudget(t *testing.T) {
	t.Parallel()
	policy := filepath.Join(t.TempDir(), "policy.yaml")
	replaceFile(t, policy, "version: 1\ntopics: [{name: '*', produce: 100MB}]")
	start := func(scope string) *brokertest.Cluster {
		return brokertest.StartCluster(t, 2, func(cfg *broker.Config) {
			cfg.Quota.Model, cfg.Quota.Scope, cfg.Quota.PolicyFile = "kafka", scope, policy
		})
	}
	const shares = "kaasd_cluster_quota_coordinated_shares"
	if _, reports := scrape(t, start("broker").Broker(1))[shares]; reports {
		t.Error("a broker with quota.scope=broker coordinates budgets")
	}

	c := start("cluster")
	one, two := dial(t, c.Broker(1).Plain), dial(t, c.Broker(2).Plain)
	one.createOn(t, "a", 1)
	two.createOn(t, "b", 2)
	eventually(t, "the budget has a share for each broker", func() bool {
		one.produce("a", batch(1000))
		two.produce("b", batch(1000))
		return scrape(t, c.Broker(1)).sum(shares)+scrape(t, c.Broker(2)).sum(shares) == 2
	})
}
