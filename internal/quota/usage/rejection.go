package usage

import (
	"sync/atomic"
	"time"
)

// RejectionWindow is how long a client counts as rejected. It is longer than the window of
// rates, because a producer may send only now and then.
const RejectionWindow = time.Minute

// Rejection is a failed write, or another request that failed at a tenant's limit or budget.
type Rejection struct {
	At      time.Time `json:"at"`
	API     string    `json:"api,omitempty"`   // empty for a closed connection
	Error   string    `json:"error,omitempty"` // the name of the Kafka error code
	Message string    `json:"message"`
	// Resource is set at a limit or budget, with the Pool or User that holds it. For a topic,
	// that need not be the client's own tenant.
	Resource string `json:"resource,omitempty"`
	Pool     string `json:"pool,omitempty"`
	User     string `json:"user,omitempty"`
	// Key and Limit are set at a limit of the pool, such as max_storage.
	Key   string `json:"key,omitempty"`
	Limit int64  `json:"limit,omitempty"`
}

// LastRejection holds a client's latest Rejection. It is safe for concurrent use.
type LastRejection struct{ last atomic.Pointer[Rejection] }

// Set records a rejection.
func (l *LastRejection) Set(r Rejection) { l.last.Store(&r) }

// Recent returns the rejection if it is within RejectionWindow, and otherwise nil.
func (l *LastRejection) Recent(now time.Time) *Rejection {
	last := l.last.Load()
	if last == nil || now.Sub(last.At) >= RejectionWindow {
		return nil
	}
	recent := *last
	recent.At = recent.At.UTC()
	return &recent
}
