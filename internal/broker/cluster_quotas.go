//go:build !nocluster

package broker

import (
	"context"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/member"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/config"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/ledger"
)

// quotaReports is the request of reportQuotas.
type quotaReports struct {
	Broker  kafka.BrokerID
	Reports []ledger.Report
}

var reportQuotas = peer.Method[quotaReports, []ledger.Share]{Name: "quota/report"}

// openQuotas returns the services that quota.scope needs.
func (c *clusterBackend) openQuotas() []service {
	b := c.b
	if b.cfg.Quota.Model != config.KafkaModel {
		b.log.Warn("quota.model=user: a quota set with Kafka's tools applies only on the broker that receives the request " +
			"(use kaasd quota set, or set quota.model=kafka)")
	}
	if b.cfg.Quota.Scope != config.ClusterScope {
		return nil
	}
	reporter := quota.NewReporter(b.quotas, quotaCluster{c.member, c.peers}, b.cfg.Budgets().QuotaShares, b.reg)
	reportQuotas.Handle(c.peers, func(_ context.Context, req quotaReports) ([]ledger.Share, error) {
		return reporter.Receive(req.Broker, req.Reports), nil
	})
	return []service{{"quota reporter", reporter.Run}}
}

// quotaCluster sends each report to the group coordinator for the budget's name. The
// receiver does not check that it is the coordinator: a ledger has no durable state,
// and brokers disagree about it only briefly.
type quotaCluster struct {
	member *member.Member
	peers  *peer.Node
}

var _ quota.Cluster = quotaCluster{}

func (q quotaCluster) Brokers() int { return len(q.member.Brokers()) }

func (q quotaCluster) Coordinator(name string) (kafka.BrokerID, bool) {
	id, err := q.member.Coordinator(cluster.GroupCoordinator, name)
	return id, err == nil
}

func (q quotaCluster) Report(ctx context.Context, coordinator kafka.BrokerID, reports []ledger.Report) ([]ledger.Share, error) {
	return reportQuotas.Call(ctx, q.peers, coordinator, quotaReports{q.peers.Self(), reports})
}
