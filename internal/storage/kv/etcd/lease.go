package etcd

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"kaasd/internal/storage/kv"
)

// Grant implements kv.Store. It rounds ttl up to whole seconds. A lease whose response
// was lost has no keys and expires by itself.
func (s *Store) Grant(ctx context.Context, ttl time.Duration) (kv.Lease, error) {
	r, err := callAny(ctx, s, opGrant, func(ctx context.Context, m *member) (*pb.LeaseGrantResponse, error) {
		return pb.NewLeaseClient(m.conn.Load()).LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(math.Ceil(ttl.Seconds()))})
	})
	return kv.Lease(r.GetID()), err
}

// Renew implements kv.Store.
func (s *Store) Renew(ctx context.Context, l kv.Lease) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	results, done := make(chan error), make(chan struct{})
	defer close(done)
	pending := 0
	sendToAll := func() {
		for _, m := range s.members {
			pending++
			go func() {
				// The slower calls outlive Renew, so that they record the health of their members.
				err := s.renewThrough(context.WithoutCancel(ctx), m, l)
				select {
				case results <- err:
				case <-done:
				}
			}()
		}
	}
	// A renewal that a member has passed to a failed leader gets no response.
	resend := time.NewTicker(slowAfter)
	defer resend.Stop()
	var errs []error
	for sendToAll(); pending > 0; {
		select {
		case err := <-results:
			if err == nil || errors.Is(err, kv.ErrLeaseExpired) || errors.Is(err, errTimeout) {
				return err
			}
			pending--
			errs = append(errs, err)
		case <-resend.C:
			errs = nil
			sendToAll()
		case <-ctx.Done():
			return errors.Join(append(errs, ctx.Err())...)
		}
	}
	return errors.Join(errs...)
}

func (s *Store) renewThrough(ctx context.Context, m *member, l kv.Lease) error {
	r, err := callMember(ctx, s, m, opRenew, func(ctx context.Context, m *member) (*pb.LeaseKeepAliveResponse, error) {
		stream, err := pb.NewLeaseClient(m.conn.Load()).LeaseKeepAlive(ctx)
		if err != nil {
			return nil, err
		}
		// After io.EOF, Recv returns the cause.
		if err := errors.Join(stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(l)}), stream.CloseSend()); err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		r, err := stream.Recv()
		if err == nil {
			_, _ = stream.Recv() // etcd counts a stream that is canceled before its end as failed
		}
		return r, err
	})
	if err == nil && r.GetTTL() <= 0 {
		return kv.ErrLeaseExpired
	}
	return err
}

// Revoke implements kv.Store.
func (s *Store) Revoke(ctx context.Context, l kv.Lease) error {
	_, err := callAny(ctx, s, opRevoke, func(ctx context.Context, m *member) (*pb.LeaseRevokeResponse, error) {
		return pb.NewLeaseClient(m.conn.Load()).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: int64(l)})
	})
	if errors.Is(err, kv.ErrLeaseExpired) {
		return nil
	}
	return err
}
