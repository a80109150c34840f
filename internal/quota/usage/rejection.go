package usage

import (
	"sync/atomic"
	"time"

	"kaasd/internal/kafka"
)

// RejectionWindow is how long a client counts as rejected. It is longer than the window of
// rates, because a producer may send only now and then.
const RejectionWindow = time.Minute

// Rejection is a failed write, a Denial, or another request that failed at a tenant's limit or budget.
type Rejection struct {
	At      time.Time `json:"at"`
	API     string    `json:"api,omitempty"`   // empty for a closed connection or a login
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

	Denied *Permission `json:"denied,omitempty"`
	// Operation and Target are Denied as the authorizer takes it.
	Operation kafka.Operation `json:"-"`
	Target    kafka.Resource  `json:"-"`

	// SucceededSince means that a later request of the same API has had no error, and that the
	// client now has any denied permission.
	SucceededSince bool `json:"succeeded_since,omitempty"`
}

// Permission is what the authorizer has denied.
type Permission struct {
	Operation string `json:"operation"`
	Resource  string `json:"resource"` // such as TOPIC:orders, with the prefix of a namespace
	ByDenyACL bool   `json:"by_deny_acl,omitempty"`
	// Commands are alternatives that allow it, quoted for a shell. There is none if no ALLOW ACL helps.
	Commands []string `json:"commands,omitempty"`
	Advice   string   `json:"advice,omitempty"` // why there is no command, if an ACL would be the wrong remedy
}

// LastRejection holds a client's latest Rejection. It is safe for concurrent use.
type LastRejection struct{ last atomic.Pointer[Rejection] }

// Set records a rejection.
func (l *LastRejection) Set(r Rejection) { l.last.Store(&r) }

// NoteSuccess sets SucceededSince after a request of api without an error, if isAllowed confirms
// that a denial has ended. Every request calls it, so it allocates only to change the rejection.
func (l *LastRejection) NoteSuccess(api string, now time.Time, isAllowed func(kafka.Operation, kafka.Resource) bool) {
	last := l.last.Load()
	if last == nil || last.SucceededSince || last.API != api || now.Before(last.At) || now.Sub(last.At) >= RejectionWindow {
		return
	}
	if last.Denied != nil && !isAllowed(last.Operation, last.Target) {
		return
	}
	succeeded := *last
	succeeded.SucceededSince = true
	if last.Denied != nil { // it needs no remedy any more
		succeeded.Denied = &Permission{Operation: last.Denied.Operation, Resource: last.Denied.Resource}
	}
	l.last.CompareAndSwap(last, &succeeded) // a newer rejection stays
}

// Recent returns the rejection if it is within RejectionWindow, and otherwise nil.
func (l *LastRejection) Recent(now time.Time) *Rejection { return l.last.Load().recent(now) }

func (r *Rejection) recent(now time.Time) *Rejection {
	if r == nil || now.Sub(r.At) >= RejectionWindow {
		return nil
	}
	recent := *r
	recent.At = recent.At.UTC()
	return &recent
}
