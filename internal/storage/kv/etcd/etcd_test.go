package etcd

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"kaasd/internal/storage/kv"
)

// fakeMember produces the responses that are hard to get from etcd. The tests on real
// servers are in test/e2e/cluster/stores.
type fakeMember struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedLeaseServer
	version   string
	statusErr error
	clusterID uint64
	err       error // of every transaction
	hung      bool  // renewals get no response
	ttl       int64
	txns      atomic.Int32
}

func (f *fakeMember) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: cmp.Or(f.clusterID, 1)}
}

func (f *fakeMember) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: f.header(), Version: cmp.Or(f.version, "3.6.0")}, f.statusErr
}

func (f *fakeMember) Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error) {
	f.txns.Add(1)
	return &pb.TxnResponse{Header: f.header(), Succeeded: true, Responses: []*pb.ResponseOp{{}}}, f.err
}

func (f *fakeMember) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	if f.hung {
		<-stream.Context().Done()
	}
	return stream.Send(&pb.LeaseKeepAliveResponse{Header: f.header(), TTL: f.ttl})
}

// newTestStore returns a Store whose calls do not time out.
func newTestStore(t *testing.T, fakes ...*fakeMember) *Store {
	t.Helper()
	s := &Store{prefix: "p/", timeout: time.Hour, log: zap.NewNop(), connLog: zap.NewNop(), metrics: newMetrics(nil)}
	t.Cleanup(func() { s.Close() })
	for _, f := range fakes {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer()
		pb.RegisterKVServer(server, f)
		pb.RegisterMaintenanceServer(server, f)
		pb.RegisterLeaseServer(server, f)
		go func() { _ = server.Serve(l) }()
		t.Cleanup(server.Stop)
		m, err := newMember("http://"+l.Addr().String(), nil)
		if err != nil {
			t.Fatal(err)
		}
		s.members = append(s.members, m)
	}
	s.clusterID.Store(1)
	s.checkMembers(t.Context(), zap.NewNop()) // connects
	for _, m := range s.members {
		// gRPC can finish a call before it reports the connection as ready, which pick looks at.
		conn := m.conn.Load()
		for state := conn.GetState(); state != connectivity.Ready; state = conn.GetState() {
			conn.WaitForStateChange(t.Context(), state)
		}
	}
	return s
}

var write = kv.Txn{Then: []kv.Op{kv.Put("a", nil)}}

func TestStartupErrorsNameTheCause(t *testing.T) {
	for want, fakes := range map[string][]*fakeMember{
		"runs version 3.5.21":     {{version: "3.10.0"}, {version: "3.5.21"}},
		"another etcd cluster":    {{}, {clusterID: 2}},
		"no leader":               {{err: rpctypes.ErrGRPCNoLeader}},
		"must be an etcd user":    {{err: rpctypes.ErrGRPCUserEmpty}},
		"database space exceeded": {{err: rpctypes.ErrGRPCNoSpace}},
	} {
		err := newTestStore(t, fakes...).waitUntilAvailable(t.Context(), 0, zap.NewNop())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "3.10") {
			t.Errorf("got %v, want only an error with %q", err, want)
		}
	}
}

func TestStartupNeedsNoRootRole(t *testing.T) {
	s := newTestStore(t, &fakeMember{statusErr: rpctypes.ErrGRPCPermissionDenied})
	if err := s.waitUntilAvailable(t.Context(), 0, zap.NewNop()); err != nil {
		t.Error(err)
	}
}

func TestWriteIsSentOnce(t *testing.T) {
	bad, good := &fakeMember{err: rpctypes.ErrGRPCTimeout}, &fakeMember{}
	s := newTestStore(t, bad, good)
	if _, err := s.Txn(t.Context(), write); err == nil || good.txns.Load() != 0 {
		t.Fatalf("got error %v and %d retries, want an error and no retry", err, good.txns.Load())
	}
	for range 3 {
		if _, err := s.Txn(t.Context(), write); err != nil {
			t.Errorf("a later write: %v", err)
		}
	}
}

func TestReadMovesToTheNextMember(t *testing.T) {
	bad := &fakeMember{err: rpctypes.ErrGRPCNoLeader}
	if _, err := kv.Read(t.Context(), newTestStore(t, bad, bad, &fakeMember{}), "a"); err != nil || bad.txns.Load() != 2 {
		t.Errorf("got %v after %d failures, want success after 2", err, bad.txns.Load())
	}
}

func TestRejectedCallKeepsTheMember(t *testing.T) {
	s := newTestStore(t, &fakeMember{err: rpctypes.ErrGRPCTooManyOps}, &fakeMember{})
	if _, err := s.Txn(t.Context(), write); err == nil || s.pick() != s.members[0] {
		t.Errorf("got error %v and member %d, want an error and member 0", err, s.current)
	}
}

func TestRenew(t *testing.T) {
	for name, tt := range map[string]struct {
		fakes []*fakeMember
		want  error
	}{
		"does not wait for a hung member":  {[]*fakeMember{{hung: true}, {ttl: 6}}, nil},
		"reports expiry":                   {[]*fakeMember{{hung: true}, {}}, kv.ErrLeaseExpired},
		"does not believe another cluster": {[]*fakeMember{{clusterID: 2}}, errOtherCluster},
	} {
		if err := newTestStore(t, tt.fakes...).Renew(t.Context(), 1); !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", name, err, tt.want)
		}
	}
}

func TestTimeoutMarksTheMember(t *testing.T) {
	s := newTestStore(t, &fakeMember{hung: true})
	s.timeout = time.Millisecond
	if err := s.Renew(t.Context(), 1); !errors.Is(err, errUnavailable) || !s.members[0].failed.Load() {
		t.Errorf("got %v, want an unavailable member", err)
	}
}
