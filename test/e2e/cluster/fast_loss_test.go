//go:build e2e

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// maxLoss is how much of a broker's small batches can be lost together with it and etcd.
const maxLoss = 2 * time.Second

// singleLog is a cluster with fast commits and one partition.
type singleLog struct {
	*scenario
	archive string   // prefix of the partition's segments and manifests
	acked   []string // the values, in order
}

const singleTopic = "events"

func newSingleLog(t *testing.T, etcdMembers, brokers int, flags ...string) *singleLog {
	flags = append(flags, harness.FastCommitFlag, "--cluster-checkpoint-interval=1h", "--cluster-shards=1")
	l := &singleLog{scenario: prepareScenario(t, harness.RunEtcd(t, etcdMembers), time.Minute, flags...)}
	l.must(l.Grow(brokers))
	l.archive = l.createTopic(singleTopic, nil)
	return l
}

// leader waits until a running broker serves the partition.
func (l *singleLog) leader() (leader probe) {
	l.t.Helper()
	l.atLeader(singleTopic, 0, func(p probe) error {
		leader = p
		_, err := p.fetch(0)
		return err
	})
	return leader
}

func (l *singleLog) append(p probe, value string) {
	l.t.Helper()
	l.must(p.produce(value, harness.Timeout))
	l.acked = append(l.acked, value)
}

// appendOnlyToEtcd refuses the leader's uploads from now on and appends a record, whose
// acknowledgement thus proves a copy. All earlier records are in the bucket.
func (l *singleLog) appendOnlyToEtcd(value string) (leader *harness.Node) {
	l.t.Helper()
	p := l.leader()
	before := l.copiedBytes(p.node)
	l.eventually(func() error {
		l.append(p, fmt.Sprint("record ", len(l.acked)))
		if l.copiedBytes(p.node) == before {
			return fmt.Errorf("broker %d makes no copies: %v", p.node.ID, l.fallbacks(p.node))
		}
		return nil
	})
	l.append(p, tooLargeToCopy(fmt.Sprint("record ", len(l.acked))))
	refuseRequests(isRecordUpload, p.node)
	l.append(p, value)
	return p.node
}

// kill also ends the broker's session, which would last a minute if no other broker evicts it.
func (l *singleLog) kill(n *harness.Node) {
	n.Kill()
	l.revokeLease(n)
}

func (l *singleLog) wantAcknowledged() {
	l.t.Helper()
	var got []string
	for _, r := range l.readTopic(singleTopic) {
		got = append(got, string(r.Value))
	}
	if diff := cmp.Diff(l.acked, got, cmp.Transformer("trim", strings.TrimSpace)); diff != "" {
		l.t.Fatalf("records (-acknowledged +stored):\n%s", diff)
	}
}

// The first record survives its broker and a member of etcd. It survives the rest of etcd too,
// because the successor has uploaded it. The last one survives etcd alone.
func TestFastCommitsSurviveABrokerAndThenEtcd(t *testing.T) {
	t.Parallel()
	l := newSingleLog(t, 3, 2)
	first := l.appendOnlyToEtcd("outlives its broker")
	first.Pause() // a kill would start the takeover before the member is lost
	refuseRequests(isArchiveUpload, l.Nodes...)
	l.Etcd.Members[2].Kill() // the test calls the first
	l.kill(first)
	l.leader()
	l.wantAcknowledged()

	l.appendOnlyToEtcd("outlives etcd")
	for _, m := range l.Etcd.Members {
		m.Kill()
	}
	refuseRequests(isArchiveUpload, l.Nodes...)
	l.awaitObject("wal/", "outlives etcd")
	l.Kill()
	if objects := l.objects(l.archive); len(objects) > 0 {
		t.Fatalf("got the objects %v, want no checkpoint", objects)
	}
	l.wipeEtcd()
	l.recoverEtcd()
	l.wantAcknowledged()
}

// The bucket responds only after the broker has begun to stop, or has seen that its lease is gone.
func TestFastCommitsAreUploadedWithoutEtcd(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	for _, message := range []string{"handing logs over before shutdown", "broker was fenced"} {
		t.Run(message, func(t *testing.T) {
			t.Parallel()
			l := newSingleLog(t, 1, 1, "--cluster-lease="+longLease.String())
			n := l.appendOnlyToEtcd("only in etcd")
			n.Store.Intercept(holdWALUploadsUntil(n.Process, message))
			l.wipeEtcd()
			if message == "broker was fenced" {
				l.must(n.WaitForOutput(message))
			}
			l.stopWithoutEtcd()
			n.Store.Intercept(nil)
			l.recoverEtcd()
			l.wantAcknowledged()
		})
	}
}

