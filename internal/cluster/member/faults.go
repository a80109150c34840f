package member

import (
	"context"
	"errors"
	"time"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/health"
	"kaasd/internal/storage/kv"
)

// leaderGrace outlasts a handover, the failover after a crash, and the first load of a new cluster.
const leaderGrace = 10 * time.Second

// fencing is the end of a session that was not asked for.
type fencing struct {
	at    time.Time
	cause health.Cause
}

// loss says when and why a session that is not valid stopped being so.
func (s *session) loss() *fencing {
	f := &fencing{at: s.granted.Add(min(time.Duration(s.validFor.Load()), time.Since(s.granted)))}
	switch cause := context.Cause(s.ctx); {
	case errors.Is(cause, errStoreUnreachable):
		f.cause = health.Bucket
	case cause == nil, errors.Is(cause, errUnregistered), errors.Is(cause, kv.ErrLeaseExpired):
		f.cause = health.Etcd
	}
	return f
}

// Faults returns what this broker knows to be wrong with its lease, the other brokers and the leaders. A broker that
// starts or stops has no fault.
func (m *Member) Faults() (faults []health.Fault) {
	lost := m.fencing.Load()
	if s := m.session.Load(); s != nil && lost == nil && !s.valid() && !s.leaving.Load() {
		lost = s.loss()
	}
	if lost != nil { // the view may be outdated, so it is no evidence against others
		return []health.Fault{{Kind: health.NoLease, Cause: lost.cause, Brokers: []int32{int32(m.opts.Self)}, Seconds: health.Since(lost.at)}}
	}
	state := m.State()
	for id, since := range state.Down {
		if id != m.opts.Self && time.Since(since) < registry.DownMemory {
			faults = append(faults, health.Fault{Kind: health.Down, Brokers: []int32{int32(id)}, Seconds: health.Since(since)})
		}
	}
	leaderless := health.Fault{Kind: health.Leaderless}
	for _, since := range state.Leaderless {
		if time.Since(since) >= leaderGrace {
			leaderless.Partitions++
			leaderless.Seconds = max(leaderless.Seconds, health.Since(since))
		}
	}
	if leaderless.Partitions > 0 && m.Serving() {
		faults = append(faults, leaderless)
	}
	return faults
}
