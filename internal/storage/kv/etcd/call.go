package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"kaasd/internal/ctxtime"
)

const (
	// slowAfter is when a call without a response makes the Store try other members.
	slowAfter = time.Second

	// The bounds of Options.Timeout.
	minTimeout = 3 * time.Second
	maxTimeout = 20 * time.Second
)

var (
	errTimeout   = fmt.Errorf("%w: no response", errUnavailable)
	errOvertaken = fmt.Errorf("%w: no response, although etcd responds to later requests", errUnavailable)
)

type response interface{ GetHeader() *pb.ResponseHeader }

// request sends one gRPC call to a member.
type request[R response] func(context.Context, *member) (R, error)

// callAny repeats a request while members are unavailable, once per member at most. A
// timeout ends it, because no member has responded to a probe either.
func callAny[R response](ctx context.Context, s *Store, op operation, send request[R]) (r R, err error) {
	for range s.members {
		r, err = callOrAbandon(ctx, s, s.pick(), op, send)
		if !errors.Is(err, errUnavailable) || errors.Is(err, errTimeout) {
			break
		}
	}
	return r, err
}

// callOrAbandon is callMember, but gives up on a slow call once a later read has overtaken
// it. That tells a hung member, or a request that was lost in an election, from an etcd
// that is slow for everyone.
//
// A slow disk can delay writes more than reads. The time before the first probe therefore
// follows the duration of recent calls, and doubles when one is abandoned.
func callOrAbandon[R response](ctx context.Context, s *Store, m *member, op operation, send request[R]) (R, error) {
	patience := max(time.Duration(s.patience.Load()), slowAfter)
	if op == opList || len(s.members) == 1 { // a page can hold many megabytes
		patience = max(patience, minTimeout)
	}
	start := time.Now()
	r, err := callMember(ctx, s, m, op, func(ctx context.Context, m *member) (R, error) {
		ctx, abandon := context.WithCancelCause(ctx)
		defer abandon(nil)
		defer time.AfterFunc(patience, func() { s.probeUntil(ctx, start, abandon) }).Stop()
		r, err := send(ctx, m)
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err)
		}
		return r, err
	})
	if err == nil || errors.Is(err, errOvertaken) {
		s.adaptPatience(op, time.Since(start))
	}
	return r, err
}

// adaptPatience lets only writes lower the patience, so that quick reads do not undo what
// slow writes need.
func (s *Store) adaptPatience(op operation, took time.Duration) {
	patience := time.Duration(s.patience.Load())
	if op == opWrite {
		patience -= patience / 8
	}
	s.patience.Store(int64(max(patience, 2*took)))
}

// probeUntil reads from etcd at growing intervals until ctx ends. The first response
// abandons the call that began at start.
func (s *Store) probeUntil(ctx context.Context, start time.Time, abandon context.CancelCauseFunc) {
	var probes sync.WaitGroup
	defer probes.Wait()
	for ctx.Err() == nil {
		probes.Go(func() {
			if _, err := callMember(ctx, s, s.pick(), opStatus, s.probe); err == nil {
				abandon(errOvertaken)
			}
		})
		ctxtime.Sleep(ctx, time.Since(start)/4)
	}
}

// probe is a read that needs a quorum.
func (s *Store) probe(ctx context.Context, m *member) (*pb.RangeResponse, error) {
	return pb.NewKVClient(m.conn.Load()).Range(ctx, &pb.RangeRequest{Key: s.key(probeKey)})
}

// callMember sends a request once and records the health of the member.
func callMember[R response](ctx context.Context, s *Store, m *member, op operation, send request[R]) (R, error) {
	// The server does not learn of a deadline. If it did, it could report the caller's
	// deadline before ctx does, which would look like a failure of the member.
	callCtx, cancel := context.WithCancelCause(requireLeader(context.WithoutCancel(ctx)))
	defer cancel(nil)
	defer context.AfterFunc(ctx, func() { cancel(nil) })()
	defer time.AfterFunc(s.timeout, func() { cancel(fmt.Errorf("%w within %v", errTimeout, s.timeout)) }).Stop()
	slow := time.AfterFunc(slowAfter, func() {
		m.slow.Store(true)
		s.checkConnections()
	})
	defer slow.Stop()

	var r R
	if err := ctx.Err(); err != nil {
		return r, err
	}
	start := time.Now()
	r, err := sendAcrossReplacement(callCtx, s, m, op, send)
	switch {
	case err == nil:
		m.slow.Store(!slow.Stop())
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
