package etcd

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
)

// member is the connection to one etcd server.
type member struct {
	url   string
	dial  func() (*grpc.ClientConn, error)
	conn  atomic.Pointer[grpc.ClientConn] // replaced if it goes silent
	login login

	failed   atomic.Bool // the last call found the member unavailable
	slow     atomic.Bool // the last call took longer than slowAfter
	checking atomic.Bool // checkConnection is running
}

func newMember(endpoint string, config *tls.Config, extra ...grpc.DialOption) (*member, error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, err
	}
	transport := insecure.NewCredentials()
	if u.Scheme == "https" {
		transport = credentials.NewTLS(config)
	}
	target := "passthrough:///" + net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "2379"))
	options := append(extra,
		grpc.WithTransportCredentials(transport),
		grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		// The default backoff grows to minutes, far beyond a lease.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 2, Jitter: 0.2, MaxDelay: 500 * time.Millisecond},
			MinConnectTimeout: minTimeout,
		}))
	m := &member{url: endpoint, login: login{renewing: semaphore.NewWeighted(1)}}
	m.dial = func() (*grpc.ClientConn, error) { return grpc.NewClient(target, options...) }
	conn, err := m.dial()
	m.conn.Store(conn)
	return m, err
}

func (m *member) available() bool {
	return !m.failed.Load() && m.conn.Load().GetState() == connectivity.Ready
}

// pick returns the current member, or else the next one that responds quickly. If there is
// none, it uses the available ones in rotation, or else all.
func (s *Store) pick() *member {
	s.mu.Lock()
	defer s.mu.Unlock()
	quick := func(m *member) bool { return m.available() && !m.slow.Load() }
	if !s.seek(0, quick) && !s.seek(1, (*member).available) {
		s.current = (s.current + 1) % len(s.members)
	}
	return s.members[s.current]
}

// seek moves to the first acceptable member, starting skip places after the current one.
func (s *Store) seek(skip int, acceptable func(*member) bool) bool {
	for i := range s.members {
		if next := (s.current + skip + i) % len(s.members); acceptable(s.members[next]) {
			s.current = next
			return true
		}
	}
	return false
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
