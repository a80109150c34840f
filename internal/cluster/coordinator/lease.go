package coordinator

import (
	"context"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
)

// Lease is a broker's right to the logs that it has acquired. Implementations are
// safe for concurrent use.
//
// A commit fails once the lease is lost, so writes need no other check. A response
// that involves no write can be stale, and needs Confirm if that would do harm.
type Lease interface {
	// Serving reports whether the lease holds according to this broker's clock. It
	// does not block.
	Serving() bool
	// Confirm returns nil if the lease held at some time during the call. It does
	// not depend on clocks.
	Confirm(ctx context.Context) error
}

// Permanent is the lease of a single node, whose logs never move.
type Permanent struct{}

var _ Lease = Permanent{}

// Serving returns true.
func (Permanent) Serving() bool { return true }

// Confirm returns nil.
func (Permanent) Confirm(context.Context) error { return nil }

// Backoff between attempts to reload a log.
const (
	minReloadDelay = 100 * time.Millisecond
	maxReloadDelay = 10 * time.Second
)

// Reload calls load until it succeeds or ctx is canceled. It makes no attempt while
// the lease is in doubt. name identifies the log in messages.
func Reload(ctx context.Context, lease Lease, name string, load func(context.Context) error, logger *zap.Logger) {
	for delay := minReloadDelay; ; {
		if !ctxtime.Sleep(ctx, delay) {
			return
		}
		if !lease.Serving() {
			delay = minReloadDelay
			continue
		}
		switch err := load(ctx); {
		case err == nil:
			logger.Info(name + " reloaded")
			return
		case ctx.Err() == nil:
			logger.Error("cannot reload the "+name+"; retrying", zap.Error(err))
		}
		delay = min(2*delay, maxReloadDelay)
	}
}
