package remote

import (
	"context"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peer/peertest"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/kv/kvtest"
	"kaasd/internal/storage/object/objecttest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newRouter returns a Router whose only broker is also the coordinator of all groups.
func newRouter(t *testing.T) Router {
	return Router{Node: peertest.Start(t, 1)[0], View: cluster.NewSingleNode("", 0, 0)}
}

func TestRequestWaitsForTheLatestStateThatItHasSeen(t *testing.T) {
	ctx, r := t.Context(), newRouter(t)
	at := func(offset int64) group.LogPosition { return group.LogPosition{Epoch: 1, Offset: offset} }
	beginMethod.Handle(r.Node, func(context.Context, beginRequest) (beginResponse, error) {
		return beginResponse{Uncommitted: at(1)}, nil
	})
	locateMethod.Handle(r.Node, func(context.Context, locateRequest) (locateResponse, error) {
		return locateResponse{Uncommitted: at(2)}, nil
	})
	acquireMethod.Handle(r.Node, func(context.Context, acquireRequest) (acquireResponse, error) {
		return acquireResponse{Uncommitted: at(3)}, nil
	})
	waits := make(chan group.LogPosition, 1)
	waitMethod.Handle(r.Node, func(_ context.Context, req waitRequest) (struct{}, error) {
		waits <- req.Position
		return struct{}{}, nil
	})
	wantWait := func(err error, offset int64) {
		t.Helper()
		must(t, err)
		if len(waits) == 0 || <-waits != at(offset) {
			t.Errorf("the request did not wait for offset %d", offset)
		}
	}

	s, _, err := r.BeginShare(ctx, "g", &share.Request{MemberID: "m"})
	must(t, err)
	wantWait(s.Wait(ctx), 1)
	must(t, s.Locate(ctx, time.Now(), nil))
	wantWait(s.Wait(ctx), 2)
	_, err = s.Acquire(ctx, time.Now(), share.Key{}, new(share.Scan), share.Limits{})
	must(t, err)
	wantWait(s.Sync(ctx), 3)
}

// The coordinator recognizes a delayed call by its token.
func TestEachRequestHasItsOwnToken(t *testing.T) {
	r := newRouter(t)
	tokens := make(chan uint64, 2)
	beginMethod.Handle(r.Node, func(_ context.Context, req beginRequest) (beginResponse, error) {
		tokens <- req.Request.Relay.Token
		return beginResponse{}, nil
	})
	for range cap(tokens) {
		_, _, err := r.BeginShare(t.Context(), "g", &share.Request{MemberID: "m"})
		must(t, err)
	}
	if first, second := <-tokens, <-tokens; first == second {
		t.Errorf("both requests have token %d", first)
	}
}

// A coordinator drops the offsets of the topics that it does not know.
func TestCatchUpFindsANewTopic(t *testing.T) {
	store, bucket := kvtest.NewMemory(), objecttest.NewMemory()
	open := func() *metadata.Store {
		meta, err := metadata.OpenShared(t.Context(), store, bucket, metadata.Options{}, zap.NewNop(), nil)
		must(t, err)
		return meta
	}
	r := Router{Metadata: open()}
	_, err := open().Commit(t.Context(), metadata.TopicCreated{Name: "t", ID: kafka.TopicID{1}, Partitions: 1})
	must(t, err)
	must(t, r.CatchUp(t.Context()))
	if _, ok := r.Metadata.Image().Topic("t"); !ok {
		t.Error("the topic is unknown")
	}
}
