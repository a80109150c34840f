//go:build e2e

package cluster

import (
	"errors"
	"slices"
	"testing"
	"time"

	"kaasd/test/bench/cluster/model"
	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

const (
	numberedTopic      = "numbered"
	numberedPartitions = 2 * brokers
	numberedRate       = 25 // records per second of each producer
)

// A Java and a librdkafka producer share the partitions, and a consumer of each library reads them all.
// The test measures time, so it runs alone.
func TestRealClientsWhileBrokersAndMembersAreKilled(t *testing.T) {
	soak.Only(t)
	const (
		length   = 10 * time.Minute
		calmTime = 10 * time.Second
		smallPut = 30 * time.Millisecond // the model's median
	)
	store := harness.RunMinIO(t)
	modeled := harness.NewStoreProxy(store.Address)
	t.Cleanup(modeled.Close)
	modeled.Intercept(model.NewDelays(1, 0).Intercept)
	flags := []string{harness.FastCommitFlag, "--cluster-s3-endpoint=" + modeled.URL}
	s := &scenario{t: t, rand: newRand(t), Cluster: harness.NewCluster(t, harness.RunEtcd(t, 3), store, flags...)}
	s.must(s.Grow(brokers))
	harness.CreateTopic(t, s.Addresses(), numberedTopic, numberedPartitions, nil)
	s.awaitLeaders(s.Nodes)

	start := func(library string, settings ...string) *numbered.Client {
		return numbered.Start(t, numbered.Options{
			Library: library, Servers: s.Addresses(), Topic: numberedTopic, Partitions: numberedPartitions, Rate: numberedRate,
			Settings: append(settings, "linger.ms=0"), // the default of 5 ms would hide the broker's latency
		})
	}
	// Without idempotence, librdkafka would store a record twice when its broker is killed.
	clients := numbered.Fleet{start("java"), start("librdkafka", "enable.idempotence=true")}
	clients.AwaitProgress(t)

	var calm []period
	for turn, end := 0, time.Now().Add(length); time.Now().Before(end); turn++ {
		if turn%2 == 0 {
			s.killAndRestartBroker(s.Nodes[turn/2%brokers])
		} else {
			s.killAndRestartMember(turn/2%2 == 0)
		}
		s.awaitLeaders(s.Nodes)
		s.awaitCopies(s.Nodes...)
		start := time.Now()
		time.Sleep(calmTime)
		calm = append(calm, period{start, time.Now()})
		s.eventually(func() error { return s.fence.catchUp(t.Context(), s.Cluster) })
	}
	s.must(errors.Join(s.fence.violations...))
	t.Logf("%d faults, and %d values with copies", len(calm), s.fence.copies)

	clients.StopProducing(t)
	wipeBrokers(s) // the final read has only etcd and the bucket
	s.awaitLeaders(s.Nodes)
	stored := numbered.Stored(t, s.Addresses(), numberedTopic)

	sent := 0
	for _, c := range clients {
		report := c.Verify(t, stored)
		sent += report.Sent
		latencies := report.Latencies(func(sentAt time.Time) bool {
			return slices.ContainsFunc(calm, func(p period) bool { return sentAt.After(p.start) && sentAt.Before(p.end) })
		})
		median := latencies[len(latencies)/2]
		t.Logf("%s: %d acknowledged, %d read; between the faults, %d took p50 %v and p99 %v",
			c.Library, len(report.Acked), len(report.Read), len(latencies), median, latencies[len(latencies)*99/100])
		if median >= smallPut/4 {
			t.Errorf("%s: got a median of %v, want under a quarter of %v", c.Library, median, smallPut)
		}
	}
	if len(stored) != sent {
		t.Errorf("got %d records, want the %d that were sent", len(stored), sent)
	}
}

func (s *scenario) killAndRestartBroker(victim *harness.Node) {
	victim.Kill()
	others := s.except(victim)
	s.awaitLeaders(others)
	s.awaitCopies(others...)
	s.must(victim.Start())
}

func (s *scenario) killAndRestartMember(isLeader bool) {
	leader, victim := s.etcdRoles()
	if isLeader {
		victim = leader
	}
	victim.Kill()
	time.Sleep(5 * time.Second) // the brokers no longer know its size
	s.awaitCopies(s.Nodes...)
	s.must(victim.Start())
}

type period struct{ start, end time.Time }
