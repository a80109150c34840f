//go:build e2e

package cluster

import (
	"context"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

func cutOffFromEtcd(s *scenario) {
	victim, others := s.pick()
	p := s.probeOn(victim)
	victim.EtcdLink.Cut()
	s.awaitVerdict(victim, "the lease has been lost .* on broker %d: cannot write to etcd", victim.ID)
	s.awaitVerdict(others[0], "broker %d has been down", victim.ID)
	s.awaitNotLeader(p)
	s.awaitServing(others)
	victim.EtcdLink.Restore()
}

// delayEtcdResponses makes calls time out that etcd has applied.
func delayEtcdResponses(s *scenario) {
	victim, _ := s.pick()
	victim.EtcdLink.CutResponses()
	time.Sleep(time.Second)
	s.sleepUpTo(s.lease)
	victim.EtcdLink.Restore()
}

func revokeAllLeases(s *scenario) {
	const fencings = "kaasd_cluster_fencings_total"
	var before []float64
	for _, n := range s.Nodes {
		before = append(before, harness.Metrics(s.t, n.HTTP)[fencings])
	}
	for _, n := range s.Nodes {
		s.revokeLease(n)
	}
	for i, n := range s.Nodes {
		s.must(n.WaitUntil(func() bool {
			if harness.Metrics(s.t, n.HTTP)[fencings] > before[i] {
				return true
			}
			s.revokeLease(n) // it may have been between two registrations
			return false
		}))
	}
}

// etcdRoles returns etcd's leader and a random follower.
func (s *scenario) etcdRoles() (leader, follower *harness.EtcdMember) {
	leader, err := s.Etcd.Leader()
	s.must(err)
	followers := slices.DeleteFunc(slices.Clone(s.Etcd.Members), func(m *harness.EtcdMember) bool { return m == leader })
	return leader, followers[s.rand.IntN(len(followers))]
}

func killEtcdLeader(s *scenario) {
	leader, _ := s.etcdRoles()
	leader.Kill()
	s.load.AwaitProgress(s.t)
	s.must(leader.Start())
}

// pauseEtcdLeader can fence all brokers. The leases have expired on the old leader's clock,
// and it may revoke them before it learns of its successor.
func pauseEtcdLeader(s *scenario) {
	leader, _ := s.etcdRoles()
	s.pauseBeyondLease(leader)
	leader.Resume()
}

func pauseEtcdFollower(s *scenario) {
	_, follower := s.etcdRoles()
	s.pauseBeyondLease(follower)
	follower.Resume()
}

// pauseBeyondLease returns with the member still paused.
func (s *scenario) pauseBeyondLease(m *harness.EtcdMember) {
	m.Pause()
	time.Sleep(s.lease + time.Second)
	s.load.AwaitProgress(s.t)
}

func loseEtcdQuorum(s *scenario) {
	observer, _ := s.pick()
	p := s.probeOn(observer)
	survivor := s.rand.IntN(len(s.Etcd.Members))
	lost := slices.Delete(slices.Clone(s.Etcd.Members), survivor, survivor+1)
	for _, m := range lost {
		m.Kill()
	}
	s.awaitVerdict(observer, "the lease has been lost .* on brokers 1 to 3: cannot write to etcd")
	s.awaitNotLeader(p)
	for _, m := range lost {
		s.must(m.Start())
	}
}

// fillEtcd raises the alarm that etcd raises at its size limit, with the same effect.
func fillEtcd(s *scenario) {
	observer, _ := s.pick()
	p := s.probeOn(observer)
	s.setSpaceAlarm(etcdserverpb.AlarmRequest_ACTIVATE)
	s.awaitVerdict(observer, "cannot write to etcd")
	s.wantNoAck(p.produce("while etcd is full", s.lease))
	s.setSpaceAlarm(etcdserverpb.AlarmRequest_DEACTIVATE)
}

func (s *scenario) setSpaceAlarm(action etcdserverpb.AlarmRequest_AlarmAction) {
	s.callEtcd(func(ctx context.Context, client *clientv3.Client) error {
		status, err := client.Status(ctx, client.Endpoints()[0])
		if err != nil {
			return err
		}
		req := &etcdserverpb.AlarmRequest{Action: action, MemberID: status.Header.MemberId, Alarm: etcdserverpb.AlarmType_NOSPACE}
		_, err = etcdserverpb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx, req)
		return err
	})
}

// With the default lease, a broker stops serving 5 s after its last renewal. Package etcd
// checks the exact delay in virtual time.
func TestForgottenEtcdConnectionsStopNoBroker(t *testing.T) {
	soak.Only(t)
	s := newScenario(t, 3, 6*time.Second)
	s.wantSameLeaders(func(probes []probe) {
		for _, n := range s.Nodes {
			n.EtcdLink.Forget()
		}
		s.produceFor(2*s.lease, probes)
	})
	if got := s.Metrics(t)["kaasd_cluster_lease_renewal_failures_total"]; got != 0 {
		t.Errorf("got %v failed renewals, want none", got)
	}
	s.verify()
}
