package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
)

const (
	callTimeout     = time.Second
	slowCallTimeout = 3 * time.Second
)

// member is the connection to one etcd server.
type member struct {
	url    string
	conn   *grpc.ClientConn
	failed atomic.Bool // the last call found the member unavailable
}

func newMember(endpoint string, config *tls.Config) (*member, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, err
	}
	transport := insecure.NewCredentials()
	if u.Scheme == "https" {
		transport = credentials.NewTLS(config)
	}
	conn, err := grpc.NewClient("passthrough:///"+net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "2379")),
		grpc.WithTransportCredentials(transport),
		grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		// The default backoff grows to minutes, far beyond a lease.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: 500 * time.Millisecond},
			MinConnectTimeout: slowCallTimeout,
		}))
	return &member{url: endpoint, conn: conn}, err
}

// pick returns the current member if it is healthy, and otherwise the next healthy one.
// If none is, it uses them in rotation.
func (s *Store) pick() *member {
	s.mu.Lock()
	defer s.mu.Unlock()
	step := 1
	for i := range s.members {
		if m := s.members[(s.current+i)%len(s.members)]; !m.failed.Load() && m.conn.GetState() == connectivity.Ready {
			step = i
			break
		}
	}
	s.current = (s.current + step) % len(s.members)
	return s.members[s.current]
}

type response interface{ GetHeader() *pb.ResponseHeader }

// request sends one gRPC call to a member.
type request[R response] func(context.Context, *member) (R, error)

// callAny repeats a request while members are unavailable, once per member at most.
func callAny[R response](ctx context.Context, s *Store, op operation, send request[R]) (r R, err error) {
	for range s.members {
		if r, err = callMember(ctx, s, s.pick(), op, send); !errors.Is(err, errUnavailable) {
			break
		}
	}
	return r, err
}

// callMember sends a request once and records the health of the member.
func callMember[R response](ctx context.Context, s *Store, m *member, op operation, send request[R]) (R, error) {
	timeout := s.timeout
	if op == opList {
		timeout = slowCallTimeout // a page can hold many megabytes
	}
	// The server does not learn of a deadline. If it did, it could report the caller's
	// deadline before ctx does, which would look like a failure of the member.
	callCtx, cancel := context.WithCancelCause(requireLeader(context.WithoutCancel(ctx)))
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() { cancel(nil) })()
	defer time.AfterFunc(timeout, func() { cancel(fmt.Errorf("no response within %v", timeout)) }).Stop()

	var r R
	if err := ctx.Err(); err != nil {
		return r, err
	}
	start := time.Now()
	r, err := send(callCtx, m)
	switch {
	case err == nil:
		err = s.checkCluster(r.GetHeader())
	case ctx.Err() != nil:
		return r, fmt.Errorf("etcd %s: %w", m.url, ctx.Err())
	case s.closed.Load():
		return r, net.ErrClosed
	default:
		err = translate(cmp.Or(context.Cause(callCtx), err))
	}
	s.metrics.observe(op, start, err)
	return r, s.recordHealth(m, err)
}

// requireLeader makes a member without a leader fail a call instead of waiting.
func requireLeader(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
}

func (s *Store) checkCluster(h *pb.ResponseHeader) error {
	s.clusterID.CompareAndSwap(0, h.GetClusterId())
	if want := s.clusterID.Load(); h.GetClusterId() != want {
		return fmt.Errorf("%w: %w (ID %x, expected %x)", errUnavailable, errOtherCluster, h.GetClusterId(), want)
	}
	return nil
}

// recordHealth notes the result of a call and returns it with the member's URL.
func (s *Store) recordHealth(m *member, err error) error {
	failed := errors.Is(err, errUnavailable)
	switch before := m.failed.Swap(failed); {
	case failed && !before:
		s.log.Warn("etcd member is unavailable", zap.String("endpoint", m.url), zap.Error(err))
	case before && !failed:
		s.log.Info("etcd member is available again", zap.String("endpoint", m.url))
	}
	s.metrics.setUp(m.url, !failed)
	if err != nil {
		return fmt.Errorf("etcd %s: %w", m.url, err)
	}
	return nil
}
