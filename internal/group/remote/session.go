package remote

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
)

const (
	// callTimeout bounds a step of a request.
	callTimeout = 10 * time.Second
	// noticeTimeout bounds a call whose loss only changes when locks expire.
	noticeTimeout = time.Second
)

// session is a request's access to a share session on another broker.
type session struct {
	node        *peer.Node
	coordinator kafka.BrokerID
	id          requestID
	uncommitted group.LogPosition // of the state that the request has seen
}

var _ group.ShareSession = (*session)(nil)

// BeginShare implements group.Remote.
func (r Router) BeginShare(ctx context.Context, name string, request *share.Request) (group.ShareSession, []share.Key, error) {
	coordinator, err := r.View.Coordinator(cluster.GroupCoordinator, name)
	if err != nil {
		return nil, nil, kafka.Hide(kafka.ShareSessionNotFound, err)
	}
	relayed := *request
	relayed.Relay = share.Relay{Broker: r.Node.Self(), Token: rand.Uint64() | 1}
	relayed.Acks = slices.DeleteFunc(slices.Clone(request.Acks), func(a share.PartitionAcks) bool { return a.Err != nil })
	s := &session{node: r.Node, coordinator: coordinator, id: requestID{name, request.MemberID, relayed.Relay}}
	resp, err := call(ctx, s, beginMethod, beginRequest{name, relayed})
	if err != nil {
		return nil, nil, err
	}
	for i := range request.Acks {
		if a := &request.Acks[i]; a.Err == nil {
			a.Err = resp.Results[0].Err()
			resp.Results = resp.Results[1:]
		}
	}
	s.uncommitted = resp.Uncommitted
	return s, resp.Partitions, nil
}

// call runs a step on the coordinator. If that is gone, so is the session.
func call[Req, Resp any](ctx context.Context, s *session, m peer.Method[Req, Resp], req Req) (Resp, error) {
	defer group.AddWaitTime(ctx, time.Now())
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := m.Call(ctx, s.node, s.coordinator, req)
	code := kafka.CodeOf(err)
	moved := code == kafka.NotCoordinator || code == kafka.CoordinatorLoadInProgress || code == kafka.CoordinatorNotAvailable
	if moved || errors.Is(err, peer.ErrUnavailable) {
		err = kafka.Hide(kafka.ShareSessionNotFound, err)
	}
	return resp, err
}

// Locate implements group.ShareSession.
func (s *session) Locate(ctx context.Context, now time.Time, positions []*share.Position) error {
	positions = slices.DeleteFunc(slices.Clone(positions), func(p *share.Position) bool { return p.Err != nil })
	req := locateRequest{ID: s.id}
	for _, p := range positions {
		req.Positions = append(req.Positions, *p)
	}
	resp, err := call(ctx, s, locateMethod, req)
	if err != nil {
		return err
	}
	for i, p := range positions {
		*p = resp.Positions[i]
		p.Err = resp.Results[i].Err()
		if !p.BlockedSince.IsZero() {
			p.BlockedSince = now.Add(p.BlockedSince.Sub(resp.Now))
		}
	}
	s.uncommitted = cmp.Or(resp.Uncommitted, s.uncommitted)
	return nil
}

// Acquire implements group.ShareSession.
func (s *session) Acquire(ctx context.Context, _ time.Time, k share.Key, scan *share.Scan, limits share.Limits) (share.Acquired, error) {
	resp, err := call(ctx, s, acquireMethod, acquireRequest{s.id, k, *scan, limits})
	s.uncommitted = cmp.Or(resp.Uncommitted, s.uncommitted)
	return resp.Acquired, err
}

// Watch implements group.ShareSession.
func (s *session) Watch() (changed <-chan struct{}, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = call(ctx, s, watchMethod, s.id) // the next Locate reports a failure
	}()
	return done, func() {
		cancel()
		<-done
	}
}

// Wait implements group.ShareSession.
func (s *session) Wait(ctx context.Context) error {
	if s.uncommitted == (group.LogPosition{}) {
		return nil
	}
	_, err := call(ctx, s, waitMethod, waitRequest{s.id.Group, s.uncommitted})
	return err
}

// Sync implements group.ShareSession. In a cluster, a commit is durable.
func (s *session) Sync(ctx context.Context) error { return s.Wait(ctx) }

// NoteMute implements group.ShareSession.
func (s *session) NoteMute(d time.Duration) { notify(s, muteMethod, muteRequest{s.id, d}) }

// Disconnect implements group.ShareSession.
func (s *session) Disconnect(time.Time) { notify(s, disconnectMethod, s.id) }

func notify[Req any](s *session, m peer.Method[Req, struct{}], req Req) {
	ctx, cancel := context.WithTimeout(context.Background(), noticeTimeout)
	defer cancel()
	_, _ = m.Call(ctx, s.node, s.coordinator, req)
}
