//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// The tests of evictions run alone, because the lease decides if a write to etcd takes half a second.

const evictionMessage = "evicted a broker"

// wantEvictions checks the logs and counters of brokers since their start.
func (s *scenario) wantEvictions(want int, nodes ...*harness.Node) {
	s.t.Helper()
	logged, counted := 0, 0
	for _, n := range nodes {
		logged += strings.Count(n.Output(), evictionMessage)
		counted += int(harness.Metrics(s.t, n.HTTP)["kaasd_cluster_evictions_total"])
	}
	if logged != want || counted != want {
		s.t.Errorf("got %d logged and %d counted evictions, want %d", logged, counted, want)
	}
}

// addBehindFirewall adds a broker that the others reach through the returned link.
func (s *scenario) addBehindFirewall() *harness.Link {
	link := &harness.Link{}
	s.t.Cleanup(link.Close)
	address := harness.FreeAddress()
	s.AddNode("--cluster-listen="+address, "--cluster-advertise="+link.Forward(address))
	return link
}

// awaitOpenCalls outlasts the longest pause between two attempts to open a call.
func awaitOpenCalls() { time.Sleep(1500 * time.Millisecond) }

func TestRejectedBrokerIsEvictedOnlyWithoutEtcd(t *testing.T) {
	s := prepareScenario(t, harness.RunEtcd(t, 1), 5*time.Minute) // outlasts every wait
	first := s.addBehindFirewall()
	second := s.addBehindFirewall()
	s.AddNode()
	s.startLoad()
	s.awaitHealthy()
	awaitOpenCalls()

	s.wantSameLeaders(func(probes []probe) {
		first.Reject()
		s.produceFor(3*time.Second, probes)
	})
	s.must(first.Accept())
	s.awaitHealthy()
	s.wantEvictions(0, s.Nodes...)
	if s.fence.challenges == 0 {
		t.Error("the rejected broker was not challenged")
	}

	victim := s.Node(2)
	p := s.probeOn(victim)
	victim.EtcdLink.Cut()
	second.Reject()
	s.awaitLeaders(s.except(victim))
	if _, err := p.fetch(0); err != nil {
		t.Errorf("got %v, want a read from the broker that does not know of its eviction", err)
	}
	s.wantNoAck(p.produce("after the eviction", time.Second))
	victim.EtcdLink.Restore()
	s.must(second.Accept())
	s.awaitHealthy()
	s.wantEvictions(1, s.Nodes...)
	s.verify()
}

// A killed broker would be evicted, so the predecessor is paused.
func TestReplacementWaitsForTheLeaseOfASilentBroker(t *testing.T) {
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.RunCluster(t, 2, "--cluster-lease="+longLease.String())}
	awaitOpenCalls()
	start := time.Now()
	s.Node(2).Pause()
	s.must(s.AddNode("--node-id=2").Start())
	if took := time.Since(start); took < longLease*2/3 { // a ping times out after 8 s
		t.Errorf("the replacement joined after %v, want about %v", took, longLease)
	}
	s.wantEvictions(0, s.Node(1))
}

func TestCrashesBesideAReleaseWithoutChallenges(t *testing.T) {
	const version = "0.8.0"
	if version != harness.NewestRelease {
		soak.Only(t)
	}
	released := harness.Release(t, harness.Releases[version])
	s := prepareScenario(t, harness.RunEtcd(t, 1), 6*time.Second)
	s.BinaryFlags = nil
	old := s.AddNode()
	old.Binary = released
	s.must(old.Start()) // it is the controller
	s.must(s.Grow(2))
	s.startLoad()
	s.awaitHealthy()
	awaitOpenCalls()

	for _, n := range s.Nodes {
		if strings.Contains(fmt.Sprint(n.Output(), harness.Metrics(t, n.HTTP)), "peer/hold") {
			t.Errorf("broker %d has logged or counted an open call", n.ID)
		}
	}

	witness := s.Node(2)
	s.Node(3).Kill()
	s.awaitServing(s.except(s.Node(3)))
	s.wantEvictions(1, witness)
	s.must(s.Start())
	s.awaitHealthy()

	challenges := s.fence.challenges
	old.Kill()
	s.awaitServing(s.except(old))
	// The release starts, and checks the heartbeat, while a challenge is open.
	s.callEtcd(func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.Put(ctx, s.Prefix+"/member/challenge/a/b", `{"version":1,"data":{}}`)
		return err
	})
	s.must(old.Start())
	s.awaitHealthy()
	s.wantEvictions(1, s.Nodes...)
	if got := s.fence.challenges - challenges - 1; got != 0 {
		t.Errorf("got %d challenges of the release, want none", got)
	}
	s.verify()

	s.stopAll()
	single := harness.NewBroker(released, t.TempDir())
	single.Run(t)
	s.must(single.Stop())
	for _, args := range [][]string{{"cluster", "recover"}, {"cluster", "import", "--data-dir", single.DataDir}} {
		s.wantExit(harness.Command(released, append(args, s.StoreFlags()...)...), 1, "etcd already holds a cluster")
	}
	s.wipeEtcd()
	s.Binary = released
	s.recoverEtcd()
	s.load.Verify(t)
}
