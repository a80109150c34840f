package etcd

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"kaasd/internal/ctxtime"
)

// A firewall or NAT gateway that has forgotten a connection drops its packets, while new
// connections work. gRPC's keepalive cannot ping more often than every 10 s, which is
// longer than a lease.
const (
	// dialAfter is how long a ping may take before a second connection is tried.
	dialAfter = 250 * time.Millisecond
	// replaceAfter is how long the old connection still has once the new one has responded.
	// When a stalled member or network resumes, both respond at about the same time.
	replaceAfter = 500 * time.Millisecond
)

var errReplaced = fmt.Errorf("%w: the connection went silent and was replaced", errUnavailable)

// checkConnections starts a check of each connection, because they tend to be lost together.
func (s *Store) checkConnections() {
	for _, m := range s.members {
		if m.checking.CompareAndSwap(false, true) {
			go func() {
				defer m.checking.Store(false)
				s.checkConnection(m)
			}()
		}
	}
}

// checkConnection replaces a connection that does not respond although a new one does. A slow
// or hung member keeps its connection, and with it the calls that may still succeed.
func (s *Store) checkConnection(m *member) {
	old := m.conn.Load()
	silent, cancel := context.WithTimeout(context.Background(), minTimeout)
	defer cancel()
	go func() {
		defer cancel()
		ping(silent, old) // after an error, gRPC reconnects by itself
	}()
	if !ctxtime.Sleep(silent, dialAfter) {
		return
	}
	fresh, err := m.dial()
	if err != nil {
		return
	}
	if !ping(silent, fresh) || !ctxtime.Sleep(silent, replaceAfter) {
		_ = fresh.Close()
		return
	}
	m.conn.Store(fresh)
	_ = old.Close() // ends its calls and watches
	if s.closed.Load() {
		_ = fresh.Close() // Close may have seen only the old one
		return
	}
	s.connLog.Warn("replaced a connection to etcd that had gone silent (a firewall or NAT gateway may have dropped it)",
		zap.String("endpoint", m.url))
}

// ping reports whether the server responds. It needs no disk, quorum or login.
func ping(ctx context.Context, conn *grpc.ClientConn) bool {
	_, err := health.NewHealthClient(conn).Check(ctx, &health.HealthCheckRequest{})
	code := status.Code(err)
	return code != codes.Unavailable && code != codes.Canceled && code != codes.DeadlineExceeded
}

// sendAcrossReplacement repeats a request whose connection was replaced while it waited. A
// write fails instead, because etcd may have applied it.
func sendAcrossReplacement[R response](
	ctx context.Context, s *Store, m *member, op operation, send request[R],
) (R, error) {
	conn := m.conn.Load()
	r, err := sendWithToken(ctx, s, m, send)
	switch {
	case err == nil, m.conn.Load() == conn:
		return r, err
	case op == opWrite:
		return r, errReplaced
	}
	return sendWithToken(ctx, s, m, send)
}
