package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/kv"
)

const (
	probeKey      = "probe" // read to test a member; never written
	probeInterval = time.Second
)

// Watch implements kv.Store.
func (s *Store) Watch(ctx context.Context, prefix string, after kv.Revision) iter.Seq2[[]kv.Event, error] {
	return func(yield func([]kv.Event, error) bool) {
		var wg sync.WaitGroup
		defer wg.Wait()
		// As in callMember, the server must not learn of a deadline.
		caller := ctx
		ctx, cancel := context.WithCancelCause(context.WithoutCancel(caller))
		defer cancel(nil)
		defer context.AfterFunc(caller, func() { cancel(context.Cause(caller)) })()
		if caller.Err() != nil {
			cancel(context.Cause(caller))
		}
		m := s.pick()
		wg.Go(func() { cancel(s.monitor(ctx, m, after)) })

		stream, err := s.openWatch(ctx, m, prefix, after)
		for err == nil {
			var events []kv.Event
			if events, err = s.receive(stream); len(events) > 0 && !yield(events, nil) {
				return
			}
		}
		if ctx.Err() != nil {
			yield(nil, context.Cause(ctx))
		} else {
			yield(nil, s.recordHealth(m, err))
		}
	}
}

// monitor returns when a member can no longer be trusted to deliver events.
func (s *Store) monitor(ctx context.Context, m *member, after kv.Revision) error {
	for {
		if !ctxtime.Sleep(ctx, probeInterval) {
			return ctx.Err()
		}
		r, err := callOrAbandon(ctx, s, m, opStatus, s.probe)
		if err != nil {
			return err
		}
		if current := kv.Revision(r.GetHeader().GetRevision()); current < after {
			return fmt.Errorf("etcd %s has lost data: its revision went back from %d to %d", m.url, after, current)
		}
	}
}

func (s *Store) openWatch(ctx context.Context, m *member, prefix string, after kv.Revision) (pb.Watch_WatchClient, error) {
	if s.user != "" {
		// A watch reports an expired token only as text. The probe renews it.
		if _, err := callOrAbandon(ctx, s, m, opStatus, s.probe); err != nil {
			return nil, err
		}
	}
	stream, err := pb.NewWatchClient(m.conn.Load()).Watch(withToken(requireLeader(ctx), m.login.token.Load()))
	if err != nil {
		return nil, translate(err)
	}
	create := &pb.WatchCreateRequest{Key: s.key(prefix), RangeEnd: s.prefixEnd(prefix), StartRevision: int64(after) + 1}
	err = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	if err != nil && !errors.Is(err, io.EOF) { // after io.EOF, Recv returns the cause
		return nil, translate(err)
	}
	return stream, nil
}

func (s *Store) receive(stream pb.Watch_WatchClient) ([]kv.Event, error) {
	r, err := stream.Recv()
	if err != nil {
		return nil, translate(err)
	}
	if err := s.checkCluster(r.GetHeader()); err != nil {
		return nil, err
	}
	if r.GetCanceled() {
		return nil, fmt.Errorf("watch canceled: %s", cmp.Or(r.GetCancelReason(), "its revision has been compacted"))
	}
	events := make([]kv.Event, len(r.GetEvents()))
	for i, e := range r.GetEvents() {
		events[i] = kv.Event{Entry: s.entry(e.GetKv()), Deleted: e.GetType() == mvccpb.Event_DELETE}
	}
	return events, nil
}
