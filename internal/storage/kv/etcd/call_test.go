package etcd

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"kaasd/internal/storage/kv"
)

const never = time.Hour

// slowMember responds after fixed delays, in virtual time.
type slowMember struct {
	fakeMember
	probe, txn, renew time.Duration
	lostRenewals      atomic.Int32 // the next ones get no response
	revision          atomic.Int64
	used              atomic.Int64
	quota             int64
	connections       atomic.Int32 // opened so far
	forgotten         atomic.Int32 // so many of the first connections drop all packets
	compacted         atomic.Int64
}

func wait(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func (m *slowMember) Range(ctx context.Context, _ *pb.RangeRequest) (*pb.RangeResponse, error) {
	wait(ctx, m.probe)
	return &pb.RangeResponse{Header: &pb.ResponseHeader{ClusterId: 1, Revision: m.revision.Load()}}, nil
}

func (m *slowMember) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	wait(ctx, m.txn)
	return m.fakeMember.Txn(ctx, r)
}

func (m *slowMember) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	if m.lostRenewals.Add(-1) >= 0 {
		wait(stream.Context(), never)
	}
	wait(stream.Context(), m.renew)
	return stream.Send(&pb.LeaseKeepAliveResponse{Header: m.header(), TTL: 30})
}

func (m *slowMember) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: m.header(), Version: "3.6.0", DbSizeInUse: m.used.Load(), DbSizeQuota: m.quota}, nil
}

func (m *slowMember) Compact(_ context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	m.compacted.Store(r.GetRevision())
	return &pb.CompactionResponse{Header: m.header()}, nil
}

// newVirtualStore returns a Store for a synctest bubble.
func newVirtualStore(t *testing.T, fakes ...*slowMember) *Store {
	s := &Store{prefix: "p/", timeout: maxTimeout, log: zap.NewNop(), connLog: zap.NewNop(), metrics: newMetrics(nil)}
	t.Cleanup(func() { s.Close() })
	for _, f := range fakes {
		l, server := bufconn.Listen(1<<16), grpc.NewServer()
		pb.RegisterKVServer(server, f)
		pb.RegisterMaintenanceServer(server, f)
		pb.RegisterLeaseServer(server, f)
		go func() { _ = server.Serve(l) }()
		t.Cleanup(server.Stop)
		m, err := newMember("http://member", nil, grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			conn, err := l.DialContext(ctx)
			return &forgettableConn{conn, f, f.connections.Add(1)}, err
		}))
		if err != nil {
			t.Fatal(err)
		}
		s.members = append(s.members, m)
	}
	s.checkMembers(t.Context(), zap.NewNop()) // connects
	return s
}

func timeCall(call func() error) (time.Duration, error) {
	start := time.Now()
	err := call()
	return time.Since(start), err
}

func calls(ctx context.Context, s *Store) map[string]func() error {
	txn := func(t kv.Txn) func() error {
		return func() error {
			_, err := s.Txn(ctx, t)
			return err
		}
	}
	return map[string]func() error{
		"write": txn(write),
		"read":  txn(kv.Txn{Then: []kv.Op{kv.Get("a")}}),
		"renew": func() error { return s.Renew(ctx, 1) },
	}
}

func TestLateResponsesCountUntilTheTimeout(t *testing.T) {
	for _, name := range []string{"write", "read", "renew"} {
		for delay, want := range map[time.Duration]error{1200 * time.Millisecond: nil, maxTimeout - time.Second: nil, never: errTimeout} {
			synctest.Test(t, func(t *testing.T) {
				m := &slowMember{probe: delay, txn: delay, renew: delay}
				took, err := timeCall(calls(t.Context(), newVirtualStore(t, m, m, m))[name])
				if !errors.Is(err, want) || took != min(delay, maxTimeout) {
					t.Errorf("%s with a delay of %v: got %v after %v, want %v", name, delay, err, took, want)
				}
			})
		}
	}
}

func TestHungMemberIsLeftEarly(t *testing.T) {
	for name, want := range map[string]error{"write": errOvertaken, "read": nil} {
		synctest.Test(t, func(t *testing.T) {
			call := calls(t.Context(), newVirtualStore(t, &slowMember{probe: never, txn: never}, &slowMember{}))[name]
			if took, err := timeCall(call); !errors.Is(err, want) || took > 2*slowAfter {
				t.Errorf("%s: got %v after %v, want %v after %v", name, err, took, want, slowAfter)
			}
			if took, err := timeCall(call); err != nil || took > 0 {
				t.Errorf("the next %s: got %v after %v, want success at once", name, err, took)
			}
		})
	}
}

func TestSlowWritesSucceedAlthoughReadsAreQuick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &slowMember{txn: 3 * time.Second}
		call := calls(t.Context(), newVirtualStore(t, m, m, m))["write"]
		for i := range 20 {
			if err := call(); err != nil && i >= 2 {
				t.Errorf("write %d: %v", i, err)
			}
		}
	})
}

func TestLostRenewalIsSentAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &slowMember{}
		m.lostRenewals.Store(2)
		if took, err := timeCall(calls(t.Context(), newVirtualStore(t, m, m))["renew"]); err != nil || took != slowAfter {
			t.Errorf("got %v after %v, want success after %v", err, took, slowAfter)
		}
	})
}
