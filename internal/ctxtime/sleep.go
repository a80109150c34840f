// Package ctxtime provides a sleep that a context can end.
package ctxtime

import (
	"context"
	"time"
)

// Sleep waits until d has passed or ctx ends. It reports whether ctx is still active.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
