package remote

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/group"
	"kaasd/internal/group/share"
	"kaasd/internal/storage"
)

// Server serves the calls of Routers.
type Server struct {
	Shards  *group.Shards
	Offsets group.PartitionOffsets // of the partitions on this broker
}

// Register makes node serve the calls.
func (s Server) Register(node *peer.Node) {
	offsetsMethod.Handle(node, s.offsets)
	beginMethod.Handle(node, s.begin)
	locateMethod.Handle(node, s.locate)
	acquireMethod.Handle(node, s.acquire)
	watchMethod.Handle(node, s.watch)
	waitMethod.Handle(node, s.wait)
	muteMethod.Handle(node, s.mute)
	disconnectMethod.Handle(node, s.disconnect)
}

func (s Server) offsets(_ context.Context, keys []share.Key) (map[share.Key]storage.Offsets, error) {
	found := make(map[share.Key]storage.Offsets, len(keys))
	for _, k := range keys {
		if o, ok := s.Offsets(k.Topic, k.Partition); ok {
			found[k] = o
		}
	}
	return found, nil
}

func (s Server) begin(_ context.Context, r beginRequest) (resp beginResponse, err error) {
	session, partitions, err := s.Shards.For(r.Group).BeginShare(time.Now(), r.Group, &r.Request)
	if err != nil {
		return resp, err
	}
	for _, a := range r.Request.Acks {
		resp.Results = append(resp.Results, peer.ResultOf(a.Err))
	}
	resp.Partitions = partitions
	resp.Uncommitted = session.Uncommitted()
	return resp, nil
}

func (s Server) resume(id requestID) (*group.LocalShareSession, error) {
	return s.Shards.For(id.Group).ResumeShare(time.Now(), id.Group, id.MemberID, id.Relay)
}

func (s Server) locate(ctx context.Context, r locateRequest) (resp locateResponse, err error) {
	session, err := s.resume(r.ID)
	if err != nil {
		return resp, err
	}
	resp.Now = time.Now()
	resp.Positions = slices.Clone(r.Positions)
	positions := make([]*share.Position, len(resp.Positions))
	for i := range positions {
		positions[i] = &resp.Positions[i]
	}
	err = session.Locate(ctx, resp.Now, positions)
	for _, p := range positions {
		resp.Results = append(resp.Results, peer.ResultOf(p.Err))
		p.Err = nil
	}
	resp.Uncommitted = session.Uncommitted()
	return resp, err
}

func (s Server) acquire(ctx context.Context, r acquireRequest) (acquireResponse, error) {
	session, err := s.resume(r.ID)
	if err != nil {
		return acquireResponse{}, err
	}
	acquired, err := session.Acquire(ctx, time.Now(), r.Key, &r.Scan, r.Limits)
	return acquireResponse{acquired, session.Uncommitted()}, err
}

func (s Server) watch(ctx context.Context, id requestID) (none struct{}, err error) {
	session, err := s.resume(id)
	if err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
	defer cancel()
	session.AwaitChange(ctx)
	return none, nil
}

func (s Server) wait(ctx context.Context, r waitRequest) (none struct{}, err error) {
	return none, s.Shards.For(r.Group).WaitFor(ctx, r.Position)
}

func (s Server) mute(_ context.Context, r muteRequest) (none struct{}, err error) {
	session, err := s.resume(r.ID)
	if err != nil {
		return none, err
	}
	return none, session.ExtendLocks(time.Now(), r.Duration)
}

func (s Server) disconnect(_ context.Context, id requestID) (none struct{}, err error) {
	session, err := s.resume(id)
	if err == nil {
		session.Disconnect(time.Now())
	}
	return none, err
}
