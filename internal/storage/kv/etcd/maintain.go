package etcd

import (
	"context"
	"errors"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
)

const (
	// The time between two checks is a fifth of the retention, within these bounds.
	minCheckInterval = 100 * time.Millisecond
	maxCheckInterval = 10 * time.Second
	watchInterval    = time.Second // with Maintenance.WatchSpace

	// Shares of etcd's quota. Above the first, history is kept for one check only.
	crowdedShare = 1.0 / 3
	warningShare = 1.0 / 2

	warningInterval = 10 * time.Minute

	// defaultQuota is that of an etcd without --quota-backend-bytes.
	defaultQuota = 2 << 30
)

// Maintenance configures Store.Maintain.
type Maintenance struct {
	Retention    time.Duration // of history; 0 turns compaction off (cluster.etcd.history.retention)
	IsController func() bool   // whether this broker is the one that compacts
	WatchSpace   bool          // check the size every second, for a caller that acts on Store.Space
}

// Space is what the members that responded to the last check have said about their size.
type Space int32

// Results of Store.Space.
const (
	SpaceUnknown Space = iota // no member has told its size and quota
	SpaceAmple
	SpaceShort // a member uses over half of its quota
)

// Space returns the result of the last check by Maintain.
func (s *Store) Space() Space { return Space(s.space.Load()) }

// CountMembers returns the number of voting members, which need not all be endpoints.
func (s *Store) CountMembers(ctx context.Context) (voters int, err error) {
	list, err := callAny(ctx, s, opStatus, func(ctx context.Context, m *member) (*pb.MemberListResponse, error) {
		return pb.NewClusterClient(m.conn.Load()).MemberList(ctx, &pb.MemberListRequest{})
	})
	for _, m := range list.GetMembers() {
		if !m.GetIsLearner() {
			voters++
		}
	}
	return voters, err
}

// Maintain exports the size of etcd, warns before it is full and compacts its history, until
// ctx is canceled. Every broker notes the revisions, so a new controller need not wait for
// one retention.
//
// Safety does not depend on it: a watch that is behind a compaction ends with an error, and
// its caller lists the keys again.
func (s *Store) Maintain(ctx context.Context, o Maintenance) {
	interval := maxCheckInterval
	if o.Retention > 0 {
		interval = min(max(o.Retention/5, minCheckInterval), maxCheckInterval)
	}
	m := &maintainer{Store: s, Maintenance: o, warned: map[string]time.Time{}}
	pause := interval
	if o.WatchSpace {
		pause = min(interval, watchInterval)
	}
	for compacted := (time.Time{}); ctx.Err() == nil; ctxtime.Sleep(ctx, pause) {
		used := m.checkSpace(ctx)
		if o.Retention > 0 && time.Since(compacted) >= interval {
			compacted = time.Now()
			m.compact(ctx, used > crowdedShare)
		}
	}
}

type maintainer struct {
	*Store
	Maintenance
	history history
	warned  map[string]time.Time // by message
}

// checkSpace returns the largest share of its quota that a member uses.
func (m *maintainer) checkSpace(ctx context.Context) (used float64) {
	statuses := make([]*pb.StatusResponse, len(m.members))
	var wg sync.WaitGroup
	for i, member := range m.members {
		// A failure shows in the member's health. Early 3.6 releases tell only root the size.
		wg.Go(func() { statuses[i], _ = callMember(ctx, m.Store, member, opStatus, statusRequest) })
	}
	wg.Wait()
	space := SpaceUnknown
	for i, status := range statuses {
		url := m.members[i].url
		if status != nil && status.DbSizeQuota == 0 {
			status.DbSizeQuota = defaultQuota // early 3.6 releases report the default as 0
		}
		m.metrics.setSpace(url, status)
		if status.GetDbSizeQuota() <= 0 {
			continue
		}
		share := float64(status.GetDbSizeInUse()) / float64(status.GetDbSizeQuota())
		used = max(used, share)
		space = max(space, SpaceAmple)
		if share > warningShare {
			space = SpaceShort
			m.warn("etcd is more than half full, and all writes stop at its quota (check the compaction of its history, or raise --quota-backend-bytes)",
				zap.String("endpoint", url), zap.Int64("used_bytes", status.GetDbSizeInUse()), zap.Int64("quota_bytes", status.GetDbSizeQuota()))
		}
	}
	m.space.Store(int32(space))
	return used
}

func (m *maintainer) compact(ctx context.Context, crowded bool) {
	current, err := callAny(ctx, m.Store, opStatus, m.probe)
	if err != nil {
		return
	}
	retention := m.Retention
	if crowded {
		retention = 0
	}
	revision := m.history.advance(time.Now(), current.GetHeader().GetRevision(), retention)
	if revision == 0 || !m.IsController() {
		return
	}
	_, err = callAny(ctx, m.Store, opCompact, func(ctx context.Context, m *member) (*pb.CompactionResponse, error) {
		r, err := pb.NewKVClient(m.conn.Load()).Compact(ctx, &pb.CompactionRequest{Revision: revision})
		if errors.Is(rpctypes.Error(err), rpctypes.ErrCompacted) { // by etcd itself or another client
			return &pb.CompactionResponse{Header: current.GetHeader()}, nil
		}
		return r, err
	})
	switch {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		m.warn("cannot compact etcd's history without its root role, so etcd may fill up " +
			"(start etcd with --auto-compaction-retention 5m, and set cluster.etcd.history.retention=0)")
	case err != nil && ctx.Err() == nil:
		m.warn("cannot compact etcd's history", zap.Error(err))
	}
}

func (m *maintainer) warn(message string, fields ...zap.Field) {
	if time.Since(m.warned[message]) >= warningInterval {
		m.warned[message] = time.Now()
		m.log.Warn(message, fields...)
	}
}

// history holds the revisions that etcd had at earlier times, oldest first.
type history []sample

type sample struct {
	at       time.Time
	revision int64
}

// advance notes the current revision. It removes the earlier samples that are at least as
// old as retention, and returns the newest of them, or 0.
func (h *history) advance(now time.Time, current int64, retention time.Duration) (expired int64) {
	samples := *h
	if n := len(samples); n > 0 && samples[n-1].revision > current {
		samples = nil // etcd was restored, and will give these numbers to new changes
	}
	for len(samples) > 0 && now.Sub(samples[0].at) >= retention {
		expired = samples[0].revision
		samples = samples[1:]
	}
	*h = append(samples, sample{now, current})
	return expired
}
