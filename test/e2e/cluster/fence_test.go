//go:build e2e

package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"kaasd/test/harness"
)

// etcdTimeout bounds one attempt of the tests' own calls to etcd.
const etcdTimeout = 10 * time.Second

// fenceAudit replays etcd's history to check that no incarnation committed after its
// registration was gone. A value with copies of batches is a commit too.
type fenceAudit struct {
	revision   int64 // replayed up to here
	live       map[string]bool
	commits    int
	copies     int // values under fast/
	challenges int
	violations []error
}

func (a *fenceAudit) catchUp(ctx context.Context, c *harness.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	client := c.Etcd.Members[0].Client
	now, err := client.Get(ctx, c.Prefix)
	if err != nil || now.Header.Revision == a.revision {
		return err
	}
	if a.live == nil {
		a.live = map[string]bool{}
	}
	for changes := range client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(a.revision+1)) {
		if err := changes.Err(); err != nil {
			return err
		}
		for _, e := range changes.Events {
			a.revision = e.Kv.ModRevision
			a.apply(strings.TrimPrefix(string(e.Kv.Key), c.Prefix+"/"), e.Type == clientv3.EventTypePut)
		}
		if a.revision >= now.Header.Revision && a.commits > 0 {
			return nil
		}
	}
	return fmt.Errorf("replayed %d of %d revisions, with %d commits", a.revision, now.Header.Revision, a.commits)
}

func (a *fenceAudit) apply(key string, put bool) {
	kind, rest, _ := strings.Cut(key, "/")
	incarnation, _, _ := strings.Cut(rest, "/")
	if kind == "fast" && put {
		a.copies++
	}
	switch {
	case put && strings.HasPrefix(key, "member/challenge/"):
		a.challenges++
	case kind == "incarnation":
		a.live[incarnation] = put
	case put && (kind == "head" || kind == "fast"):
		if a.commits++; !a.live[incarnation] {
			a.violations = append(a.violations, fmt.Errorf("incarnation %s committed at revision %d, after it was fenced", incarnation, a.revision))
		}
	}
}

// callEtcd repeats a call until it succeeds.
func (s *scenario) callEtcd(call func(context.Context, *clientv3.Client) error) {
	s.t.Helper()
	s.eventually(func() error {
		ctx, cancel := context.WithTimeout(s.t.Context(), etcdTimeout)
		defer cancel()
		return call(ctx, s.Etcd.Members[0].Client)
	})
}

// revokeLease revokes the broker's lease, if it has one.
func (s *scenario) revokeLease(n *harness.Node) {
	s.callEtcd(func(ctx context.Context, client *clientv3.Client) error {
		registration, err := client.Get(ctx, fmt.Sprint(s.Prefix, "/member/broker/", n.ID))
		if err != nil || len(registration.Kvs) == 0 {
			return err
		}
		if _, err := client.Revoke(ctx, clientv3.LeaseID(registration.Kvs[0].Lease)); err != rpctypes.ErrLeaseNotFound {
			return err
		}
		return nil
	})
}

// commitAfterFence revokes a lease between an upload and its commit, and hides that from
// the broker. Only the comparison in the commit then stops the write.
func commitAfterFence(s *scenario) {
	victim, others := s.pick()
	const value = "written by a fenced broker"
	uploads := holdRequests(isWALUploadOf(value), victim)
	defer uploads.release()
	result := make(chan error, 1)
	s.eventually(func() error {
		p := s.probeOn(victim)
		go func() { result <- p.produce(tooLargeToCopy(value), harness.Timeout) }()
		select {
		case <-uploads.arrived:
			return nil
		case err := <-result:
			return fmt.Errorf("produce ended before its upload: %v", err)
		}
	})
	time.Sleep(100 * time.Millisecond) // earlier commits finish, so this one is sent at once
	victim.EtcdLink.CutResponses()
	s.revokeLease(victim)
	uploads.release()
	s.awaitServing(others)
	victim.EtcdLink.Restore()
	s.wantNoAck(receive(s, result, "the result of the write"))
}

// lateCommit holds back a commit on its way to etcd until the lease is revoked. With fast commits,
// it carries a copy of the record.
func lateCommit(s *scenario) {
	victim, _ := s.pick()
	p := s.probeOn(victim)
	victim.EtcdLink.Cut()
	result := make(chan error, 1)
	go func() { result <- p.produce("committed too late", harness.Timeout) }()
	time.Sleep(100 * time.Millisecond)
	s.revokeLease(victim)
	victim.EtcdLink.Restore()
	s.wantNoAck(receive(s, result, "the result of the write"))
}
