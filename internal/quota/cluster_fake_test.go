package quota

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/quota/ledger"
	"kaasd/internal/quota/model"
)

// simulatedCluster runs brokers with cluster-scoped quotas in virtual time. The
// embedded simulation is that of broker 0.
type simulatedCluster struct {
	*simulation
	brokers     []*simulatedBroker
	live        atomic.Int32
	coordinator atomic.Int32 // of all budgets; negative: none
	lossPercent atomic.Int32 // of requests, and of responses
}

type simulatedBroker struct {
	*simulation
	id       kafka.BrokerID
	cluster  *simulatedCluster
	reporter *Reporter
	cutOff   atomic.Bool
	calls    atomic.Uint64
}

var _ Cluster = (*simulatedBroker)(nil)

const simulatedShares = 8

// simulateCluster is simulate for n brokers with the kafka model.
func simulateCluster(t *testing.T, n int, text string, test func(*simulatedCluster)) {
	for k := range model.Kind(model.Directions) {
		t.Run(k.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &simulatedCluster{}
				c.live.Store(int32(n))
				for id := range kafka.BrokerID(n) {
					b := &simulatedBroker{simulation: &simulation{T: t, e: newKafka(), kind: k}, id: id, cluster: c}
					b.reporter = NewReporter(b.e, b, int64(n)*simulatedShares*limit.QuotaShareBytes, nil)
					c.brokers = append(c.brokers, b)
				}
				c.simulation = c.brokers[0].simulation
				c.setPolicy(text)
				for _, b := range c.brokers {
					t.Cleanup(b.wg.Wait)
					b.wg.Go(func() { _ = b.e.Run(t.Context()) })
					b.wg.Go(func() { _ = b.reporter.Run(t.Context()) })
					time.Sleep(37 * time.Millisecond) // brokers do not report in step
				}
				test(c)
			})
		})
	}
}

func (c *simulatedCluster) setPolicy(text string) {
	for _, b := range c.brokers {
		b.setPolicy(text)
	}
}

// saturateAll overloads each broker with a different number of user a's connections.
func (c *simulatedCluster) saturateAll() (all []*workload) {
	for i, b := range c.brokers {
		all = append(all, b.saturate("a", 1+i%3*4))
	}
	return all
}

func (b *simulatedBroker) Brokers() int { return int(b.cluster.live.Load()) }

func (b *simulatedBroker) Coordinator(string) (kafka.BrokerID, bool) {
	id := b.cluster.coordinator.Load()
	return kafka.BrokerID(id), id >= 0
}

func (b *simulatedBroker) Report(ctx context.Context, to kafka.BrokerID, reports []ledger.Report) ([]ledger.Share, error) {
	if b.cutOff.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	random := rand.New(rand.NewPCG(uint64(b.id), b.calls.Add(1)))
	transmit := func() error {
		time.Sleep(time.Duration(random.Int64N(int64(20 * time.Millisecond))))
		if random.Int32N(100) < b.cluster.lossPercent.Load() {
			return errors.New("lost")
		}
		return nil
	}
	if err := transmit(); err != nil {
		return nil, err
	}
	return b.cluster.brokers[to].reporter.Receive(b.id, reports), transmit()
}