// holdWALUploadsUntil passes uploads on shortly after a broker has logged a message, unless it has canceled them.
func holdWALUploadsUntil(broker *harness.Process, message string) harness.Interceptor {
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.Method == http.MethodPut && isWAL(r) {
			_ = broker.WaitForOutput(message) // if it exits first, it has canceled the upload
			time.Sleep(200 * time.Millisecond)
		}
		if r.Context().Err() == nil {
			store.ServeHTTP(w, r)
		}
	}
}

// A successor serves what it has inherited at once, but acknowledges nothing until that is in the bucket.
func TestFastCommitsLoseASuffixBeforeTheSuccessorsUpload(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	l := newSingleLog(t, 1, 2)
	first := l.appendOnlyToEtcd("only in etcd")
	allowUploads := refuseRequests(isRecordUpload, l.Nodes...)
	l.kill(first)
	successor := l.leader()
	l.wantAcknowledged()
	l.wantNoAck(successor.produce("follows a gap in the bucket", time.Second))

	l.Kill()
	l.wipeEtcd()
	allowUploads()
	l.recoverEtcd()
	l.acked = l.acked[:len(l.acked)-1]
	l.wantAcknowledged()
	l.appendOnlyToEtcd("has a used offset")
	l.wantAcknowledged()
}

// The copies pass through two successors that cannot upload, to a third that has the setting off.
func TestFastCommitsSurviveEveryBroker(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	l := newSingleLog(t, 1, 3)
	l.appendOnlyToEtcd("only in etcd")
	allowUploads := refuseRequests(isRecordUpload, l.Nodes...)
	for range l.Nodes {
		leader := l.leader()
		l.wantAcknowledged()
		l.kill(leader.node)
	}
	allowUploads()
	for _, n := range l.Nodes {
		n.Flags = append(n.Flags, "--cluster-fast-commit-rate=0")
	}
	l.must(l.Start())
	l.append(l.leader(), "without a copy")
	l.wantAcknowledged()
	l.stopAll()
	l.must(l.Start())
	l.awaitNoCopies()
	l.wantAcknowledged()
}

func newFastScenario(t *testing.T, etcdMembers int, flags ...string) *scenario {
	return newScenario(t, etcdMembers, longLease, append(flags, harness.FastCommitFlag)...)
}

func TestFastCommitsGoOnWithoutAnEtcdMember(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	s := newFastScenario(t, 3)
	before := s.awaitLeaders(s.Nodes)
	for _, loseLeader := range []bool{true, false} {
		leader, victim := s.etcdRoles()
		if loseLeader {
			victim = leader
		}
		victim.Kill()
		time.Sleep(5 * time.Second) // the brokers no longer know its size
		s.load.AwaitProgress(t)
		s.awaitCopies(s.Nodes...)
		s.must(victim.Start())
		s.awaitHealthy()
	}
	if got := s.awaitLeaders(s.Nodes); !cmp.Equal(got, before) {
		t.Errorf("got the leaders %v, want %v", got, before)
	}
	s.verify()
}

// Most of the workload's partitions have both transactions and records with copies.
func TestFastCommitsAfterACrash(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	losesNothing := func(lost int) bool { return lost == 0 }
	for _, tt := range []struct {
		name   string
		crash  func(*scenario)
		allows func(lost int) bool
	}{
		{"etcd alone", crashEtcd, losesNothing},
		{"everything at once", crashAll, func(int) bool { return true }},
		{"everything while uploads are refused", crashAllWithoutUploads, func(lost int) bool { return lost > 0 }},
		{"a broker without uploads and then etcd", crashBrokerThenEtcd, losesNothing},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := newFastScenario(t, 1, "--cluster-checkpoint-interval=1h")
			s.sleepUpTo(3 * time.Second)
			tt.crash(s)
			s.load.Abandon()
			s.recoverEtcd()
			s.awaitLeaders(s.Nodes)
			lost := s.load.VerifyAfterCrash(t, maxLoss)
			if !tt.allows(lost) {
				t.Errorf("got %d lost records", lost)
			}
			wipeBrokers(s)
			if again := s.load.VerifyAfterCrash(t, maxLoss); again != lost {
				t.Errorf("got %d lost records after a restart, want still %d", again, lost)
			}
		})
	}
}

func crashEtcd(s *scenario) {
	s.wipeEtcd()
	s.stopWithoutEtcd()
}

func crashAll(s *scenario) {
	s.Kill()
	s.wipeEtcd()
}

func crashAllWithoutUploads(s *scenario) {
	allowUploads := refuseRequests(isRecordUpload, s.Nodes...)
	defer allowUploads()
	time.Sleep(2 * maxLoss)
	crashAll(s)
}

func crashBrokerThenEtcd(s *scenario) {
	victim, others := s.pick()
	allowUploads := refuseRequests(isRecordUpload, victim)
	defer allowUploads()
	s.awaitCopies(victim)
	victim.Kill()
	s.revokeLease(victim)
	s.awaitServing(others)
	crashEtcd(s)
}
