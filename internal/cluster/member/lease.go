package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/kv"
)

// Serving reports whether the broker is registered and its lease cannot have expired.
func (m *Member) Serving() bool {
	s := m.session.Load()
	return s != nil && s.valid()
}

// Confirm checks that the broker was still registered at some time after the call began.
// Unlike Serving, it also detects a revoked lease or an eviction. Concurrent calls share reads.
func (m *Member) Confirm(ctx context.Context) error {
	s := m.session.Load()
	if s == nil {
		return errUnregistered
	}
	earlier := s.reads.Load()
	if err := s.confirming.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.confirming.Release(1)
	if s.confirmed > earlier {
		return nil
	}
	read, fence := s.reads.Add(1), s.fence()
	switch entry, err := kv.Read(ctx, m.opts.KV, fence.Key); {
	case err != nil:
		return fmt.Errorf("confirm the registration: %w", err)
	case !entry.Exists():
		s.cancel(errUnregistered)
		return errUnregistered
	}
	s.confirmed = read
	return nil
}

func (s *session) valid() bool {
	return time.Since(s.granted) < time.Duration(s.validFor.Load()) && s.ctx.Err() == nil
}

// extend records a successful renewal. It counts from the time of the request, because
// the response may have been delayed.
func (s *session) extend(requested time.Time) {
	s.validFor.Store(int64(requested.Sub(s.granted) + s.opts.Lease - s.opts.heartbeat()))
}

// renewLease runs until the session ends. The broker's clock does not end it: after an outage
// the lease is often still alive, and the broker resumes with the logs it had. An eviction leaves
// the lease alive too, so syncRegistration or a failed commit detects that.
func (s *session) renewLease() {
	inDoubt := false
	for wait := s.opts.heartbeat(); ctxtime.Sleep(s.ctx, wait); {
		requested := time.Now()
		err := s.opts.KV.Renew(s.ctx, s.leaseID)
		switch {
		case errors.Is(err, kv.ErrLeaseExpired), s.ctx.Err() != nil:
			s.cancel(err)
			return
		case err != nil:
			s.metrics.renewalFailures.Inc()
			wait = retryDelay
		default:
			s.extend(requested)
			wait = s.opts.heartbeat() - time.Since(requested)
		}
		if inDoubt != s.valid() {
			continue
		}
		if inDoubt = !inDoubt; inDoubt {
			s.log.Warn("cannot renew the lease in etcd; not serving until a renewal succeeds", zap.Error(err))
		} else {
			s.log.Info("renewed the lease; serving again")
		}
		s.notify()
	}
}

// monitorSelf ends the session when Options.SelfCheck fails.
func (s *session) monitorSelf() {
	for ctxtime.Sleep(s.ctx, s.opts.heartbeat()) {
		if err := s.opts.SelfCheck(); err != nil {
			s.cancel(err)
		}
	}
}
