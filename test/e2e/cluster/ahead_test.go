//go:build e2e

package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// Release 0.2.0 takes over a transaction of which the log has only what was registered ahead.
func TestEarlierReleaseCommitsAPresumedTransaction(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	s := prepareScenario(t, harness.RunEtcd(t, 1), 4*time.Second)
	coordinator := s.AddNode()
	s.Binary = harness.Release(t, "9f6ab4d")
	s.must(s.Grow(brokers - 1))
	harness.CreateTopic(t, s.Addresses(), probeTopic, brokers, nil)
	var partitions []int32
	for _, n := range s.except(coordinator) {
		partitions = append(partitions, s.probeOn(n).partition)
	}

	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	id := s.transactionalIDOn(ctx, coordinator)
	producer := s.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute),
		kgo.RetryTimeout(harness.Timeout), kgo.RequestRetries(1000))
	defer producer.Close()
	write := func() (written []*kgo.Record) {
		for _, partition := range partitions {
			written = append(written, &kgo.Record{Topic: probeTopic, Partition: partition, Value: []byte(rand.Text())})
		}
		s.must(producer.BeginTransaction())
		s.must(producer.ProduceSync(ctx, written...).FirstErr())
		return written
	}
	for range 2 {
		write()
		s.must(producer.EndTransaction(ctx, kgo.TryCommit))
	}

	coordinator.Store.Intercept(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	written := write()
	coordinator.Kill()
	// franz-go gives up if two FindCoordinator requests in a row go to the dead broker, which
	// happens when it asks that broker and then the same one as a seed.
	survivors := s.except(coordinator)
	s.must(producer.UpdateSeedBrokers(survivors[0].Address, survivors[1].Address))
	s.awaitLeaders(survivors)
	s.must(producer.EndTransaction(ctx, kgo.TryCommit))
	for _, r := range written {
		s.must(s.readCommitted(ctx, r))
	}
}

// transactionalIDOn returns a new transactional ID that a broker coordinates.
func (s *scenario) transactionalIDOn(ctx context.Context, n *harness.Node) (id string) {
	client := s.connect()
	defer client.Close()
	s.eventually(func() error {
		id = rand.Text()
		if found := kadm.NewClient(client).FindTxnCoordinators(ctx, id)[id]; found.Err != nil || found.NodeID != n.ID {
			return errors.Join(found.Err, errors.New("another broker is the coordinator"))
		}
		return nil
	})
	return id
}
