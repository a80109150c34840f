package remote

import (
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
)

// Commits are stalled once batches have waited for minStall without any commit. That
// outlasts an election in etcd. On a slow store the limit is twice the duration of the
// last commit, up to maxStall, which is below the request timeout of clients.
const (
	minStall = 5 * time.Second
	maxStall = 20 * time.Second
)

// errStalled rejects an append while commits are stalled. Every accepted batch is
// committed when the outage ends, so a producer that keeps retrying would have each of
// its attempts stored. Sequences do not prevent that, because a producer that gives up on
// one batch sends the others again under a new epoch.
var errStalled = kafka.Errorf(kafka.NotEnoughReplicas, "this broker cannot commit records, because the object store or etcd is not accepting its writes")

// progress describes the last commit of a writer.
type progress struct {
	at       time.Time
	duration time.Duration // since its object was sealed
}

// stallLimit returns how long the next commit may take.
func (p progress) stallLimit() time.Duration {
	if p.duration > maxStall { // an outage says nothing about the store's speed
		return minStall
	}
	return min(max(minStall, 2*p.duration), maxStall)
}

// waitingFor returns how long batches have waited without any commit. The caller holds mu.
func (w *writer) waitingFor(now time.Time) time.Duration {
	if len(w.sealed) == 0 {
		return 0
	}
	return min(now.Sub(w.sealed[0].sealed), now.Sub(w.progress.at))
}

// detectStall starts rejecting appends if the next commit is overdue.
func (w *writer) detectStall(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	waited := w.waitingFor(now)
	if waited < w.progress.stallLimit() || w.stalled.Load() {
		return
	}
	w.stalled.Store(true)
	w.updateCapacity()
	service := "object store"
	if w.sealed[0].stored {
		service = "etcd"
	}
	w.session.store.log.Warn("cannot commit; rejecting writes until a commit succeeds", zap.String("waiting_for", service), zap.Duration("duration", waited))
}

// recordCommit ends a stall. The caller holds mu.
func (w *writer) recordCommit(p *pending, now time.Time) {
	w.progress = progress{at: now, duration: now.Sub(p.sealed)}
	if w.stalled.Swap(false) {
		w.session.store.log.Info("commits have resumed; accepting writes")
	}
}

// Stalled returns the error that appends fail with while commits are stalled, or nil.
func (s *Store) Stalled() error {
	if s.session.Load().writer.stats().rejecting {
		return errStalled
	}
	return nil
}

// StalledFor returns how long commits have been stalled, or 0, and whether they wait for etcd or for an upload.
func (s *Store) StalledFor() (waited time.Duration, forEtcd bool) {
	if s.Stalled() == nil {
		return 0, false
	}
	w := s.session.Load().writer
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.waitingFor(time.Now()), len(w.sealed) > 0 && w.sealed[0].stored
}
