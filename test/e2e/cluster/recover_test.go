//go:build e2e

package cluster

import (
	"os"
	"strings"
	"sync"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

func TestRecoverAfterEtcdLosesItsData(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 1, longLease, "--cluster-checkpoint-interval=1h") // the records are only in the WALs
	s.run(recoveryFaults...)
	s.verify()
}

func loseEtcdData(s *scenario) {
	before, p := s.awaitLeaders(s.Nodes), s.probeOn(s.Nodes[0])
	s.wipeEtcd()
	s.awaitNotLeader(p)
	s.stopWithoutEtcd()
	if err := s.Nodes[0].Start(); err == nil || !strings.Contains(err.Error(), "kaasd cluster recover") {
		s.t.Fatalf("start on an empty etcd: got %v, want advice to recover", err)
	}
	s.recoverUnderLoad(before)
}

func loseEtcdDataAfterCleanStop(s *scenario) {
	before := s.awaitLeaders(s.Nodes)
	s.stopAll()
	s.wipeEtcd()
	s.recoverUnderLoad(before)
}

// stopWithoutEtcd lets brokers with fast commits upload what they have acknowledged. Others need no time.
func (s *scenario) stopWithoutEtcd() {
	if !s.hasFastCommits() {
		s.Kill()
		return
	}
	var stops sync.WaitGroup
	for _, n := range s.Nodes {
		stops.Go(func() { _ = n.Stop() }) // it cannot hand over its logs
	}
	stops.Wait()
}

func (s *scenario) wipeEtcd() {
	for _, m := range s.Etcd.Members {
		m.Kill()
	}
	for _, m := range s.Etcd.Members {
		s.must(os.RemoveAll(m.DataDir))
		s.must(m.Start())
	}
	s.fence = fenceAudit{}
}

// recoverUnderLoad leaves the clients running. Only the transactional producers restart.
func (s *scenario) recoverUnderLoad(before map[string][]harness.Leader) {
	s.load.ForgetTransactionalIDs()
	s.recoverEtcd()
	after := s.awaitLeaders(s.Nodes)
	for topic := range before {
		for partition, old := range before[topic] {
			if got := after[topic][partition].Epoch; got <= old.Epoch {
				s.t.Errorf("%s-%d: got leader epoch %d, want more than %d", topic, partition, got, old.Epoch)
			}
		}
	}
}

// recoverEtcd runs the command and starts the brokers.
func (s *scenario) recoverEtcd() {
	out, err := harness.Command(s.Binary, append([]string{"cluster", "recover"}, s.StoreFlags()...)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "restoring partitions: ") {
		s.t.Fatalf("got %q and error %v, want success with progress", out, err)
	}
	s.t.Logf("%s", out)
	for _, text := range []string{"has used fast commits", "then restart all producers and consumers"} {
		if got, want := strings.Contains(string(out), text), s.hasFastCommits(); got != want {
			s.t.Errorf("the output has %q: got %t, want %t", text, got, want)
		}
	}
	s.must(s.Start())
}

func TestRecoverBucketOfEarlierRelease(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t), "--cluster-lease=5m", "--cluster-checkpoint-interval=1h")
	current := c.Binary
	c.Binary = harness.Release(t, "9f6ab4d")
	s := &scenario{t: t, Cluster: c}
	s.must(s.Grow(1))
	s.createTopic("events", nil)
	s.write("events", "in a segment")
	stopAllBrokers(s) // that release copies the metadata when it starts
	s.awaitObject("image", "events")
	s.write("events", "in the WAL")
	s.Kill()
	s.wipeEtcd()

	c.Binary, s.Nodes[0].Binary = current, current
	s.recoverEtcd()
	s.wantRecord("events", 0, "in a segment")
	s.wantRecord("events", 1, "in the WAL")
}

func TestRecoverRejectsIdleCluster(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.RunCluster(t, 1, "--cluster-lease=5m")}
	s.awaitObject("beat", "1 ")
	flags := append(s.StoreFlags(), "--cluster-etcd-endpoints="+harness.RunEtcd(t, 1).Endpoints()[0])
	out, err := harness.Command(s.Binary, append([]string{"cluster", "recover"}, flags...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "stop all brokers first") {
		t.Errorf("got %q and error %v, want advice to stop the brokers", out, err)
	}
}
