//go:build e2e

package stores

import (
	"errors"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/kv/etcd"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

// noSync keeps a busy disk from causing timeouts.
const noSync = "--unsafe-no-fsync"

var write = kv.Txn{Then: []kv.Op{kv.Put("a", nil)}}

func connectEtcd(t *testing.T, prefix string, endpoints ...string) *etcd.Store {
	t.Helper()
	s, err := etcd.Connect(t.Context(), etcd.Options{Endpoints: endpoints, Prefix: prefix, Wait: harness.Timeout}, zap.NewNop(), nil)
	harness.Must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func eventuallyWrite(t *testing.T, s kv.Store) (revision kv.Revision) {
	t.Helper()
	harness.Eventually(t, func() error {
		r, err := s.Txn(t.Context(), write)
		revision = r.Revision
		return err
	})
	return revision
}

func watchUntilError(t *testing.T, s kv.Store, after kv.Revision, onEvents func()) error {
	t.Helper()
	for _, err := range s.Watch(t.Context(), "", after) {
		if err != nil {
			return err
		}
		onEvents()
	}
	return nil
}

func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

// onEach runs a test in parallel for each version of etcd or each S3 server.
func onEach(t *testing.T, names []string, test func(*testing.T, string)) {
	t.Parallel()
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			if name == "3.6" {
				soak.Only(t) // this etcd takes long to build
			}
			t.Parallel()
			test(t, name)
		})
	}
}

func TestEtcdContract(t *testing.T) { onEach(t, harness.EtcdVersions, testEtcdContract) }

func testEtcdContract(t *testing.T, version string) {
	servers := harness.RunEtcdVersion(t, version, 1, noSync)
	server := servers.Members[0]
	for name, test := range kvtest.Contract {
		eventuallyWrite(t, connectEtcd(t, name+"2", server.URL())) // a similar prefix stays invisible
		t.Run(name, func(t *testing.T) { test(t, connectEtcd(t, name, server.URL())) })
	}
	t.Run("LostHistory", func(t *testing.T) {
		s := connectEtcd(t, "history", server.URL())
		revision := eventuallyWrite(t, s)
		_, err := server.Client.Compact(t.Context(), int64(revision))
		harness.Must(t, err)
		checkError(t, watchUntilError(t, s, 1, t.FailNow), "compacted")
		checkError(t, watchUntilError(t, s, revision+1, t.FailNow), "lost data")
	})
	t.Run("Restore", func(t *testing.T) {
		s := connectEtcd(t, "restore", server.URL())
		saved := eventuallyWrite(t, s)
		snapshot := servers.Snapshot(t)
		eventuallyWrite(t, s)
		servers.Restore(t, snapshot, "--bump-revision", "1000", "--mark-compacted")
		entry, err := kv.Read(t.Context(), connectEtcd(t, "restore", server.URL()), "a")
		if err != nil || entry.Modified != saved {
			t.Errorf("got revision %d and error %v, want %d", entry.Modified, err, saved)
		}
	})
}

func TestEtcdMemberFailures(t *testing.T) {
	t.Parallel()
	servers := harness.RunEtcd(t, 3, noSync)
	leader, err := servers.Leader()
	harness.Must(t, err)
	s := connectEtcd(t, "p", append([]string{leader.URL()}, servers.Endpoints()...)...)
	var lease kv.Lease
	harness.Eventually(t, func() error { lease, err = s.Grant(t.Context(), time.Hour); return err })

	if watchUntilError(t, connectEtcd(t, "p", leader.URL()), eventuallyWrite(t, s)-1, leader.Pause) == nil {
		t.Error("a watch on a paused member ended without an error")
	}
	harness.Eventually(t, func() error { return s.Renew(t.Context(), lease) })
	// A client that returns to the paused member never gets this many writes through.
	harness.Eventually(t, func() error {
		for range 10 {
			if _, err := s.Txn(t.Context(), write); err != nil {
				return err
			}
		}
		return nil
	})

	for _, m := range servers.Members {
		if m != leader {
			m.Kill()
		}
	}
	leader.Resume()
	if _, err := s.Txn(t.Context(), kv.Txn{If: []kv.Cond{kv.Missing("a")}}); err == nil {
		t.Error("a condition was evaluated without a quorum")
	}
	if err := s.Renew(t.Context(), lease); errors.Is(err, kv.ErrLeaseExpired) {
		t.Errorf("without a quorum: got %v", err)
	}
	for _, m := range servers.Members {
		if m != leader {
			harness.Must(t, m.Start())
		}
	}
	eventuallyWrite(t, s)
}
