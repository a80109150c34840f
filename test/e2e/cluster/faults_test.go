//go:build e2e

package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/soak"

	"github.com/google/go-cmp/cmp"
)

// A fault disturbs a healthy cluster, checks what clients see, and removes the cause.
type fault struct {
	name     string
	inject   func(*scenario)
	soakOnly bool
}

// failoverFaults may cost brokers their leases.
var failoverFaults = []fault{
	{name: "broker killed", inject: killBroker, soakOnly: true},
	{name: "broker killed and restarted at once", inject: restartBroker, soakOnly: true},
	{name: "disk lost", inject: loseDisk},
	{name: "machine lost", inject: loseMachine, soakOnly: true},
	{name: "broker paused", inject: pauseBroker},
	{name: "broker paused for about a lease", inject: pauseBrokerBriefly, soakOnly: true},
	{name: "broker cut off from etcd", inject: cutOffFromEtcd},
	{name: "etcd responses delayed", inject: delayEtcdResponses, soakOnly: true},
	{name: "commit after the fence", inject: commitAfterFence},
	{name: "commit overtaken by the fence", inject: lateCommit, soakOnly: true},
	{name: "broker cannot upload", inject: failUploads, soakOnly: true},
	{name: "second kill during takeover", inject: killDuringTakeover, soakOnly: true},
	{name: "kill during a checkpoint", inject: killDuringCheckpoint, soakOnly: true},
	{name: "kill during a handover", inject: killDuringHandover, soakOnly: true},
	{name: "kill between two markers", inject: killBetweenMarkers},
	{name: "all brokers killed and wiped", inject: wipeBrokers},
	{name: "all leases revoked", inject: revokeAllLeases},
	{name: "etcd leader paused", inject: pauseEtcdLeader, soakOnly: true},
	{name: "etcd without quorum", inject: loseEtcdQuorum},
	{name: "etcd full", inject: fillEtcd},
	{name: "old etcd snapshot restored by mistake", inject: restoreOldSnapshot, soakOnly: true},
	{name: "store killed", inject: killStore},
	{name: "store paused", inject: pauseStore, soakOnly: true},
	{name: "store unreliable", inject: disturbStore, soakOnly: true},
}

// handoverFaults move leaders without fencing a broker.
var handoverFaults = []fault{
	{name: "clean stop", inject: stopBroker},
	{name: "slow uploads", inject: slowUploads},
	{name: "broker joins and leaves", inject: joinAndLeave},
	{name: "broker with a short retention joins", inject: joinWithShortRetention},
	{name: "clean stop of all brokers", inject: stopAllBrokers, soakOnly: true},
}

// maskedFaults move no leader.
var maskedFaults = []fault{
	{name: "etcd leader killed", inject: killEtcdLeader},
	{name: "etcd follower paused", inject: pauseEtcdFollower},
	{name: "broker starts on a copy of etcd", inject: startOnCopyOfEtcd},
	{name: "broker starts on a copy of the bucket", inject: startOnCopyOfBucket},
}

// recoveryFaults need kaasd cluster recover.
var recoveryFaults = []fault{
	{name: "old etcd snapshot restored", inject: recoverFromOldSnapshot},
	{name: "etcd data lost", inject: loseEtcdData},
	{name: "etcd data lost after a clean stop", inject: loseEtcdDataAfterCleanStop, soakOnly: true},
}

// run injects each selected fault in a subtest, and waits for the cluster to recover.
func (s *scenario) run(faults ...fault) {
	parent := s.t
	for _, f := range faults {
		if f.soakOnly && !soak.On {
			continue
		}
		passed := parent.Run(f.name, func(t *testing.T) {
			s.t = t
			f.inject(s)
			s.awaitHealthy()
			s.awaitVerdict(s.Nodes[0], "^healthy$")
		})
		if s.t = parent; !passed {
			parent.FailNow()
		}
	}
}

// In a soak, random faults follow on the same cluster. The test runs alone because of
// its short lease.
func TestFailover(t *testing.T) {
	s := newScenario(t, 3, shortLease)
	s.run(failoverFaults...)
	all := slices.Concat(failoverFaults, handoverFaults, maskedFaults, recoveryFaults, serviceFaults, coldReadFaults)
	for i := range soak.Runs(0, 100) {
		f := all[s.rand.IntN(len(all))]
		s.run(fault{name: fmt.Sprintf("random %d: %s", i+1, f.name), inject: func(s *scenario) {
			s.sleepUpTo(time.Second)
			f.inject(s)
		}})
	}
	s.awaitMetric("kaasd_log_cleaner_passes_total")
	s.verify()
	wipeBrokers(s) // the second read has only etcd and the bucket
	s.load.Verify(t)
	s.wantNoGarbage()
}

func TestHandoverFencesNoBroker(t *testing.T) {
	t.Parallel()
	// No wait in this test lasts long enough for a lease to expire.
	s := prepareScenario(t, harness.RunEtcd(t, 1), 5*time.Minute)
	s.defaultClients = true
	s.must(s.Grow(brokers))
	defer s.watchVerdict()()
	s.startLoad()
	s.awaitHealthy()
	s.run(handoverFaults...)
	if got := s.Metrics(t)["kaasd_cluster_fencings_total"]; got != 0 {
		t.Errorf("got %v fencings, want none", got)
	}
	s.verify()
}

func TestLosingOneEtcdMemberMovesNoLeader(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	s := newScenario(t, 3, longLease)
	before := s.awaitLeaders(s.Nodes)
	s.run(maskedFaults...)
	// Leaders are compared before etcd's leader resumes, because it may then revoke the leases.
	etcdLeader, _ := s.etcdRoles()
	s.pauseBeyondLease(etcdLeader)
	if diff := cmp.Diff(before, s.awaitLeaders(s.Nodes)); diff != "" {
		t.Errorf("leaders (-before +after):\n%s", diff)
	}
	etcdLeader.Resume()
	s.awaitHealthy()
	s.verify()
}

func (s *scenario) sleepUpTo(limit time.Duration) {
	time.Sleep(time.Duration(s.rand.Int64N(int64(limit))))
}
