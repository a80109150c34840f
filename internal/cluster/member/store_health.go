package member

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
)

var errStoreUnreachable = errors.New("this broker cannot use the object store, but others can")

// monitorStore ends the session if this broker alone has been unable to use the store
// for two leases. Others must have had access throughout the second one, because a
// general outage does not end for all brokers at the same moment.
func (s *session) monitorStore() {
	var since time.Time
	for ctxtime.Sleep(s.ctx, s.opts.heartbeat()) {
		switch {
		case !s.stalled() || !s.peerHasAccess():
			since = time.Time{}
		case since.IsZero():
			since = time.Now()
		case time.Since(since) >= s.opts.Lease:
			s.cancel(errStoreUnreachable)
		}
	}
}

// stalled also covers a broker that uploads nothing because it cannot load its logs.
func (s *session) stalled() bool {
	return s.opts.Health.UploadStalledFor() >= s.opts.Lease || s.stuck.Load() && s.probe(s.ctx, s.opts.Self) != nil
}

// peerHasAccess asks a few of the brokers that could take over.
func (s *session) peerHasAccess() bool {
	const sample = 3
	peers := slices.DeleteFunc(s.State().Accepting(), func(id kafka.BrokerID) bool { return id == s.opts.Self })
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	return slices.ContainsFunc(peers[:min(sample, len(peers))], func(id kafka.BrokerID) bool { return s.probe(s.ctx, id) == nil })
}

// awaitStore blocks until this broker can use the store or ctx is canceled.
func (m *Member) awaitStore(ctx context.Context) {
	for ctxtime.Sleep(ctx, m.opts.heartbeat()) {
		err := m.probe(ctx, m.opts.Self)
		if err == nil {
			return
		}
		m.retries.Warn("waiting for the object store before joining the cluster", zap.Error(err))
	}
}

func (m *Member) probe(ctx context.Context, id kafka.BrokerID) error {
	ctx, cancel := context.WithTimeout(ctx, m.opts.Lease/2)
	defer cancel()
	return m.opts.Health.Probe(ctx, id)
}
