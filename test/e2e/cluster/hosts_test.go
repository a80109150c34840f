//go:build e2e && linux

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

const defaultLease = 6 * time.Second

// networkFaults drop packets between hosts.
var networkFaults = []fault{
	{name: "connections to etcd forgotten", inject: func(s *scenario) { s.forget(s.etcdHosts()...) }},
	{name: "connections to the bucket forgotten", inject: func(s *scenario) { s.forget(s.MinIO.Host) }},
	{name: "connections between brokers forgotten", inject: func(s *scenario) { s.forget(hostsOf(s.Nodes...)...) }},
	{name: "connections of clients forgotten", inject: func(s *scenario) { s.forget(s.Network.Clients) }},
	{name: "two brokers cannot reach each other", inject: separateTwoBrokers},
	{name: "broker cut off from all but its clients", inject: cutOffWithClients},
	{name: "broker cut off", inject: cutOffFromAll},
	{name: "many idle connections to the bucket forgotten", inject: forgetIdleBucketConnections},
}

func TestSeparateHosts(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	network := harness.NewNetwork(t)
	s := scenarioOn(t, network.RunEtcd(3), network.RunMinIO(), defaultLease)
	s.Network = network
	s.must(s.Grow(brokers))
	s.startLoad()
	s.awaitHealthy()
	s.run(networkFaults...)
	s.verify()
	wipeBrokers(s) // the second read has only etcd and the bucket
	s.load.Verify(t)
}

func hostsOf(nodes ...*harness.Node) (hosts []*harness.Host) {
	for _, n := range nodes {
		hosts = append(hosts, n.Host)
	}
	return hosts
}

func (s *scenario) etcdHosts() (hosts []*harness.Host) {
	for _, m := range s.Etcd.Members {
		hosts = append(hosts, m.Host)
	}
	return hosts
}

// serversExcept returns the hosts of the stores and of the other brokers.
func (s *scenario) serversExcept(n *harness.Node) []*harness.Host {
	return append(append(s.etcdHosts(), s.MinIO.Host), hostsOf(s.except(n)...)...)
}

// forget drops the open connections between the brokers and some hosts. The workload must
// recover while they stay dropped.
func (s *scenario) forget(hosts ...*harness.Host) {
	var rule harness.Rule
	s.wantSameLeaders(func(probes []probe) {
		rule = s.Network.Forget(s.t, hostsOf(s.Nodes...), hosts)
		http.DefaultClient.CloseIdleConnections() // those for the metrics
		start := time.Now()
		s.produceFor(3*s.lease, probes)
		s.load.AwaitProgress(s.t)
		s.t.Logf("all clients made progress within %v", time.Since(start).Round(time.Second))
	})
	rule.Remove(s.t)
}

// forgetIdleBucketConnections first makes requests overlap, which leaves the brokers with more
// idle connections than an upload has attempts.
func forgetIdleBucketConnections(s *scenario) {
	s.MinIO.Pause()
	time.Sleep(2 * time.Second)
	s.MinIO.Resume()
	s.load.AwaitProgress(s.t)
	s.forget(s.MinIO.Host)
}

// separateTwoBrokers leaves both with etcd and the bucket, so they keep their partitions.
// Transactions that need both must wait.
func separateTwoBrokers(s *scenario) {
	_, pair := s.pick()
	warnings := func() int { return strings.Count(pair[0].Output()+pair[1].Output(), "cannot reach a broker") }
	before := warnings()
	var rule harness.Rule
	s.wantSameLeaders(func(probes []probe) {
		rule = s.Network.Cut(s.t, hostsOf(pair[0]), hostsOf(pair[1]))
		s.produceFor(3*s.lease, probes)
		s.eventually(func() error {
			if warnings() == before {
				return fmt.Errorf("brokers %d and %d have logged no warning", pair[0].ID, pair[1].ID)
			}
			return nil
		})
	})
	rule.Remove(s.t)
}

func cutOffWithClients(s *scenario) {
	victim, others := s.pick()
	p := s.probeOn(victim)
	rule := s.Network.Cut(s.t, hostsOf(victim), s.serversExcept(victim))
	s.awaitNotLeader(p)
	s.awaitServing(others)
	rule.Remove(s.t)
}

func cutOffFromAll(s *scenario) {
	victim, others := s.pick()
	rule := s.Network.Cut(s.t, hostsOf(victim), append(s.serversExcept(victim), s.Network.Clients))
	s.awaitServing(others)
	rule.Remove(s.t)
}
