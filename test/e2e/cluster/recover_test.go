//go:build e2e

package cluster

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/stress/workload"
)

func TestRecoverAfterEtcdLosesItsData(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 1, longLease)
	checkpointed := s.awaitCheckpoints()
	before, p := s.awaitLeaders(s.Nodes), s.probeOn(s.Nodes[0])

	member := s.Etcd.Members[0]
	member.Kill()
	s.must(os.RemoveAll(member.DataDir))
	s.must(member.Start())
	s.awaitNotLeader(p)
	s.load.Abandon()
	s.Kill()
	if err := s.Nodes[0].Start(); err == nil || !strings.Contains(err.Error(), "kaasd cluster recover") {
		t.Fatalf("start on an empty etcd: got %v, want advice to recover", err)
	}

	harness.Run(t, harness.Command(s.Binary, append([]string{"cluster", "recover"}, s.StoreFlags()...)...))
	s.must(s.Start())
	after := s.awaitLeaders(s.Nodes)
	s.load.VerifyBefore(t, checkpointed)
	for topic := range before {
		for partition, old := range before[topic] {
			if got := after[topic][partition].Epoch; got <= old.Epoch {
				t.Errorf("%s-%d: got leader epoch %d, want more than %d", topic, partition, got, old.Epoch)
			}
		}
	}
}

// awaitCheckpoints returns a mark once the bucket's manifests and metadata image cover it.
func (s *scenario) awaitCheckpoints() workload.Mark {
	mark := s.load.Mark()
	s.load.AwaitProgress(s.t)
	committed := time.Now()
	for _, n := range s.Nodes {
		s.eventually(func() error {
			limit := time.Since(committed).Seconds()
			if age, ok := harness.Metrics(s.t, n.HTTP)["kaasd_cluster_checkpoint_age_seconds"]; !ok || age >= limit {
				return fmt.Errorf("broker %d has not checkpointed for %v s", n.ID, age)
			}
			return nil
		})
	}
	for _, topic := range workload.Topics {
		s.awaitObject("image", topic)
	}
	return mark
}

func TestRecoverRejectsIdleCluster(t *testing.T) {
	t.Parallel()
	s := &scenario{t: t, Cluster: harness.RunCluster(t, 1, "--cluster-lease=5m")}
	s.awaitObject("beat", "1 ")
	flags := append(s.StoreFlags(), "--cluster-etcd-endpoints="+harness.RunEtcd(t, 1).Endpoints()[0])
	out, err := harness.Command(s.Binary, append([]string{"cluster", "recover"}, flags...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "stop all brokers first") {
		t.Errorf("got %q and error %v, want advice to stop the brokers", out, err)
	}
}
