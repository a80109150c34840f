package remote

import "context"

// countUsage updates the tenant's account. Replaced objects do not count, even if they
// await deletion. The caller holds mu, and the tail reflects the current manifest.
func (l *Log) countUsage() {
	if l.closed != nil {
		l.usage.Set(0, 0)
		return
	}
	l.usage.Set(l.archive.State().Size+l.tail.bytes+l.uncommitted, l.archive.Segments())
}

// Reclaim implements storage.Log. The tail needs no call, because checkpointDue follows
// Config.NeedsSpace.
func (l *Log) Reclaim(context.Context) { l.archive.Reclaim() }

// Shrink implements storage.Log.
func (l *Log) Shrink(ctx context.Context, keep int64, proceed func() bool) (deleted int64) {
	_, offsets, err := l.snapshot()
	if err != nil {
		return 0
	}
	return l.archive.Shrink(ctx, keep, offsets.LastStable, proceed)
}
